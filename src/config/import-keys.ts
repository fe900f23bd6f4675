// Imports a configuration file: validates all of it, compares it with the stored keys, and writes
// the difference in as few transactions as possible.
import { proposeWrites, type RetentionShortage, type Write } from '../kv/index.ts';
import {
  bytesOfWrite,
  fitsTransaction,
  requireRoom,
  seriesError,
  undoShortages,
} from '../kv/internal.ts';
import { BOOLEAN, FUNCTION, type Rules, TEXT } from '../lib/check-arguments.ts';
import { invalidArgument } from '../lib/error-helpers.ts';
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
import { Slices, type Steps } from './slices.ts';

/** The options of `importKeys`. */
export interface ImportOptions extends ConfigKeys, ConfigSource {
  /** True: replaces keys that exist with another value. Default false: they are kept. */
  readonly overwrite?: boolean | undefined;
  /** True: also deletes the keys with the prefix that the file lacks. Default false. */
  readonly deleteMissing?: boolean | undefined;
  /** True: `deleteMissing` also accepts a file without keys, and deletes all. Default false. */
  readonly force?: boolean | undefined;
  /** True: returns what would change, and writes nothing. Default false. */
  readonly dryRun?: boolean | undefined;
  /** The author, for the history. Default: no name. */
  readonly by?: string | undefined;
  /** The reason, for the history. Default: none. */
  readonly reason?: string | undefined;
  /** Is called once before the first write, with what a dry run would return. */
  readonly onPlan?: ((plan: ImportResult) => void) | undefined;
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
  /** Keys that the file lacks, with `deleteMissing`. */
  readonly deleted: readonly string[];
  /** True if the import is one transaction. */
  readonly atomic: boolean;
  /** `rollbackPrefix` to this revision undoes the import. Undefined if nothing was written. */
  readonly undoRevision?: number;
  /** The settings that are too low for that rollback. Members before 0.2 report none. */
  readonly undoShortages: readonly RetentionShortage[];
}

interface ImportWrite {
  readonly key: string;
  /** Undefined: the key is deleted. */
  readonly write: ContentWrite | undefined;
  /** The revision at which the key was compared, or 0 if it did not exist. */
  readonly revision: number;
  /** The length of the content that it replaces. */
  readonly replacedBytes: number;
}

interface ImportBatch {
  readonly writes: ImportWrite[];
  bytes: number;
}

type NeededRoom = Parameters<typeof requireRoom>[2];
type KeyLists = Pick<ImportResult, 'added' | 'changed' | 'deleted' | 'kept' | 'unchanged'>;

interface ImportPlan {
  readonly planned: readonly ImportWrite[];
  readonly keys: KeyLists;
}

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
  deleteMissing: BOOLEAN,
  force: BOOLEAN,
  dryRun: BOOLEAN,
  by: TEXT,
  reason: TEXT,
  onPlan: FUNCTION,
  onProgress: FUNCTION,
};

/**
 * Writes the values of a configuration file as keys. Nested names are joined with dots. It
 * deletes keys only with `deleteMissing`. Up to 1,024 writes and about 1 MB are one transaction.
 *
 * - ERR_INVALID_OPTION: the file is unreadable, invalid, ambiguous, or too large for the heap.
 *   The message names the line or the cause, and nothing is written.
 * - ERR_QUOTA_EXCEEDED: the keys would not fit. This is checked before the first write.
 * - ERR_CONDITION: somebody wrote one of the keys during the import. That write is kept.
 * - Any error of `proposeWrites`. If earlier transactions were applied, the outcome is `unknown`,
 *   and the message counts their keys. Importing the file again writes the rest.
 */
export async function importKeys(options: ImportOptions): Promise<ImportResult> {
  const { batches, planned, result } = await review(options);
  if (options.dryRun === true) return result;
  options.onPlan?.(result);
  const undoRevision = await writeAll(batches, planned.length, options);
  return undoRevision === undefined ? result : { ...result, undoRevision };
}

/**
 * A dry run that also returns the writes of the keys that would be changed or added.
 *
 * @internal
 */
export async function previewImport(
  options: ImportOptions,
): Promise<{ readonly result: ImportResult; readonly writes: readonly ContentWrite[] }> {
  const { planned, result } = await review(options);
  return { result, writes: planned.flatMap(({ write }) => write ?? []) };
}

async function review(options: ImportOptions) {
  checkConfigOptions('importKeys', options, RULES);
  const { deleteMissing = false, force = false, proposer } = options;
  if (force && !deleteMissing) throw invalidArgument('importKeys: force needs deleteMissing');
  const slices = new Slices(options.signal);
  const { batches, keys, planned, room } = await prepare(options, slices).finally(() =>
    slices.release(),
  );
  const atomic = batches.length <= 1;
  // A single transaction is refused as a whole.
  if (!atomic) await requireRoom('the import', proposer, room, options);
  const size = { writes: planned.length, isAtomic: atomic, oldBytes: 0, newBytes: 0 };
  for (const { replacedBytes, write } of planned) {
    size.oldBytes += replacedBytes;
    size.newBytes += write?.content.length ?? 0;
  }
  const shortages = (await undoShortages(proposer, size, options)) ?? [];
  return { batches, planned, result: { ...keys, atomic, undoShortages: shortages } };
}

async function prepare(
  options: ImportOptions,
  slices: Slices,
): Promise<ImportPlan & { readonly batches: readonly ImportBatch[]; readonly room: NeededRoom }> {
  const { file: name = 'the content', force = false } = options;
  const heap = new HeapGuard(name, 'split it');
  const file = await readWrites(options, heap, slices);
  const { keys, planned } = await plan(file, options, heap, slices);
  if (file.writes.length === 0 && planned.length > 0 && !force) {
    const all = `all ${planned.length} keys`;
    throw invalidArgument(
      `${name} has no keys, so nothing was deleted. To delete ${all}, add force`,
    );
  }
  const batches = await slices.run(batchesOf(planned, options.namespace, heap));
  return { keys, planned, batches, room: await slices.run(roomFor(batches)) };
}

function* roomFor(batches: readonly ImportBatch[]): Steps<NeededRoom> {
  const room = { addedKeys: 0, addedBytes: 0, writtenBytes: 0 };
  for (const { writes } of batches) {
    yield;
    let growthBytes = 0;
    for (const { replacedBytes, revision, write } of writes) {
      if (write === undefined) continue;
      if (revision === 0) room.addedKeys++;
      growthBytes += write.content.length - replacedBytes;
      room.writtenBytes +=
        Buffer.byteLength(`${write.namespace}/${write.key}`) + write.content.length;
    }
    // Room that a later transaction frees does not help an earlier one.
    room.addedBytes += Math.max(0, growthBytes);
  }
  return room;
}

/** Deletions come last, so that a reader of a renamed key never finds neither name. */
async function plan(
  { verbatim, writes }: FileWrites,
  options: ImportOptions,
  heap: HeapGuard,
  slices: Slices,
): Promise<ImportPlan> {
  const absent = new Map<string, ContentWrite>();
  await slices.run(forEach(writes, heap, (write) => absent.set(write.key, write)));
  const planned: ImportWrite[] = [];
  const deletions: ImportWrite[] = [];
  const keys = { changed: [] as string[], kept: [] as string[], unchanged: [] as string[] };
  for await (const { content, contentType, key, revision } of listStored(options)) {
    if (slices.isDue) await slices.next();
    const write = absent.get(key);
    if (content === undefined || (write === undefined && !options.deleteMissing)) continue;
    absent.delete(key);
    heap.step();
    const replacement = { key, write, revision, replacedBytes: content.length };
    const isValue = contentType === JSON_TYPE && !verbatim.has(key);
    if (write === undefined) deletions.push(replacement);
    else if (contentType === write.contentType && isSame(content, write.content, isValue)) {
      keys.unchanged.push(key);
    } else if (options.overwrite !== true) keys.kept.push(key);
    else {
      keys.changed.push(key);
      planned.push(replacement);
    }
  }
  const add = (write: ContentWrite) =>
    planned.push({ key: write.key, write, revision: 0, replacedBytes: 0 });
  await slices.run(forEach(absent.values(), heap, add));
  const deleted = deletions.map(({ key }) => key);
  return {
    planned: planned.concat(deletions),
    keys: { added: [...absent.keys()], ...keys, deleted },
  };
}

function* forEach<T>(items: Iterable<T>, heap: HeapGuard, visit: (item: T) => unknown): Steps {
  for (const item of items) {
    if (heap.step()) yield;
    visit(item);
  }
}

function isSame(stored: Uint8Array, given: Uint8Array, isValue: boolean): boolean {
  return Buffer.compare(stored, given) === 0 || (isValue && isSameJson(stored, given));
}

/**
 * Among those without deletions, the largest comes first: if the members accept no command of its
 * size, nothing is written.
 */
function* batchesOf(
  planned: readonly ImportWrite[],
  namespace: string,
  heap: HeapGuard,
): Steps<readonly ImportBatch[]> {
  const batches: ImportBatch[] = [];
  for (const each of planned) {
    if (heap.step()) yield;
    const { content = [], contentType = '' } = each.write ?? {};
    const bytes =
      bytesOfWrite(namespace, each.key) + content.length + Buffer.byteLength(contentType);
    let batch = batches.at(-1);
    if (!batch || !fitsTransaction(batch.writes.length + 1, batch.bytes + bytes)) {
      batch = { writes: [], bytes: 0 };
      batches.push(batch);
    }
    batch.writes.push(each);
    batch.bytes += bytes;
  }
  const rankOf = ({ bytes, writes }: ImportBatch) => (writes.at(-1)?.write ? bytes : 0);
  return batches.sort((a, b) => rankOf(b) - rankOf(a));
}

/** Returns the revision before the first write. */
async function writeAll(
  batches: readonly ImportBatch[],
  total: number,
  options: ImportOptions,
): Promise<number | undefined> {
  const { by, namespace, onProgress, proposer, reason, signal, timeoutMs } = options;
  const origin = { ...(by !== undefined && { by }), ...(reason !== undefined && { reason }) };
  let written = 0;
  let undoRevision: number | undefined;
  for (const batch of batches) {
    const writes = batch.writes.map(
      ({ key, write }): Write => write ?? { namespace, key, delete: true },
    );
    const conditions = batch.writes.map(({ key, revision }) => ({ namespace, key, revision }));
    try {
      const { revision } = await proposeWrites(
        proposer,
        { writes, conditions, ...origin },
        { signal, timeoutMs },
      );
      undoRevision ??= revision - writes.length;
    } catch (error) {
      const undo = undoRevision === undefined ? '' : `, or roll back to revision ${undoRevision}`;
      const advice = `Import the file again to write the rest${undo}`;
      const keys = writes.map(({ key }) => key);
      throw seriesError(error, { what: 'the import', keys, written, total, advice });
    }
    written += writes.length;
    onProgress?.(written, total);
  }
  return undoRevision;
}
