// Preflight checks: each returns its reasons to refuse a new stream. The checks of triggers are in
// `write-mode.ts`.
import type { SinkDialect } from './dialect.ts';
import type { Introspection } from './introspect.ts';
import { findRivals, type Registry, TWO_WAY_PREFIX } from './registry.ts';
import type { SourceInspector, StoredColumn } from './schema.ts';
import { chooseMode, type ModeFacts } from './write-mode.ts';

type ObjectingDialect = Pick<SinkDialect<StoredColumn>, 'label' | 'proposeForget'>;

/** A table with two sources cannot be swept: nothing says from which source a row has come. */
export function checkRivals(
  { label, proposeForget }: ObjectingDialect,
  { feeds }: Pick<Introspection<StoredColumn>, 'feeds'>,
  registry: Registry,
  stream: string | undefined,
): readonly string[] {
  return [...feeds.values()].flatMap((feed) =>
    findRivals(registry, stream, feed).map((rival) => {
      const problem = `table ${feed.table} has another source, by the stream ${rival}`;
      const isTwoWay = [stream, rival].some((name) => name?.startsWith(TWO_WAY_PREFIX));
      const keep = isTwoWay
        ? 'a two-way table can have no other, so use another table'
        : "pass deletes: 'keep' to both streams";
      const end = `call uninstall() on that one, or run this: ${proposeForget(rival)}`;
      return `${label}: ${problem}; ${keep}, or, if this stream replaces it, ${end}`;
    }),
  );
}

/** Returns the objections that the dialect has found in the catalog of the target. */
export function checkTables(
  { label }: ObjectingDialect,
  { tables }: Pick<Introspection<StoredColumn>, 'tables'>,
): readonly string[] {
  return tables.flatMap(({ stored: { id, objection } }) =>
    objection === undefined ? [] : [`${label}: table ${id} ${objection}`],
  );
}

/** A constraint that is `not valid` spares the old rows of the source, but not their copies. */
export async function checkConstraints(
  { label }: ObjectingDialect,
  facts: ModeFacts,
  source: SourceInspector | undefined,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const isReplica = chooseMode(facts) === 'replica';
  const objections: string[] = [];
  for (const { from, sql, stored } of facts.tables) {
    const { native } = from;
    for (const { kind, name, remedy } of stored.unchecked) {
      if (isReplica && kind === 'foreign key') continue;
      if (native === undefined || !native.unchecked.some((each) => each.name === name)) continue;
      if ((await source?.isBroken?.(native.id, name, signal)) !== true) continue;
      const problem = `rows of the source break the constraint ${name} on ${sql}`;
      const replica = facts.replicaRemedy ?? "pass writeAs: 'replica'";
      const ways = `correct those rows, or ${kind === 'check' ? remedy : replica}`;
      objections.push(`${label}: ${problem}; ${ways}`);
    }
  }
  return objections;
}

/** Only a stream that has a cursor rounds, so these are always warnings. */
export function checkRounding<Column extends StoredColumn>(
  { findNarrowType, label }: SinkDialect<Column>,
  { tables }: Introspection<Column>,
): readonly string[] {
  return tables.flatMap(({ columns, sql }) =>
    columns.flatMap((column) => {
      const type = column.from.mayRound ? findNarrowType?.(column) : undefined;
      if (type === undefined) return [];
      const problem = `column ${column.name} of ${sql} has the type ${type}, which rounds values`;
      return [`${label}: ${problem}; to keep all digits, widen the type and call copy()`];
    }),
  );
}
