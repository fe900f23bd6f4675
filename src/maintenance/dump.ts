// Reads the entries of a log in a form for people.
import type { Codec, LogEntry } from '../contracts/index.ts';
import { msgpack } from '../formats/index.ts';
import { checkInteger, checkObject } from '../host/index.ts';
import { checkKnown } from '../lib/check-arguments.ts';
import { decodeBody } from './entry-body.ts';
import { type MemberStore, sourceToShow } from './folder.ts';
import { openMember, readEntries } from './stored-member.ts';

/** The options of `dump`. */
export interface DumpOptions {
  /** The index of the first entry, from 1. Default: the first one that the log still has. */
  readonly from?: number;
  /** The index before which to end. Default: reads up to the last entry. */
  readonly until?: number;
  /** The most entries to read: a count. Default: all. */
  readonly limit?: number;
  /** The codec of the cluster's commands. Default: MessagePack, as for `RaftNode.open`. */
  readonly codec?: Codec<unknown>;
}

/** A log entry as `dump` returns it. */
export interface DumpedEntry extends Omit<LogEntry, 'body'> {
  /** The length of the body. */
  readonly bytes: number;
  /** The decoded body, or its bytes if they cannot be decoded. */
  readonly body: unknown;
}

/**
 * Reads the entries of a stopped member, in order. The store is opened for the first one, and
 * closed at the end or when the caller stops reading. It changes nothing.
 */
export async function* dump(
  source: MemberStore,
  options: DumpOptions = {},
): AsyncGenerator<DumpedEntry, void, undefined> {
  checkObject('options', options);
  checkKnown('', options, ['from', 'until', 'limit', 'codec']);
  const most = Number.MAX_SAFE_INTEGER;
  const { codec = msgpack(), from = 1, limit = most, until = most } = options;
  for (const [name, value] of Object.entries({ from, until, limit })) {
    checkInteger(name, value, 1, most);
  }
  const [member, storage] = await openMember(await sourceToShow(source));
  const { base, last } = member.log;
  try {
    const first = Math.max(from, base.index + 1);
    const end = Math.min(until, last.index + 1, first + limit);
    for await (const entries of readEntries(storage.log, first, end)) {
      for (const entry of entries) yield dumped(entry, codec);
    }
  } finally {
    await storage.close();
  }
}

/** @internal */
export function dumped(entry: LogEntry, codec: Codec<unknown>): DumpedEntry {
  const { index, kind, term, timeMs, body: bytes } = entry;
  let body: unknown = bytes;
  try {
    body = decodeBody(entry, codec);
  } catch {
    // The command has another codec, or is damaged. Its bytes say the most then.
  }
  return { index, term, timeMs, kind, bytes: bytes.length, body };
}
