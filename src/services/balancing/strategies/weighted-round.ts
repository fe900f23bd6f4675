// Smooth weighted round robin. In each round, a node has as many evenly spaced turns as its weight.
// A heap yields the earliest turn.

/** The fractional part of the golden ratio, which keeps the first turns of all nodes apart. */
const APART = 0.618_033_988_749_894_9;

export interface WeightedRound {
  /** The time between two turns, for each index in the list. */
  readonly gaps: Float64Array;
  /** A min-heap of the next turns, and the index that each one belongs to. */
  readonly turns: Float64Array;
  readonly indexes: Uint32Array;
}

/** `phase` is from 0 to 1. Clients with different phases start with different nodes. */
export function createWeightedRound(weights: readonly number[], phase: number): WeightedRound {
  const gaps = Float64Array.from(weights, (weight) => 1 / weight);
  const turns = gaps.map((gap, index) => gap * (((index + 1) * APART + phase) % 1));
  const order = [...turns.keys()].sort((a, b) => (turns[a] ?? 0) - (turns[b] ?? 0) || a - b);
  return { gaps, turns: turns.sort(), indexes: Uint32Array.from(order) };
}

/** Returns the index whose turn it is. The round must not be empty. */
export function nextInRound({ gaps, indexes, turns }: WeightedRound): number {
  const index = indexes[0] ?? 0;
  const turn = (turns[0] ?? 0) + (gaps[index] ?? 0);
  const count = turns.length;
  let at = 0;
  for (;;) {
    let child = 2 * at + 1;
    if (child >= count) break;
    if (child + 1 < count && (turns[child + 1] ?? 0) < (turns[child] ?? 0)) child++;
    if ((turns[child] ?? 0) >= turn) break;
    turns[at] = turns[child] ?? 0;
    indexes[at] = indexes[child] ?? 0;
    at = child;
  }
  turns[at] = turn;
  indexes[at] = index;
  return index;
}
