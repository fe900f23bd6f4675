// Computes the checksum that a version stores for its content.
import { createHash } from 'node:crypto';
import type { Checksum } from '../../lib/checksum.ts';
import type { ChecksumAlgorithm } from '../../versions/index.ts';

const NO_CONTENT = new Uint8Array(0);

/** The checksum of a content, as lower-case hex digits. A deletion has the checksum of no bytes. */
export function contentChecksum(
  content: Uint8Array | undefined,
  algorithm: ChecksumAlgorithm,
  xxh64: Checksum,
): string {
  const bytes = content ?? NO_CONTENT;
  if (algorithm === 'sha256') return createHash('sha256').update(bytes).digest('hex');
  return xxh64(bytes, 0n).toString(16).padStart(16, '0');
}
