// The bytes of the command `batch`: independent writes to one namespace, one after the other.
//
//   key length u16 · content length u16 · condition u8 · [revision f64] · key · content
//
// A batch is one string of bytes for the client, the codec and the log, so none of them does work
// for each write. Only the machine takes it apart.
import type { Condition, KvCommand, KvRefusal, KvResult, WriteCommand } from './commands.ts';

/** Results must be equal on every member, so neither these limits nor this message may change. */
const MAX_BATCH_WRITES = 1024;
/** A row copies such a content. A longer one would keep the whole batch in memory. */
export const MAX_BATCH_CONTENT_BYTES = 4096;
const INVALID: KvRefusal = {
  reason: 'invalid',
  message: "a batch has 1 to 1024 short writes, in a namespace that does not begin with '.'",
};

const HEAD_BYTES = 5;
const REVISION_BYTES = 8;
const UNCONDITIONAL = 0;
const IF_EXISTS = 1;
const IF_REVISION = 2;

export type WriteBatch = KvCommand & { readonly type: 'batch' };

export interface BatchedWrite {
  readonly key: string;
  readonly content: Uint8Array;
  /** As in a `KeyCondition` on the same key. */
  readonly ifRevision: number | 'any' | undefined;
}

/** An upper bound. */
export function batchedBytes({ content, key }: BatchedWrite): number {
  return HEAD_BYTES + REVISION_BYTES + 3 * key.length + content.length;
}

/** Returns where the write ends. */
export function packWrite(target: Buffer, start: number, write: BatchedWrite): number {
  const { content, ifRevision, key } = write;
  let at = start + HEAD_BYTES;
  target[start + 4] = ifRevision === undefined ? UNCONDITIONAL : IF_EXISTS;
  if (typeof ifRevision === 'number') {
    target[start + 4] = IF_REVISION;
    at = target.writeDoubleBE(ifRevision, at);
  }
  const keyBytes = target.write(key, at);
  target.writeUInt16BE(keyBytes, start);
  target.writeUInt16BE(content.length, start + 2);
  target.set(content, at + keyBytes);
  return at + keyBytes + content.length;
}

/** Returns the commands that the batch stands for, which are not validated yet. */
export function unpackBatch(batch: WriteBatch): readonly WriteCommand[] | KvRefusal {
  const { namespace, writes: bytes } = batch;
  const isNamed = typeof namespace === 'string' && !namespace.startsWith('.');
  if (!isNamed || !(bytes instanceof Uint8Array)) return INVALID;
  const view = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const commands: WriteCommand[] = [];
  for (let at = 0; at < view.length || commands.length === 0;) {
    const kind = view[at + 4] ?? Number.NaN;
    if (!(kind <= IF_REVISION) || commands.length === MAX_BATCH_WRITES) return INVALID;
    const contentBytes = view.readUInt16BE(at + 2);
    const keyAt = at + HEAD_BYTES + (kind === IF_REVISION ? REVISION_BYTES : 0);
    const contentAt = keyAt + view.readUInt16BE(at);
    const end = contentAt + contentBytes;
    if (end > view.length || contentBytes > MAX_BATCH_CONTENT_BYTES) return INVALID;
    const revision = kind === IF_REVISION ? view.readDoubleBE(at + HEAD_BYTES) : 'any';
    const key = view.toString('utf8', keyAt, contentAt);
    const conditions = kind === UNCONDITIONAL ? undefined : [{ namespace, key, revision } as const];
    commands.push(commandOf(batch, key, bytes.subarray(contentAt, end), conditions));
    at = end;
  }
  return commands;
}

function commandOf(
  { by, contentType, namespace }: WriteBatch,
  key: string,
  content: Uint8Array,
  conditions: readonly Condition[] | undefined,
): WriteCommand {
  const writes = [{ namespace, key, content, contentType }];
  return { type: 'write', writes, conditions, by } as WriteCommand;
}

/** Applies each write as a command of its own. Each one that succeeds takes the next revision. */
export function applyBatch(
  batch: WriteBatch,
  before: number,
  apply: (command: KvCommand) => KvResult,
): KvResult {
  const commands = unpackBatch(batch);
  if ('reason' in commands) return { ok: false, ...commands };
  const versions: number[] = [];
  const refusals: KvResult[] = [];
  for (const command of commands) {
    const result = apply(command.conditions === undefined ? shortFormOf(command) : command);
    versions.push(result.ok ? (result.versions?.[0] ?? 0) : 0);
    if (!result.ok) refusals.push(result);
  }
  const revision = before + commands.length - refusals.length;
  return refusals.length === 0
    ? { ok: true, revision, versions }
    : { ok: true, revision, versions, refusals };
}

/** The machine checks a list faster. See `short-write.ts`. */
function shortFormOf({ by, writes: [write] }: WriteCommand): KvCommand {
  return [write?.namespace, write?.key, write?.content, write?.contentType, by] as never;
}

/** Returns the result that each write would have had alone. */
export function resultsOf(result: KvResult & { readonly ok: true }): readonly KvResult[] {
  const { refusals = [], versions = [] } = result;
  let revision = result.revision - versions.length + refusals.length;
  let refused = 0;
  return versions.map((version) => {
    if (version === 0) return refusals[refused++] as KvResult;
    return { ok: true, revision: ++revision, versions: [version] };
  });
}
