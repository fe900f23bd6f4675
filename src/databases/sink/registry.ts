// The registry of a target says which stream writes which table, from which source, and in which
// mode. It reveals two sources for one table, and streams that form a loop.
//
// Each stream has its entry in a second row of the table of cursors. A table of its own would need
// rights that the role of an existing stream may lack. Earlier builds ignore such a row, and leave
// it behind when they remove the stream, so an entry counts only while its cursor exists.
import { hashText } from '../shared/sql-text.ts';
import type { CursorRows, WriteMode } from './schema.ts';

/** Where the rows of a table come from. */
export interface Feed {
  /** The `id` of the table in the target. */
  readonly table: string;
  /** The result of `addressOf` for the table in the source. */
  readonly source: string;
  /** A fingerprint of the option `where`; empty without one. */
  readonly filter: string;
  /** The constant columns, by their names in the target. */
  readonly constants?: readonly (readonly [column: string, value: string])[] | undefined;
  /** The addresses of all tables that feed the source, as far as they are known. */
  readonly upstream: readonly string[];
  /** The result of `TargetCatalog.readMarks` at the last claim. */
  readonly marks?: readonly string[] | undefined;
  /** Whether `createTables` is done with the table, so that a dropped index stays dropped. */
  readonly isFinished?: boolean | undefined;
  /** Whether the last claim had `deletes: 'keep'`, so that the table may have rows of its own. */
  readonly keepsRows?: boolean | undefined;
  /** The zone of each column that `{ zone }` has filled with local times, by its name. */
  readonly localZones?: readonly (readonly [column: string, zone: string])[] | undefined;
}

export interface RegistryEntry {
  readonly stream: string;
  readonly writeAs: WriteMode;
  readonly feeds: readonly Feed[];
  /** How often the stream was claimed. A target that has fewer claims than before was restored. */
  readonly claims?: number | undefined;
}

/** After a cutover, these tables belong to the application. The record outlasts its stream. */
export interface CutOverRecord {
  readonly stream: string;
  /** In ms since 1970. */
  readonly atMs: number;
  readonly feeds: readonly Feed[];
}

export interface Registry {
  readonly entries: readonly RegistryEntry[];
  /** Streams that only earlier builds have opened. */
  readonly unregistered: readonly string[];
  /** By the names of their rows. */
  readonly cutOvers: ReadonlyMap<string, CutOverRecord>;
}

export const NO_STREAMS: Registry = { entries: [], unregistered: [], cutOvers: new Map() };

export function isEmpty({ cutOvers, entries, unregistered }: Registry): boolean {
  return entries.length + unregistered.length + cutOvers.size === 0;
}

/** The names of the two streams of two-way tables begin with this. Only they may form a loop. */
export const TWO_WAY_PREFIX = 'coxswain two-way ';

/** Targets store this prefix, so it must not change. */
const PREFIX = 'coxswain register ';

/** 0.8.0 takes such a row for a stream of other tables, and so keeps it. */
const CUT_OVER_PREFIX = 'coxswain cut over: ';

/** The name of the row that holds the entry of a stream. */
export function entryName(stream: string): string {
  return PREFIX + hashText(stream);
}

function isEntryName(name: string): boolean {
  return name.startsWith(PREFIX);
}

/** Identifies a table among those of all databases. */
export function addressOf(database: string, table: string): string {
  return `${table} in ${database}`;
}

/** The JSON has only ASCII characters, which every encoding of a database can store. */
export function writeEntry(entry: RegistryEntry): string {
  return toAscii(JSON.stringify(entry));
}

/** Returns the name of the record's row, and its text. */
export function writeCutOver(record: CutOverRecord): readonly [name: string, text: string] {
  const text = toAscii(JSON.stringify(record));
  return [CUT_OVER_PREFIX + hashText(text), text];
}

/** Escapes all other characters in the way that JSON does. */
export function toAscii(text: string): string {
  const escaped = (unit: string) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return text.replace(/[^ -~]/g, escaped);
}

export function readRegistry(rows: CursorRows): Registry {
  const streams = new Set([...rows.keys()].filter((name) => !isEntryName(name)));
  const entries: RegistryEntry[] = [];
  const cutOvers = new Map<string, CutOverRecord>();
  for (const [name, text] of rows) {
    if (name.startsWith(CUT_OVER_PREFIX) && text !== undefined) {
      cutOvers.set(name, JSON.parse(text));
      streams.delete(name);
    }
    if (!isEntryName(name) || text === undefined) continue;
    // A dialect may store a long name as its start and its hash.
    const entry: RegistryEntry = JSON.parse(text);
    const hash = name.slice(PREFIX.length);
    const stored = streams.has(entry.stream)
      ? entry.stream
      : [...streams].find((stream) => stream.endsWith(hash));
    if (stored !== undefined && streams.delete(stored)) entries.push(entry);
  }
  return { entries, unregistered: [...streams], cutOvers };
}

/** The addresses of all tables whose rows reach `table`, by the registry of its database. */
export function upstreamOf({ entries }: Registry, table: string): readonly string[] {
  const feeds = entries.flatMap((entry) => entry.feeds.filter((feed) => feed.table === table));
  return [...new Set(feeds.flatMap(({ source, upstream }) => [source, ...upstream]))];
}

export function isSameFeed(one: Feed, other: Feed): boolean {
  const idOf = ({ constants, filter, source, table }: Feed) =>
    JSON.stringify([table, source, filter, constants]);
  return idOf(one) === idOf(other);
}

/** Whether a constant separates the rows of two feeds, even in a column that ignores case. */
export function areApart({ constants = [] }: Feed, other: Feed): boolean {
  const fold = (value: string) => value.trim().toLowerCase();
  const theirs = new Map(other.constants);
  return constants.some(([column, value]) => fold(theirs.get(column) ?? value) !== fold(value));
}

/** The other streams that write other rows than `feed` into the same table. */
export function findRivals(
  { entries }: Registry,
  stream: string | undefined,
  feed: Feed,
): readonly string[] {
  const isRival = (other: Feed) =>
    other.table === feed.table && !isSameFeed(feed, other) && !areApart(feed, other);
  return entries
    .filter((entry) => entry.stream !== stream && entry.feeds.some(isRival))
    .map((entry) => entry.stream);
}

/**
 * The other streams that write some of the same rows into the same table, and have a default name
 * for the source `database`. Such a name is made from a list of tables, so they are former lists.
 */
export function findFormerLists(
  { entries }: Registry,
  stream: string | undefined,
  database: string,
  feeds: readonly Feed[],
): readonly string[] {
  const isShared = (other: Feed) => feeds.some((own) => isSameFeed(own, other));
  return entries
    .filter((entry) => entry.stream.startsWith(`${database}: `) && entry.feeds.some(isShared))
    .flatMap((entry) => (entry.stream === stream ? [] : [entry.stream]));
}

/**
 * After a failover, the tables of a stream have new addresses. Its former lists no longer run, and
 * would count as other sources. Returns their entries with the new addresses.
 */
export function moveFormerLists(
  registry: Registry,
  stream: string,
  database: string,
  feeds: readonly Feed[],
): readonly RegistryEntry[] {
  const own = registry.entries.find((entry) => entry.stream === stream);
  if (own === undefined || !stream.startsWith(`${database}: `)) return [];
  const left = own.feeds.filter((old) => !feeds.some((feed) => isSameFeed(feed, old)));
  const move = (feed: Feed): Feed => {
    if (!left.some((old) => isSameFeed(feed, old))) return feed;
    const now = feeds.find((each) => isSameFeed(each, { ...feed, source: each.source }));
    return { ...feed, source: now?.source ?? feed.source };
  };
  const former = findFormerLists(registry, stream, database, left);
  return registry.entries
    .filter((entry) => former.includes(entry.stream))
    .map((entry) => ({ ...entry, feeds: entry.feeds.map(move) }));
}

/**
 * The unregistered streams that may write `table` from another database than `database`. Only their
 * names are known, which list the source and the tables unless the host has chosen the name.
 */
export function guessRivals(
  { unregistered }: Registry,
  stream: string | undefined,
  database: string,
  table: string,
): readonly string[] {
  const bare = table.split('.').at(-1)?.replaceAll('"', '') ?? table;
  const mayWrite = (name: string) => !name.includes(': ') || name.includes(bare);
  return unregistered.filter(
    (name) => name !== stream && !name.startsWith(`${database}: `) && mayWrite(name),
  );
}
