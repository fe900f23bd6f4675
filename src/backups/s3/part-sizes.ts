// The sizes of the parts of an upload, whose length is not known in advance.
//
// S3 takes up to 10,000 parts of 5 MiB to 5 GiB. Cloudflare R2 also demands that all but the last
// have the same size. So the parts stay equal for long, and then grow to hold 5 TiB in all.

export const PART_BYTES: number = 5 * 1024 * 1024;
const EQUAL_PARTS = 4096;
/** After the equal parts, the size doubles each time this many have been sent. */
const PARTS_PER_SIZE = 512;
const MAX_DOUBLINGS = 9;

/** The size of the part that follows `count` others. */
export function partBytes(count: number): number {
  if (count < EQUAL_PARTS) return PART_BYTES;
  const doublings = 1 + Math.floor((count - EQUAL_PARTS) / PARTS_PER_SIZE);
  return PART_BYTES * 2 ** Math.min(doublings, MAX_DOUBLINGS);
}
