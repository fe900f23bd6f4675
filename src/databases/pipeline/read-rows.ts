// Reads the present rows for any number of keys.
import type { Change, ChangeSource, RowKey } from '../../contracts/index.ts';

const KEYS_PER_READ = 500;
/** Rows that wait for each other can only be written together, so batches are large. */
const MAX_BATCH_ROWS = 50_000;
const MAX_BATCH_LENGTH = 32 * 1024 * 1024;

export async function* readRowBatches(
  source: Pick<ChangeSource, 'readRows'>,
  keys: readonly RowKey[],
  signal: AbortSignal,
): AsyncGenerator<readonly Change[], void, undefined> {
  let batch: Change[] = [];
  let length = 0;
  for (let at = 0; at < keys.length; at += KEYS_PER_READ) {
    for (const change of await source.readRows(keys.slice(at, at + KEYS_PER_READ), signal)) {
      batch.push(change);
      if (change.type !== 'put') continue;
      for (const value of Object.values(change.row)) length += value?.length ?? 0;
    }
    if (batch.length < MAX_BATCH_ROWS && length < MAX_BATCH_LENGTH) continue;
    yield batch;
    batch = [];
    length = 0;
  }
  if (batch.length > 0) yield batch;
}
