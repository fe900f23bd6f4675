// Takes the cells of a difference apart. A cell with one key shows it. Taken out of its other
// cells, that key leaves more cells with only one. If all cells become empty, every key of the
// difference was found.
import type { Cells } from './cells.ts';
import type { ElementHash } from './element-hash.ts';

/** The count of each key: 1 if only this side has it, -1 if only the other one, 0 if both. */
export type Peeled = ReadonlyMap<bigint, number>;

/**
 * Empties `cells`. Undefined if there are too few for the difference, or if they are damaged: the
 * cells do not tell which.
 */
export function peel(cells: Cells, hash: ElementHash): Peeled | undefined {
  const { length } = cells;
  const { walk } = hash;
  const peeled = new Map<bigint, number>();
  // A look at a cell costs a division. The early cells change with nearly every key, so they wait
  // at the end of a queue that holds each cell only once.
  const waiting = Array.from({ length }, (_, at) => length - 1 - at);
  const isWaiting = new Uint8Array(length).fill(1);
  for (const at of waiting) {
    isWaiting[at] = 0;
    const count = cells.countAt(at);
    if (Math.abs(count) > 1) continue;
    const sum = cells.sumAt(at);
    const key = hash.keyIn(sum);
    if (key === undefined) continue;
    // In damaged cells, a key may be where it does not belong, and would be found there for ever.
    if (peeled.has(key) || peeled.size === length) return undefined;
    peeled.set(key, count);
    for (let place = walk.at; place < length; place = walk.next()) {
      cells.change(place, sum, 0 - count);
      if (isWaiting[place] === 0) waiting.push(place);
      isWaiting[place] = 1;
    }
  }
  return cells.isEmpty() ? peeled : undefined;
}
