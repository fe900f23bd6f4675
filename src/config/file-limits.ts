// The limits on a file. An import that filled the heap would end the whole process, and a parsed
// file takes many times its length. So each limit is a share of the heap's size, at which the most
// costly file still leaves room for the rest of the process.
import { readMemoryLimits } from '../kv/internal.ts';
import { LineError } from './tree.ts';

const MIB = 1024 * 1024;
export const MAX_FILE_BYTES: number = 64 * MIB;

export interface FileLimits {
  readonly bytes: number;
  readonly keys: number;
  /** For the full names of all keys, and for what the aliases of YAML stand for. */
  readonly expandedBytes: number;
}

export function fileLimits(format: string): FileLimits {
  const heapMib = Math.floor(readMemoryLimits().heapBytes / MIB);
  const bytes = (perMib: number) => Math.min(MAX_FILE_BYTES, heapMib * perMib);
  return {
    bytes: bytes(format === 'yaml' ? 1024 : 4096),
    keys: heapMib * 125,
    expandedBytes: bytes(32_768),
  };
}

export const SPLIT_IT =
  'which is the limit for the heap of this process: split the file, or raise --max-old-space-size';

export function sizeText(bytes: number): string {
  return bytes < MIB ? `${bytes / 1024} KiB` : `${Math.floor((10 * bytes) / MIB) / 10} MiB`;
}

export function checkKeyCount(count: number, { keys }: FileLimits): void {
  if (count <= keys) return;
  throw new LineError(undefined, `the file has more than ${keys} keys, ${SPLIT_IT}`);
}
