// Free space on the disk of the log store, and whether it is too little to accept more commands.
import type { Storage } from '../../contracts/index.ts';

export interface DiskOptions {
  readonly storage: Pick<Storage, 'log'>;
  readonly minFreeBytes: number;
}

/** Values are undefined if the log store cannot tell. */
export interface Disk {
  readonly freeBytes: number | undefined;
  readonly lastSyncMs: number | undefined;
  readonly isLow: boolean;
}

/** `unwrittenBytes` are about to be written, and so do not count as free. */
export function diskOf({ minFreeBytes, storage }: DiskOptions, unwrittenBytes = 0): Disk {
  const { freeBytes: measured, lastSyncMs } = storage.log.health?.() ?? {};
  const freeBytes = measured === undefined ? undefined : Math.max(0, measured - unwrittenBytes);
  return { freeBytes, lastSyncMs, isLow: freeBytes !== undefined && freeBytes < minFreeBytes };
}
