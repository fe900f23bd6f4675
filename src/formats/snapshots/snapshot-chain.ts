// Chains of incremental snapshots. Each part is an ordinary snapshot in the store, and names all
// parts before it in its header. So every `SnapshotStore` can hold a chain, and adding a part is as
// atomic as saving a snapshot. The checksums of a part are seeded with its id, so no other file can
// pass for it.
import type { SnapshotStore, StoredSnapshot } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import {
  decodeSnapshotHeader,
  encodeSnapshotHeader,
  type SnapshotHeader,
} from './snapshot-header.ts';

/** All parts up to this one, as they were saved, the oldest first. A whole snapshot has one. */
export function chainOf(last: StoredSnapshot): readonly [StoredSnapshot, ...StoredSnapshot[]] {
  const { added, earlier = [], ...shared } = decodeSnapshotHeader(last.header);
  const parts = earlier.map(({ timeMs, wallMs, ...part }, at): StoredSnapshot => {
    const own = { timeMs, earlier: earlier.slice(0, at) };
    const time = added && { added: { ...added, wallMs } };
    return { ...part, header: encodeSnapshotHeader({ ...shared, ...own, ...time }) };
  });
  const [base = last, ...changes] = [...parts, last];
  return [base, ...changes];
}

/** The header of a part that follows `previous`, which has the same versions and members. */
export function withPrevious(header: SnapshotHeader, previous: StoredSnapshot): SnapshotHeader {
  const { bytes, id, index, term } = previous;
  const { added, earlier = [], timeMs } = decodeSnapshotHeader(previous.header);
  const part = { id, index, term, bytes, timeMs, wallMs: added?.wallMs ?? timeMs };
  return { ...header, earlier: [...earlier, part] };
}

/** Reads a part that must exist, because `last` builds on it. Throws ERR_STORE_CORRUPT if not. */
export async function* readPart(
  store: Pick<SnapshotStore, 'read'>,
  id: string,
  last: Pick<StoredSnapshot, 'id'>,
): AsyncGenerator<Uint8Array, void, undefined> {
  try {
    yield* store.read(id);
  } catch (cause) {
    const isGone = cause instanceof CoxswainError && cause.code === 'ERR_COMPACTED';
    if (!isGone || id === last.id) throw cause;
    const message = `snapshot ${id} is missing, and snapshot ${last.id} builds on it`;
    throw new CoxswainError('ERR_STORE_CORRUPT', message, { cause });
  }
}
