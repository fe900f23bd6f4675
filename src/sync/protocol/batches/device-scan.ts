// What a device sends while its hub scans its keys. The device may be revoked before the scan ends,
// so each batch must prove the writes in it: a tombstone stays until knowledge covers its context.
import type { Version } from '../../../versions/index.ts';
import { type Knowledge, ownVector, rangeUpTo } from '../../../versions/internal.ts';
import { type Checkpoint, isWholeCopy } from '../formats/checkpoint.ts';
import type { SyncMetadata } from '../metadata/sync-metadata.ts';

/** True if the receiver has every write to this key up to the checkpoint's cursor. */
export function hasCopied(checkpoint: Checkpoint, { key, namespace }: Version): boolean {
  const scope = copiedScope(checkpoint, namespace);
  return scope === namespace || rangeUpTo(namespace, key) <= scope;
}

/** The part of a namespace in which the receiver has every write up to the checkpoint's cursor. */
export function copiedScope(checkpoint: Checkpoint, namespace: string): string {
  const { scan } = checkpoint;
  if (scan === undefined || isWholeCopy(checkpoint) || namespace < scan.namespace) return namespace;
  return rangeUpTo(namespace, namespace === scan.namespace ? scan.afterKey : '');
}

/** Covers the device's own writes among `versions`, whose keys `next` must have copied. */
export function provenDuringScan(
  metadata: SyncMetadata,
  next: Checkpoint,
  versions: readonly Version[],
): Knowledge {
  const own = metadata.trusted(ownVector(metadata.log, next.cursor.revision));
  const epochs = Object.keys(own);
  const written = versions.filter(({ stamp }) => epochs.some((site) => site in stamp.ctx));
  const namespaces = new Set(written.map(({ namespace }) => namespace));
  const proven = [...namespaces].filter((each) => next.namespaces.includes(each));
  return proven.map((namespace) => [copiedScope(next, namespace), own]);
}
