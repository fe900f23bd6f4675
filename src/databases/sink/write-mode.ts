// Decides whether a stream writes as a replica or as an application would.
//
// A target that was made from a dump has the triggers and foreign keys of its source. The source
// has applied them already, so a replica skips them. A trigger or a foreign key that only the
// target has was put there to run, so it makes the stream write as the origin.
import type { ForeignKey, TargetTable, Trigger, WriteMode } from './schema.ts';

export interface ModeFacts {
  /** The option `writeAs`. */
  readonly wanted: WriteMode | undefined;
  /** The mode of an existing stream. */
  readonly stored: WriteMode | undefined;
  /** The remedy if the role may not write as a replica. */
  readonly replicaRemedy: string | undefined;
  readonly tables: readonly TargetTable[];
}

export function chooseMode({ replicaRemedy, stored, tables, wanted }: ModeFacts): WriteMode {
  if (replicaRemedy !== undefined) return 'origin';
  return wanted ?? stored ?? (hasOwnRules(tables) ? 'origin' : 'replica');
}

/** The triggers that run in this mode, without those that capture changes for another stream. */
export function runningTriggers({ stored }: TargetTable, mode: WriteMode): readonly Trigger[] {
  return stored.triggers.filter((each) => each.runsAs.includes(mode) && !isCapture(each));
}

function isCapture({ name }: Trigger): boolean {
  return name.startsWith('coxswain_');
}

/** Whether the source has the same trigger, perhaps under another name. */
function isCopiedTrigger({ from }: TargetTable, trigger: Trigger): boolean {
  const words = ({ body }: Trigger) => body.replace(/\s+/g, ' ').trim();
  const isSame = (other: Trigger) => other.name === trigger.name || words(other) === words(trigger);
  const copies = from.native?.triggers.filter(isSame) ?? [];
  return !isCapture(trigger) && copies.some(({ runsAs }) => runsAs.includes('origin'));
}

function ownTriggers(table: TargetTable): readonly Trigger[] {
  return table.stored.triggers.filter((trigger) =>
    isCapture(trigger) ? !trigger.runsAs.includes('replica') : !isCopiedTrigger(table, trigger),
  );
}

function hasOwnRules(tables: readonly TargetTable[]): boolean {
  return tables.some((table) => ownTriggers(table).length > 0) || hasOwnForeignKey(tables);
}

function hasOwnForeignKey(tables: readonly TargetTable[]): boolean {
  const bySource = new Map(tables.map((table) => [table.from.native?.id, table]));
  const byTarget = new Map(tables.map((table) => [table.stored.id, table]));
  const inSource = (id: string, columns: readonly string[]) => {
    const table = bySource.get(id);
    return table === undefined ? [bareName(id), columns] : [[table.name], columns];
  };
  const inTarget = (id: string, columns: readonly string[]) => {
    const table = byTarget.get(id);
    if (table === undefined) return [bareName(id), columns];
    const sourceOf = (name: string) => table.columns.find((each) => each.name === name)?.source;
    return [[table.name], columns.map((name) => sourceOf(name) ?? name)];
  };
  // The action matters only for a child that is not replicated: nothing else would change it.
  const describe = (key: ForeignKey, side: typeof inSource, isReplicated: boolean) =>
    JSON.stringify([
      side(key.child, key.columns),
      side(key.parent, key.parentColumns),
      isReplicated || key.onDelete,
    ]);
  const known = new Set(
    tables
      .flatMap(({ from }) => from.native?.foreignKeys ?? [])
      .map((key) => describe(key, inSource, bySource.has(key.child))),
  );
  return tables
    .flatMap(({ stored }) => stored.foreignKeys)
    .some((key) => !known.has(describe(key, inTarget, byTarget.has(key.child))));
}

/** The name of a table without its schema and its quotes, to compare it across dialects. */
function bareName(id: string): string {
  return /^".*"\."(.*)"$/s.exec(id)?.[1] ?? id;
}

/** Reasons not to write in this mode, each with its remedy. */
export function objectToMode(
  database: string,
  mode: WriteMode,
  facts: ModeFacts,
): readonly string[] {
  const { replicaRemedy, stored, tables, wanted } = facts;
  const objections = tables.flatMap((table) => checkTriggers(table, mode, facts));
  if (replicaRemedy !== undefined && wanted === undefined && stored === 'replica') {
    const problem = 'the stream wrote as a replica, and this role can only write as the origin';
    objections.push(`${problem}; pass writeAs: 'origin', or ${replicaRemedy}`);
  }
  if (wanted === undefined && stored === undefined) {
    objections.push(...tables.flatMap((table) => checkHiddenTriggers(table, mode)));
  }
  if (mode === 'replica' && wanted === undefined) {
    for (const table of tables) {
      const skipped = ownTriggers(table).filter(({ runsAs }) => !runsAs.includes(mode));
      const remedy = "pass writeAs: 'origin' to run it, or writeAs: 'replica' to skip it";
      for (const { name } of skipped) {
        objections.push(`trigger ${name} on ${table.sql} does not run for a replica; ${remedy}`);
      }
    }
  }
  return objections.map((objection) => `${database}: ${objection}`);
}

/** Without a look at the source's triggers, a copy of one would pass for the target's own. */
function checkHiddenTriggers(table: TargetTable, mode: WriteMode): readonly string[] {
  const triggers = table.from.native?.hidesTriggers ? runningTriggers(table, mode) : [];
  return triggers.map(({ name, remedy }) => {
    const problem = `trigger ${name} on ${table.sql} may repeat work that the source has done`;
    const grant = "let the source's account see its triggers with the privilege trigger";
    const own = "pass writeAs: 'origin' if only the target has that trigger";
    return `${problem}; ${grant}, or ${own}, or run this in the target: ${remedy}`;
  });
}

function checkTriggers(
  table: TargetTable,
  mode: WriteMode,
  { replicaRemedy, tables, wanted }: ModeFacts,
): string[] {
  const copies = runningTriggers(table, mode).filter((trigger) => isCopiedTrigger(table, trigger));
  const refused = copies.filter((each) => wanted !== 'origin' || changesRows(each, tables));
  if (refused.length === 0) return [];
  const ways: string[] = [];
  if (refused.every(({ runsAs }) => !runsAs.includes('replica'))) {
    ways.push(replicaRemedy ?? "pass writeAs: 'replica'");
  }
  if (!refused.some((each) => changesRows(each, tables))) {
    ways.push("pass writeAs: 'origin' if the target needs that work too");
  }
  const names = refused.map(({ name }) => name).join(', ');
  const subject = refused.length === 1 ? `trigger ${names}` : `triggers ${names}`;
  const problem = `${subject} on ${table.sql} would repeat work that the source has done`;
  const remedy = [...ways, 'run this in the target'].join(', or ');
  return [`${problem}; ${remedy}: ${refused.map((each) => each.remedy).join('; ')}`];
}

const ASSIGNS = /(^|[;,]|\b(begin|then|else|loop|set))\s*new\.\S+?\s*:?=/i;
const WRITES = /\b(?:update|into|delete\s+from)\s+(?:only\s+|or\s+\w+\s+)?([^\s(;]+)/gi;

/** Whether the code of a trigger evidently changes its own row, or a replicated table. */
function changesRows({ body }: Trigger, tables: readonly TargetTable[]): boolean {
  const plain = (name: string) => name.split('.').at(-1)?.replace(/["`]/g, '').toLowerCase();
  const written = [...body.matchAll(WRITES)].map(([, name = '']) => plain(name));
  return ASSIGNS.test(body) || tables.some(({ stored }) => written.includes(plain(stored.id)));
}
