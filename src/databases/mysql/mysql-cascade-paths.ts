// Works out which rows a statement on a parent changes through foreign keys, as a tree of paths.
// A trigger on the parent follows these paths, and records the keys of the rows that it finds.
import { type CascadingKey, isSameTable, type MysqlTableName } from './mysql-foreign-keys.ts';
import type { MysqlTable } from './mysql-source-table.ts';

export interface CascadePath {
  /** From the table of the trigger down to the rows that change. */
  readonly keys: readonly CascadingKey[];
  /** The replicated tables that these rows belong to. */
  readonly tables: readonly MysqlTable[];
  readonly next: readonly CascadePath[];
  /** The replicated tables below a path that is not followed further. They are copied instead. */
  readonly skipped: readonly MysqlTable[];
}

/** The action of `key` on the rows of its child table. */
interface CascadeEffect {
  readonly key: CascadingKey;
  readonly type: 'delete' | 'update';
}

/** InnoDB refuses a longer cascade. */
const MAX_DEPTH = 15;
/** With two cycles, the number of paths doubles at each level. */
const MAX_PATHS = 64;

export function cascadePaths(
  parent: MysqlTableName,
  event: CascadeEffect['type'],
  keys: readonly CascadingKey[],
  tables: readonly MysqlTable[],
): readonly CascadePath[] {
  const tablesOf = ({ key }: CascadeEffect) =>
    tables.filter((each) => isSameTable(each, key.child));
  const reach = (effects: readonly CascadeEffect[]) => [
    ...new Set(closureOf(effects, keys).flatMap(tablesOf)),
  ];
  const useful = (effects: readonly CascadeEffect[]) =>
    effects.filter((each) => reach([each]).length > 0);
  const first = useful(effectsOf(parent, event, undefined, keys));
  let depth = 1;
  let level = first;
  for (let count = first.length; depth < MAX_DEPTH; depth++) {
    level = level.flatMap((effect) => useful(following(effect, keys)));
    count += level.length;
    if (count > MAX_PATHS) break;
  }
  const pathOf = (before: readonly CascadingKey[], effect: CascadeEffect): CascadePath => {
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
  event: CascadeEffect['type'],
  columns: readonly string[] | undefined,
  keys: readonly CascadingKey[],
): readonly CascadeEffect[] {
  const changed = columns?.map((name) => name.toLowerCase());
  const isChanged = (name: string) => changed?.includes(name.toLowerCase()) ?? true;
  return keys
    .filter(({ parent }) => isSameTable(parent, table))
    .flatMap((key): readonly CascadeEffect[] => {
      if (event === 'delete') return key.onDelete ? [{ key, type: key.onDelete }] : [];
      return key.isUpdated && key.parentColumns.some(isChanged) ? [{ key, type: 'update' }] : [];
    });
}

function following(
  { key, type }: CascadeEffect,
  keys: readonly CascadingKey[],
): readonly CascadeEffect[] {
  return effectsOf(key.child, type, key.columns, keys);
}

/** These effects, and all that they lead to. */
function closureOf(
  effects: readonly CascadeEffect[],
  keys: readonly CascadingKey[],
): readonly CascadeEffect[] {
  const idOf = ({ key, type }: CascadeEffect) => `${type} ${keys.indexOf(key)}`;
  const found = new Map(effects.map((effect) => [idOf(effect), effect]));
  for (const effect of found.values()) {
    for (const next of following(effect, keys)) found.set(idOf(next), next);
  }
  return [...found.values()];
}
