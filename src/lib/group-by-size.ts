// Divides items into blocks of about the same size.

/** A block ends with the item that takes it to `blockBytes`. No items give one empty block. */
export function* groupBySize<T>(
  items: Iterable<T>,
  sizeOf: (item: T) => number,
  blockBytes: number,
): Generator<readonly T[], void> {
  let block: T[] = [];
  let bytes = 0;
  for (const item of items) {
    if (bytes >= blockBytes) {
      yield block;
      [block, bytes] = [[], 0];
    }
    block.push(item);
    bytes += sizeOf(item);
  }
  yield block;
}
