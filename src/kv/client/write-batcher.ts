// Turns the plain writes of one tick into one command `batch`: one call, one log entry and one kept
// result, while each write keeps its own revision, event, condition and result.
//
// The first command of a tick leaves at once, so a lone write takes no detour. Commands leave in
// the order of their calls: one that cannot join the batch sends the batch ahead of itself.
import type { Proposed, WaitOptions } from '../../contracts/index.ts';
import type { CoxswainError } from '../../errors.ts';
import { isValidWrite } from '../commands/check-command.ts';
import type { KeyCondition, KvResult, Write, WriteCommand } from '../commands/commands.ts';
import {
  type BatchedWrite,
  batchedBytes,
  MAX_BATCH_CONTENT_BYTES,
  packWrite,
  resultsOf,
  unpackBatch,
  type WriteBatch,
} from '../commands/write-batch.ts';

/** Longer batches gain little. */
const MAX_WRITES = 128;
const MAX_BYTES = 128 * 1024;
/** For the namespace, the content type, the author and the field names. */
const ENVELOPE_BYTES = 4096;
const WRITE_FIELDS: ReadonlySet<string> = new Set(['namespace', 'key', 'content', 'contentType']);
const COMMAND_FIELDS: ReadonlySet<string> = new Set(['type', 'writes', 'conditions', 'by']);

export interface WriteBatcherParts {
  /** It must encode the command before it returns, and never throws. */
  readonly send: (command: unknown, options?: WaitOptions) => Promise<Proposed<unknown>>;
  /** The length of the longest command that the cluster takes, or 0 if it takes no batches. */
  readonly maxBytes: () => number;
}

interface BatchedCall {
  readonly resolve: (value: Proposed<unknown> | Promise<Proposed<unknown>>) => void;
  readonly reject: (error: unknown) => void;
}

/** What the writes of a batch have in common. They get one verdict on rights and on quotas. */
interface OpenBatch {
  readonly namespace: string;
  readonly contentType: string | undefined;
  readonly by: string | undefined;
  readonly maxBytes: number;
  readonly calls: BatchedCall[];
}

/**
 * Stands between the callers of a proposer and its way to the log.
 *
 * @internal
 */
export class WriteBatcher {
  readonly #parts: WriteBatcherParts;
  /** Batches follow each other in it. One that was sent stays intact, in case it is refused. */
  #buffer = Buffer.alloc(0);
  #start = 0;
  #end = 0;
  #batch: OpenBatch | undefined;
  #isInTick = false;

  constructor(parts: WriteBatcherParts) {
    this.#parts = parts;
  }

  propose(command: unknown, options: WaitOptions | undefined): Promise<Proposed<unknown>> {
    const isCandidate = (command as WriteCommand | undefined)?.type === 'write' && isEmpty(options);
    const write = isCandidate && this.#isInTick ? batchedOf(command as WriteCommand) : undefined;
    const batch = write && this.#batchFor(command as WriteCommand, batchedBytes(write));
    if (write !== undefined && batch !== undefined) {
      this.#end = packWrite(this.#buffer, this.#end, write);
      return new Promise((resolve, reject) => batch.calls.push({ resolve, reject }));
    }
    this.flush();
    if (isCandidate && !this.#isInTick) {
      this.#isInTick = true;
      process.nextTick(this.#endTick);
    }
    return this.#parts.send(command, options);
  }

  /** Sends the writes that wait. */
  flush(): void {
    const batch = this.#batch;
    if (batch === undefined) return;
    const { by, calls, contentType, namespace } = batch;
    const writes = this.#buffer.subarray(this.#start, this.#end);
    const command = { type: 'batch', namespace, contentType, by, writes } as WriteBatch;
    this.#batch = undefined;
    this.#start = this.#end;
    this.#parts.send(command).then(
      (proposed) => this.#answer(command, calls, proposed as Proposed<KvResult>),
      (error: CoxswainError) => {
        if (error.outcome === 'not-applied' && !error.retryable) this.#sendSingly(command, calls);
        else for (const { reject } of calls) reject(error);
      },
    );
  }

  readonly #endTick = (): void => {
    this.#isInTick = false;
    this.flush();
  };

  /** Returns a batch with room for the write, or undefined if the cluster takes none. */
  #batchFor({ by, writes }: WriteCommand, bytes: number): OpenBatch | undefined {
    const { contentType, namespace } = writes[0] as Write;
    const open = this.#batch;
    const isAlike =
      open?.namespace === namespace && open.contentType === contentType && open.by === by;
    const fits = this.#end + bytes <= this.#buffer.length;
    if (isAlike && fits && open.calls.length < MAX_WRITES) {
      if (this.#end - this.#start + bytes <= open.maxBytes) return open;
    }
    this.flush();
    const maxBytes = Math.min(MAX_BYTES, this.#parts.maxBytes() - ENVELOPE_BYTES);
    if (bytes > maxBytes) return undefined;
    if (!fits) {
      this.#buffer = Buffer.allocUnsafeSlow(4 * MAX_BYTES);
      this.#start = 0;
      this.#end = 0;
    }
    this.#batch = { namespace, contentType, by, maxBytes, calls: [] };
    return this.#batch;
  }

  #answer(command: WriteBatch, calls: readonly BatchedCall[], proposed: Proposed<KvResult>): void {
    const { index, result, term } = proposed;
    if (!result.ok) return this.#sendSingly(command, calls);
    const results = resultsOf(result);
    for (const [at, { resolve }] of calls.entries()) resolve({ result: results[at], index, term });
  }

  /** The whole batch was refused, perhaps by an older cluster. Each write gets its own answer. */
  #sendSingly(command: WriteBatch, calls: readonly BatchedCall[]): void {
    const commands = unpackBatch(command) as readonly WriteCommand[];
    for (const [at, { resolve }] of calls.entries()) resolve(this.#parts.send(commands[at]));
  }
}

function isEmpty(options: WaitOptions | undefined): boolean {
  if (options === null || (typeof options !== 'object' && options !== undefined)) return false;
  for (const _ in options) return false;
  return true;
}

/** Undefined for anything but a valid, short write, with at most a condition on its own key. */
function batchedOf(command: WriteCommand): BatchedWrite | undefined {
  const { by, conditions, writes } = command;
  const write = Array.isArray(writes) && writes.length === 1 ? (writes[0] as Write) : undefined;
  if (!hasOnly(command, COMMAND_FIELDS) || !hasOnly(write, WRITE_FIELDS)) return undefined;
  const { content, key, namespace } = write;
  const isShort = content instanceof Uint8Array && content.length <= MAX_BATCH_CONTENT_BYTES;
  if (!isShort || !isValidWrite(write, by) || namespace.startsWith('.')) return undefined;
  if (/[\ud800-\udfff]/.test(key) && /\p{Surrogate}/u.test(key)) return undefined;
  if (conditions === undefined) return { key, content, ifRevision: undefined };
  const [condition] = Array.isArray(conditions) && conditions.length === 1 ? conditions : [];
  const { revision, ...name }: Partial<KeyCondition> = condition ?? {};
  const isOwn = name.namespace === namespace && name.key === key && Object.keys(name).length === 2;
  const isRevision = revision === 'any' || typeof revision === 'number';
  return isOwn && isRevision ? { key, content, ifRevision: revision } : undefined;
}

/** The codec refuses instances of classes, and the machine refuses unknown fields. */
function hasOnly<T extends object>(value: T | undefined, fields: ReadonlySet<string>): value is T {
  if (value?.constructor !== Object) return false;
  for (const field in value) if (!fields.has(field)) return false;
  return true;
}
