// A stream never destroys rows that it has not written. So it takes a table only if that is empty,
// or if the host has said what becomes of its rows, and never once it belongs to an application.
import { CoxswainError } from '../../errors.ts';
import type { SinkSession } from './dialect.ts';
import { type Introspection, loadRegistry } from './introspect.ts';
import {
  areApart,
  type Feed,
  findRivals,
  isEmpty,
  isSameFeed,
  type Registry,
  writeCutOver,
} from './registry.ts';
import type { StoredColumn } from './schema.ts';
import { type SinkWork, wait } from './work.ts';

export interface OwnershipFacts {
  /** How messages name the target. */
  readonly database: string;
  readonly stream: string;
  /** A stream stores its cursor before its first row. */
  readonly hasCursor: boolean;
  readonly registry: Registry;
  readonly deletes: 'sweep' | 'keep' | undefined;
}

export function foreignRows(database: string, tables: readonly string[]): CoxswainError {
  const fact = `${database} has rows that this stream has not written, in ${tables.join(', ')}`;
  const sweep = "pass deletes: 'sweep' once to replace those rows with the source's";
  const keep = "or deletes: 'keep' to leave the rows that the source lacks";
  return new CoxswainError('ERR_SCHEMA', `${fact}. Check from and to; then ${sweep}, ${keep}`);
}

export function keptRows(database: string, tables: readonly string[]): CoxswainError {
  const names = tables.join(', ');
  const fact = `${database} may have rows that this stream has not written, in ${names}`;
  const keep = "pass deletes: 'keep' again, as at the last start";
  const sweep = "or deletes: 'sweep' once to let copies delete the rows that the source lacks";
  return new CoxswainError('ERR_SCHEMA', `${fact}; ${keep}, ${sweep}`);
}

export function* refuseForeignRows<Column extends StoredColumn>(
  { rows }: SinkSession<Column>,
  { feeds, tables }: Introspection<Column>,
  facts: OwnershipFacts,
): SinkWork<void> {
  if (facts.deletes !== undefined) return;
  const [filled, kept]: [string[], string[]] = [[], []];
  for (const table of tables) {
    const feed = feeds.get(table.name);
    if (feed === undefined) continue;
    const isKept = wasKept(feed, facts);
    if (!isKept && isAccountedFor(feed, facts)) continue;
    if ((yield* wait(rows.readLastKey(table))) === undefined) continue;
    (isKept ? kept : filled).push(table.sql);
  }
  if (kept.length > 0) throw keptRows(facts.database, kept);
  if (filled.length > 0) throw foreignRows(facts.database, filled);
}

function isSameRows(one: Feed, { constants, table }: Feed): boolean {
  return table === one.table && JSON.stringify(constants) === JSON.stringify(one.constants);
}

/** Whether this stream, or else one with another list of tables, last had `deletes: 'keep'`. */
function wasKept(feed: Feed, { registry: { entries }, stream }: OwnershipFacts): boolean {
  const own = entries.find((entry) => entry.stream === stream);
  const known = own?.feeds.find((other) => isSameRows(feed, other));
  if (known !== undefined) return known.keepsRows === true;
  return entries.some(({ feeds }) => feeds.some((it) => it.keepsRows && isSameFeed(feed, it)));
}

/** Whether the registry knows where the rows of the feed's table come from. */
function isAccountedFor(feed: Feed, { hasCursor, registry, stream }: OwnershipFacts): boolean {
  const own = registry.entries.find((entry) => entry.stream === stream);
  // A stream that only the earliest releases have opened has no entry.
  if (hasCursor && (own?.feeds.some((other) => isSameRows(feed, other)) ?? true)) return true;
  // A second source is refused with a remedy of its own.
  if (findRivals(registry, stream, feed).length > 0) return true;
  // Without a name, another list of tables is another stream, which brings the same rows.
  return registry.entries.some(
    (entry) => entry !== own && entry.feeds.some((other) => isSameFeed(feed, other)),
  );
}

export function refuseCutOver(
  { feeds }: Pick<Introspection<StoredColumn>, 'feeds'>,
  { database, deletes, registry, stream }: OwnershipFacts,
): void {
  for (const record of registry.cutOvers.values()) {
    // Tenants or shops may move into one table, one after another.
    const bringsOtherRows = (feed: Feed, moved: Feed) =>
      (feed.source !== moved.source && stream !== record.stream) ||
      (feed.filter !== moved.filter && feed.filter !== '' && moved.filter !== '');
    const overlaps = (feed: Feed, moved: Feed) =>
      feed.table === moved.table &&
      !areApart(feed, moved) &&
      !(deletes === 'keep' && bringsOtherRows(feed, moved));
    const taken = [...feeds.values()].find((feed) => record.feeds.some((it) => overlaps(feed, it)));
    if (taken === undefined) continue;
    const when = `at ${new Date(record.atMs).toISOString()}, by the stream ${record.stream}`;
    const fact = `table ${taken.table} was cut over ${when}, and belongs to the application now`;
    const remedy = 'to let a stream overwrite that table again, call clearCutOver(to)';
    throw new CoxswainError('ERR_CUT_OVER', `${database}: ${fact}; ${remedy}`);
  }
}

/** Removes these tables, or all, from the records of cutovers. Returns the ids of the removed. */
export function* clearCutOvers<Column extends StoredColumn>(
  { catalog, streams }: SinkSession<Column>,
  tables: readonly string[] | undefined,
): SinkWork<readonly string[]> {
  const ids = tables && (yield* wait(catalog.readTables(tables))).map((table) => table?.id);
  const isCleared = ({ table }: Feed) => ids?.includes(table) ?? true;
  const cleared = new Set<string>();
  for (const [name, record] of (yield* loadRegistry(streams)).cutOvers) {
    for (const { table } of record.feeds.filter(isCleared)) cleared.add(table);
    yield* wait(streams.removeStream(name));
    const feeds = record.feeds.filter((feed) => !isCleared(feed));
    if (feeds.length === 0) continue;
    const [rest, text] = writeCutOver({ ...record, feeds });
    yield* wait(streams.addCursor(rest));
    yield* wait(streams.setProgress(rest, text));
  }
  if (cleared.size > 0 && isEmpty(yield* loadRegistry(streams))) yield* wait(streams.uninstall());
  return [...cleared];
}
