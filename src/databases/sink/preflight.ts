// Preflight checks: each returns its reasons to refuse a stream. The checks of triggers are in
// `write-mode.ts`, and those of types in `meanings.ts`.
import type { SinkDialect } from './dialect.ts';
import type { Introspection } from './introspect.ts';
import { findRivals, type Registry, TWO_WAY_PREFIX } from './registry.ts';
import { baseTypeOf, type SourceInspector, type StoredColumn } from './schema.ts';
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
        : "give each stream its own constants, or pass deletes: 'keep' to both streams";
      const end = `call uninstall() on that one, or run this: ${proposeForget(rival)}`;
      return `${label}: ${problem}; ${keep}, or, if this stream replaces it, ${end}`;
    }),
  );
}

/** Returns warnings. Only the application knows whether the keys of two sources overlap. */
export function checkSharedKeys(
  { label }: ObjectingDialect,
  { feeds, tables }: Pick<Introspection<StoredColumn>, 'feeds' | 'tables'>,
  registry: Registry,
  stream: string,
): readonly string[] {
  return tables.flatMap(({ name, sourceKey, sql }) => {
    const feed = feeds.get(name);
    const types = sourceKey.map(({ from }) => baseTypeOf(from));
    // A UUID is unique everywhere, and a text in a longer key usually names the source.
    const mayOverlap =
      types.length === 1 ? types[0] !== 'uuid' : types.every((type) => /int|numeric/i.test(type));
    if (feed === undefined || !mayOverlap) return [];
    const entries = registry.entries.filter(
      (entry) => !entry.feeds.some(({ source }) => source === feed.source),
    );
    const rivals = findRivals({ ...registry, entries }, stream, feed);
    if (rivals.length === 0) return [];
    const problem = `rows of two sources with equal keys overwrite each other in table ${sql}`;
    const remedy = "give each stream its own value, as with constants: { shop: 'north' }";
    return [`${label}: ${problem}; ${remedy}. The other stream is ${rivals.join('; ')}`];
  });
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
