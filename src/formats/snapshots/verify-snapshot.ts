// Reads a snapshot with all its parts, and checks every block. Only the state machine knows what
// the blocks mean, so their content is not checked.
import type { SnapshotStore, StoredSnapshot } from '../../contracts/index.ts';
import { readTable } from './sessions-table.ts';
import { chainOf, readPart } from './snapshot-chain.ts';
import { decodeContent } from './snapshot-content.ts';

/** Returns the length of all parts. Rejects with ERR_STORE_CORRUPT if one is damaged or missing. */
export async function verifySnapshot(
  store: Pick<SnapshotStore, 'read'>,
  snapshot: StoredSnapshot,
): Promise<number> {
  let total = 0;
  for (const { bytes, id, index } of chainOf(snapshot)) {
    const { library, machine } = await decodeContent(id, readPart(store, id, snapshot));
    readTable(library, index);
    while (!(await machine.next()).done);
    total += bytes;
  }
  return total;
}

/** Verifies the latest snapshot of the store, and returns it. */
export async function verifyLatest(store: SnapshotStore): Promise<StoredSnapshot | undefined> {
  const snapshot = await store.latest();
  if (snapshot !== undefined) await verifySnapshot(store, snapshot);
  return snapshot;
}
