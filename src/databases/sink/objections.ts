// Reasons to refuse a new stream that do not concern triggers; those are in `write-mode.ts`.
import type { SinkDialect } from './dialect.ts';
import { findRivals, type Register, TWO_WAY_PREFIX } from './register.ts';
import type { SourceInspector, StoredColumn } from './schema.ts';
import type { Survey } from './survey.ts';
import { chooseMode, type ModeFacts } from './write-mode.ts';

type ObjectingDialect = Pick<SinkDialect<StoredColumn>, 'label' | 'proposeForget'>;

/** A table with two sources cannot be swept: nothing says from which source a row has come. */
export function objectToRivals(
  { label, proposeForget }: ObjectingDialect,
  { feeds }: Pick<Survey<StoredColumn>, 'feeds'>,
  register: Register,
  stream: string | undefined,
): readonly string[] {
  return [...feeds.values()].flatMap((feed) =>
    findRivals(register, stream, feed).map((rival) => {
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
export function objectToTables(
  { label }: ObjectingDialect,
  { tables }: Pick<Survey<StoredColumn>, 'tables'>,
): readonly string[] {
  return tables.flatMap(({ stored: { id, objection } }) =>
    objection === undefined ? [] : [`${label}: table ${id} ${objection}`],
  );
}

/** A constraint that is `not valid` spares the old rows of the source, but not their copies. */
export async function objectToBrokenConstraints(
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
export function objectToRounding<Column extends StoredColumn>(
  { findNarrowType, label }: SinkDialect<Column>,
  { tables }: Survey<Column>,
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
