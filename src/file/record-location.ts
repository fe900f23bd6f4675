// Where a record is: in which segment, and behind how many bytes.

export interface RecordLocation {
  /** The number of the segment. */
  readonly segment: number;
  readonly at: number;
}

/** Of records that follow each other, one is remembered for each stretch of this length. */
const STRETCH_BYTES = 64 * 1024;

/** True if a reader that begins at `before`, a remembered place, soon gets to the other one. */
export function isNear(
  before: RecordLocation | undefined,
  { at, segment }: RecordLocation,
): boolean {
  return before?.segment === segment && at - before.at < STRETCH_BYTES;
}
