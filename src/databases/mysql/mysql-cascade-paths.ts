// Works out which rows a statement on a parent changes through foreign keys, as a tree of paths.
// A trigger on the parent follows these paths, and records the keys of the rows that it finds.
import { type ForeignKey, isSameTable, type MysqlTableName } from './mysql-foreign-keys.ts';
import type { MysqlTable } from './mysql-source-table.ts';

export interface CascadePath {
  /** From the table of the trigger down to the rows that change. */
  readonly keys: readonly ForeignKey[];
  /** The replicated tables that these rows belong to. */
  readonly tables: readonly MysqlTable[];
  readonly next: readonly CascadePath[];
  /** The replicated tables below a path that is not followed further. They are copied instead. */
  readonly skipped: readonly MysqlTable[];
}

/** The action of `key` on the rows of its child table. */
interface Effect {
  readonly key: ForeignKey;
  readonly type: 'delete' | 'update';
}

/** InnoDB refuses a longer cascade. */
const MAX_DEPTH = 15;
/** With two cycles, the number of paths doubles at each level. */
const MAX_PATHS = 64;

export function cascadePaths(
  parent: MysqlTableName,
  event: Effect['type'],
  keys: readonly ForeignKey[],
  tables: readonly MysqlTable[],
): readonly CascadePath[] {
  const tablesOf = ({ key }: Effect) => tables.filter((each) => isSameTable(each, key.child));
  const reach = (effects: readonly Effect[]) => [
    ...new Set(closureOf(effects, keys).flatMap(tablesOf)),
  ];
  const useful = (effects: readonly Effect[]) => effects.filter((each) => reach([each]).length > 0);
  const first = useful(effectsOf(parent, event, undefined, keys));
  let depth = 1;
  let level = first;
  for (let count = first.length; depth < MAX_DEPTH; depth++) {
    level = level.flatMap((effect) => useful(following(effect, keys)));
    count += level.length;
    if (count > MAX_PATHS) break;
  }
  const pathOf = (before: readonly ForeignKey[], effect: Effect): CascadePath => {
    const own = [...before, effect.key];
    const next = useful(following(effect, keys));
    const isLast = own.length === depth;
    return {
      keys: own,
      tables: tablesOf(effect),
      next: isLast ? [] : next.map((each) => pathOf(own, each)),
      skipped: isLast ? reach(next) : [],
    };
  };
  return first.map((effect) => pathOf([], effect));
}

/** Without `columns`, an update may change any. */
function effectsOf(
  table: MysqlTableName,
  event: Effect['type'],
  columns: readonly string[] | undefined,
  keys: readonly ForeignKey[],
): readonly Effect[] {
  const changed = columns?.map((name) => name.toLowerCase());
  const isChanged = (name: string) => changed?.includes(name.toLowerCase()) ?? true;
  return keys
    .filter(({ parent }) => isSameTable(parent, table))
    .flatMap((key): readonly Effect[] => {
      if (event === 'delete') return key.onDelete ? [{ key, type: key.onDelete }] : [];
      return key.isUpdated && key.parentColumns.some(isChanged) ? [{ key, type: 'update' }] : [];
    });
}

function following({ key, type }: Effect, keys: readonly ForeignKey[]): readonly Effect[] {
  return effectsOf(key.child, type, key.columns, keys);
}

/** These effects, and all that they lead to. */
function closureOf(effects: readonly Effect[], keys: readonly ForeignKey[]): readonly Effect[] {
  const idOf = ({ key, type }: Effect) => `${type} ${keys.indexOf(key)}`;
  const found = new Map(effects.map((effect) => [idOf(effect), effect]));
  for (const effect of found.values()) {
    for (const next of following(effect, keys)) found.set(idOf(next), next);
  }
  return [...found.values()];
}
