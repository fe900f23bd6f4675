// Reads the changes after a watcher's position. A watcher has no queue, so it may be slow.
import { CoxswainError } from '../errors.ts';
import type { KvMachine, Transaction, WatchedNames } from '../kv/index.ts';

/** Roughly what a version takes besides its content and its key. */
const JSON_OVERHEAD_BYTES = 300;

export interface ChangeBatch {
  /** The batch has every change up to this revision. */
  readonly revision: number;
  readonly transactions: readonly Transaction[];
  readonly bytes: number;
}

/** Reads until the batch has `maxBytes`. Throws ERR_COMPACTED. */
export function readChanges(
  machine: KvMachine,
  watched: WatchedNames,
  after: number,
  maxBytes: number,
): ChangeBatch {
  const transactions: Transaction[] = [];
  let revision = after;
  let bytes = 0;
  while (bytes < maxBytes) {
    const next = machine.changeAfter(revision, watched);
    if (next === undefined)
      return { revision: Math.max(revision, machine.revision), transactions, bytes };
    transactions.push(next);
    revision = next.revision;
    bytes += bytesOf(next);
  }
  return { revision, transactions, bytes };
}

/** Roughly what a transaction takes in a response. */
export function bytesOf({ versions }: Transaction): number {
  let bytes = 0;
  for (const { content, key } of versions)
    bytes += JSON_OVERHEAD_BYTES + key.length + (content?.length ?? 0);
  return bytes;
}

export function aheadError(after: number, revision: number): CoxswainError {
  const message =
    `the watch is at revision ${after}, but the keys are only at revision ${revision}. They were ` +
    'probably restored from a backup: read them again';
  return new CoxswainError('ERR_COMPACTED', message, { outcome: 'not-applied' });
}
