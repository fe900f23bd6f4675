// Proposes conflict records with references instead of long values. Each side of a conflict is
// already in the same command, in the key's history, or in the previous record. So a command holds
// at most two values: the one that was received, and the result.

import { MsgpackWriter } from '../../encoding/msgpack/index.ts';
import type {
  ComposedContent,
  ContentPart,
  KvCommand,
  KvProposer,
  KvQuery,
  Write,
} from '../../kv/index.ts';
import type { Version } from '../../versions/index.ts';
import { inChunks } from '../common/in-chunks.ts';
import {
  type ConflictRecord,
  conflictIdOf,
  conflictRecords,
  conflictsOf,
} from './stored-conflict.ts';

/** A reference to a shorter value would save too little. */
const MIN_BYTES = 1025;
/** MessagePack writes this many bytes before the first field of an object. */
const OBJECT_BYTES = 3;

type TransactionCommand = KvCommand & { readonly type: 'write' };
type Get = (query: KvQuery & { readonly type: 'get' }) => Promise<Version | undefined>;

/** A long value in a conflict record, and its byte range there. */
interface ValueRange {
  readonly side: Version;
  readonly content: Uint8Array;
  readonly from: number;
  readonly to: number;
}

/**
 * Wraps a proposer, which still stores the same bytes. A transaction that remains too long is
 * proposed in chunks. `reader` looks up the values that can be referenced.
 */
export function byReference(
  given: KvProposer,
  reader: Pick<KvProposer, 'read'> = given,
): KvProposer {
  const proposer = inChunks(given);
  return {
    read: (query, options) => proposer.read(query, options),
    propose: async (command, wait) => {
      if (command.type !== 'write' || !command.writes.some(isLongRecord)) {
        return proposer.propose(command, wait);
      }
      const get: Get = async (query) => (await reader.read(query, wait)).versions[0];
      return proposer.propose(await shortened(command, get), wait);
    },
  };
}

function isLongRecord({ content, namespace }: Write): boolean {
  return (content?.length ?? 0) > MIN_BYTES && namespace.endsWith(conflictsOf(''));
}

async function shortened(command: TransactionCommand, get: Get): Promise<KvCommand> {
  const writes = [...command.writes];
  const contents: ComposedContent[] = [];
  for (const [at, write] of command.writes.entries()) {
    const { content: record, ...rest } = write;
    if (record === undefined || !isLongRecord(write)) continue;
    const parts: ContentPart[] = [];
    const last = { namespace: write.namespace, key: currentIdOf(record) ?? write.key };
    let done = 0;
    for (const value of valuesIn(record)) {
      // A record is written right after its key.
      const part = isSame(writes[at - 1]?.received?.version.content, value)
        ? { received: at - 1 }
        : ((await inHistory(value, get)) ?? (await inLastRecord(last, value, get)));
      if (part === undefined) continue;
      parts.push(record.subarray(done, value.from), part);
      done = value.to;
    }
    if (done === 0) continue;
    contents.push({ write: at, parts: [...parts, record.subarray(done)] });
    writes[at] = rest;
  }
  if (contents.length === 0) return command;
  return { type: 'compose', transaction: { ...command, writes }, contents };
}

async function inHistory(value: ValueRange, get: Get): Promise<ContentPart | undefined> {
  const { key, namespace, version } = value.side;
  const stored = await get({ type: 'get', namespace, key, version });
  // The version number may come from another site, and then names a different version here.
  if (stored === undefined || !isSame(stored.content, value)) return undefined;
  return rangeOf(stored, 0, value.content.length);
}

async function inLastRecord(
  { key, namespace }: Write,
  value: ValueRange,
  get: Get,
): Promise<ContentPart | undefined> {
  const stored = await get({ type: 'get', namespace, key });
  if (stored?.content === undefined) return undefined;
  const there = valuesIn(stored.content).find(({ content }) => isSame(content, value));
  return there && rangeOf(stored, there.from, there.to);
}

function rangeOf(stored: Version, from: number, to: number): ContentPart {
  const { key, namespace, revision, version } = stored;
  return { namespace, key, version, revision, from, to };
}

function isSame(bytes: Uint8Array | undefined, { content }: ValueRange): boolean {
  return bytes !== undefined && Buffer.compare(bytes, content) === 0;
}

/** The long values in a record, in the order of its bytes. */
function valuesIn(record: Uint8Array): readonly ValueRange[] {
  const bytes = Buffer.from(record.buffer, record.byteOffset, record.length);
  const values: ValueRange[] = [];
  for (const side of sidesIn(record)) {
    const { content } = side;
    if (content === undefined || content.length < MIN_BYTES) continue;
    // Searching for the value itself could take quadratic time.
    const head = new MsgpackWriter().write({ content }).subarray(OBJECT_BYTES, -content.length);
    const from = bytes.indexOf(head, values.at(-1)?.to ?? 0) + head.length;
    const value = { side, content, from, to: from + content.length };
    if (from >= head.length && isSame(bytes.subarray(from, value.to), value)) values.push(value);
  }
  return values;
}

/** A superseded record is a copy of the one that is still stored under this id. */
function currentIdOf(record: Uint8Array): string | undefined {
  try {
    return conflictIdOf(conflictRecords().decode(record).conflict.source);
  } catch {
    return undefined;
  }
}

/** Empty if the bytes are not a conflict record: a custom planner may have its own records. */
function sidesIn(record: Uint8Array): readonly Version[] {
  try {
    const { conflict }: ConflictRecord = conflictRecords().decode(record);
    const sides: readonly unknown[] = [conflict.source, conflict.target, conflict.base];
    return Object.values(conflict).filter((field) => field && sides.includes(field));
  } catch {
    return [];
  }
}
