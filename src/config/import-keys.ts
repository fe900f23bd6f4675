// Imports a configuration file: validates all of it, compares it with the stored keys, and writes
// the difference in as few transactions as possible.
import { CoxswainError } from '../errors.ts';
import { type KeyCondition, proposeWrites } from '../kv/index.ts';
import { BOOLEAN, FUNCTION, type Rules, TEXT } from '../lib/check-arguments.ts';
import { JSON_TYPE } from './entries.ts';
import { HeapGuard } from './heap-guard.ts';
import { type ConfigKeys, checkConfigOptions, listStored } from './options.ts';
import {
  type ConfigSource,
  type ContentWrite,
  type FileWrites,
  PARSING_RULES,
  readWrites,
} from './read-writes.ts';
import { isSameJson } from './same-json.ts';

/** The options of `importKeys`. */
export interface ImportOptions extends ConfigKeys, ConfigSource {
  /** True: replaces keys that exist with another value. Default false: they are kept. */
  readonly overwrite?: boolean | undefined;
  /** True: returns what would change, and writes nothing. Default false. */
  readonly dryRun?: boolean | undefined;
  /** The author, for the history. Default: no name. */
  readonly by?: string | undefined;
  /** The reason, for the history. Default: none. */
  readonly reason?: string | undefined;
  /** Is called after each transaction, with the number of keys written and to write in all. */
  readonly onProgress?: ((written: number, total: number) => void) | undefined;
}

/** The keys of an imported file, by what happened to them. */
export interface ImportResult {
  /** Keys that did not exist. */
  readonly added: readonly string[];
  /** Keys whose value was replaced, with `overwrite`. */
  readonly changed: readonly string[];
  /** Keys that keep a value other than the file's, without `overwrite`. */
  readonly kept: readonly string[];
  /** Keys that already had the file's value, in any order of fields. They get no new version. */
  readonly unchanged: readonly string[];
}

interface ImportWrite {
  readonly write: ContentWrite;
  /** The revision at which the key was compared, or 0 if it did not exist. */
  readonly revision: number;
  /** The length of the content that it replaces. */
  readonly replacedBytes: number;
}

interface ImportBatch {
  readonly writes: ContentWrite[];
  readonly conditions: KeyCondition[];
  bytes: number;
  /** By how much it lets the current contents grow. It may be negative. */
  growthBytes: number;
}

const MAX_BATCH_WRITES = 1024;
/** Leaves room for the author and the reason below the default `maxCommandBytes` of 1 MiB. */
const MAX_BATCH_BYTES = 1000 * 1024;
/** An upper bound for the field names and the revision in a write and its condition. */
const WRITE_OVERHEAD_BYTES = 128;

const UNANSWERED: readonly string[] = ['ERR_INVALID_OPTION', 'ERR_ACCESS_DENIED'];

const RULES: Rules = {
  content: {
    accepted: 'a string, bytes, or a stream of bytes',
    accepts: (value) =>
      typeof value === 'string' ||
      ArrayBuffer.isView(value) ||
      Symbol.asyncIterator in Object(value),
  },
  ...PARSING_RULES,
  overwrite: BOOLEAN,
  dryRun: BOOLEAN,
  by: TEXT,
  reason: TEXT,
  onProgress: FUNCTION,
};

/**
 * Writes the values of a configuration file as keys. Nested names are joined with dots. It
 * never deletes a key. Up to 1,024 writes and about 1 MB are one transaction.
 *
 * - ERR_INVALID_OPTION: the file is unreadable, invalid, ambiguous, or too large for the heap.
 *   The message names the line or the cause, and nothing is written.
 * - ERR_QUOTA_EXCEEDED: the keys would not fit. This is checked before the first write.
 * - ERR_CONDITION: somebody wrote one of the keys during the import. That write is kept.
 * - Any error of `proposeWrites`. If earlier transactions were applied, the outcome is `unknown`,
 *   and the message counts their keys. Importing the file again writes the rest.
 */
export async function importKeys(options: ImportOptions): Promise<ImportResult> {
  checkConfigOptions('importKeys', options, RULES);
  const heap = new HeapGuard(options.file ?? 'the content', 'split it');
  const { planned, result } = await plan(await readWrites(options, heap), options, heap);
  const batches = batchesOf(planned, heap);
  // A single transaction is refused as a whole.
  if (batches.length > 1) await checkRoom(batches, options);
  if (options.dryRun !== true) await writeAll(batches, planned.length, options);
  return result;
}

/**
 * Undoing the first transactions is no alternative: readers have seen them, and another process
 * that imports the same file relies on them.
 */
async function checkRoom(batches: readonly ImportBatch[], options: ImportOptions): Promise<void> {
  const { proposer, signal, timeoutMs } = options;
  let addedKeys = 0;
  let addedBytes = 0;
  let writtenBytes = 0;
  for (const { conditions, growthBytes, writes } of batches) {
    addedKeys += conditions.filter(({ revision }) => revision === 0).length;
    // Room that a later transaction frees does not help an earlier one.
    addedBytes += Math.max(0, growthBytes);
    for (const { content, key, namespace } of writes) {
      writtenBytes += Buffer.byteLength(`${namespace}/${key}`) + content.length;
    }
  }
  const query = { type: 'room', addedKeys, addedBytes, writtenBytes } as const;
  const answer = await proposer.read(query, { signal, timeoutMs }).catch((error: unknown) => {
    // An older member does not know the query, and a dry run needs no right to write.
    if (!UNANSWERED.includes((error as CoxswainError).code)) throw error;
  });
  if (answer?.exceeded === undefined) return;
  const { advice, limitBytes, name, usedBytes } = answer.exceeded;
  const needs = `${usedBytes} of the ${limitBytes} bytes in the quota '${name}'`;
  const message = `the import would use ${needs}, so nothing was written. ${advice}`;
  const details = { outcome: 'not-applied', retryable: true } as const;
  throw new CoxswainError('ERR_QUOTA_EXCEEDED', message, details);
}

async function plan(
  { verbatim, writes }: FileWrites,
  options: ImportOptions,
  heap: HeapGuard,
): Promise<{ planned: readonly ImportWrite[]; result: ImportResult }> {
  const absent = new Map<string, ContentWrite>();
  for (const write of writes) {
    heap.step();
    absent.set(write.key, write);
  }
  const planned: ImportWrite[] = [];
  const changed: string[] = [];
  const kept: string[] = [];
  const unchanged: string[] = [];
  for await (const { content, contentType, key, revision } of listStored(options)) {
    const write = absent.get(key);
    if (write === undefined || content === undefined) continue;
    absent.delete(key);
    heap.step();
    const isValue = contentType === JSON_TYPE && !verbatim.has(key);
    const isSame =
      contentType === write.contentType &&
      (!Buffer.compare(content, write.content) || (isValue && isSameJson(content, write.content)));
    if (isSame) unchanged.push(key);
    else if (options.overwrite !== true) kept.push(key);
    else {
      changed.push(key);
      planned.push({ write, revision, replacedBytes: content.length });
    }
  }
  for (const write of absent.values()) {
    heap.step();
    planned.push({ write, revision: 0, replacedBytes: 0 });
  }
  return { planned, result: { added: [...absent.keys()], changed, kept, unchanged } };
}

/** The largest comes first: if the members accept no command of its size, nothing is written. */
function batchesOf(planned: readonly ImportWrite[], heap: HeapGuard): readonly ImportBatch[] {
  const batches: ImportBatch[] = [];
  for (const { replacedBytes, revision, write } of planned) {
    heap.step();
    const { content, contentType = '', key, namespace } = write;
    const names = 2 * Buffer.byteLength(namespace + key) + Buffer.byteLength(contentType);
    const bytes = content.length + names + WRITE_OVERHEAD_BYTES;
    let batch = batches.at(-1);
    if (
      !batch ||
      batch.writes.length === MAX_BATCH_WRITES ||
      batch.bytes + bytes > MAX_BATCH_BYTES
    ) {
      batch = { writes: [], conditions: [], bytes: 0, growthBytes: 0 };
      batches.push(batch);
    }
    batch.writes.push(write);
    batch.conditions.push({ namespace, key, revision });
    batch.bytes += bytes;
    batch.growthBytes += content.length - replacedBytes;
  }
  return batches.sort((a, b) => b.bytes - a.bytes);
}

async function writeAll(
  batches: readonly ImportBatch[],
  total: number,
  options: ImportOptions,
): Promise<void> {
  const { by, onProgress, proposer, reason, signal, timeoutMs } = options;
  const origin = { ...(by !== undefined && { by }), ...(reason !== undefined && { reason }) };
  let written = 0;
  for (const { conditions, writes } of batches) {
    try {
      await proposeWrites(proposer, { writes, conditions, ...origin }, { signal, timeoutMs });
    } catch (error) {
      throw error instanceof CoxswainError ? stopped(error, writes, written, total) : error;
    }
    written += writes.length;
    onProgress?.(written, total);
  }
}

function stopped(
  cause: CoxswainError,
  batch: readonly ContentWrite[],
  written: number,
  total: number,
): CoxswainError {
  const isUnsure = cause.outcome === 'unknown';
  const more = isUnsure ? `, and perhaps ${batch.length} more` : '';
  const where = batch.length === 1 ? ` at the key '${batch[0]?.key}'` : '';
  const isUntouched = written === 0 && !isUnsure;
  const state = isUntouched
    ? 'Nothing was written'
    : `${written} of ${total} keys were written${more}. Import the file again to write the rest`;
  return new CoxswainError(cause.code, `the import stopped${where}: ${cause.message}. ${state}`, {
    cause,
    outcome: isUntouched ? 'not-applied' : 'unknown',
    retryable: isUntouched && cause.retryable,
  });
}
