// Consistent hashing: each node has points (virtual nodes) on a ring, and a key belongs to the node
// of the next point. When a node leaves, only its own keys move. The points depend only on the
// node's id, so a restart or a new address moves nothing.

import { type BalancerTarget, isAvailable } from '../target.ts';
import { hashText, scramble } from './hash-text.ts';

const POSITION_SHIFT = 3;
/** Weights go up to 1000. */
const WEIGHT_BITS = 10;
const WEIGHT_MASK = 2 ** WEIGHT_BITS - 1;
/** Positions are sorted by digits of this many bits. */
const DIGIT_BITS = 10;
/** Above this many points, every node gets half as many. */
const MANY_POINTS = 2 ** 20;

export interface HashRing {
  readonly targets: readonly BalancerTarget[];
  /** The weights of the targets when the ring was made. */
  readonly sizes: readonly number[];
  /** The positions of the points, in ascending order. */
  readonly positions: Uint32Array;
  /** Per point: its index in `targets`, and in the low bits the weight at which it activates. */
  readonly owners: Uint32Array;
}

/** `targets` must be sorted by id: of two points at the same position, the first one wins. */
export function createHashRing(targets: readonly BalancerTarget[]): HashRing {
  let halvings = 0;
  const total = targets.reduce((sum, { node }) => sum + node.weight, 0);
  while (total / 2 ** halvings > MANY_POINTS) halvings++;
  const counts = targets.map(({ node }) => Math.max(1, node.weight >> halvings));
  const points = createPoints(counts.reduce((sum, count) => sum + count, 0));
  let point = 0;
  for (const [at, { node }] of targets.entries()) {
    const count = counts[at] ?? 0;
    addPoints(points, point, { id: node.id, at, count, halvings });
    point += count;
  }
  return { targets, sizes: targets.map(({ node }) => node.weight), ...sortPoints(points) };
}

interface Owner {
  readonly id: string;
  readonly at: number;
  readonly count: number;
  readonly halvings: number;
}

function addPoints({ owners, positions }: Points, first: number, owner: Owner): void {
  const { at, count, halvings, id } = owner;
  const start = hashText(id, 1) | 0;
  const stride = hashText(id, 2) | 1;
  for (let turn = 0; turn < count; turn++) {
    positions[first + turn] = scramble((start + Math.imul(turn, stride)) | 0) >>> POSITION_SHIFT;
    owners[first + turn] = (at << WEIGHT_BITS) | (turn << halvings);
  }
}

type Points = Pick<HashRing, 'positions' | 'owners'>;

function createPoints(count: number): Points {
  const create = () => new Uint32Array(count);
  return { positions: create(), owners: create() };
}

/** A radix sort: it takes linear time, and is stable. */
function sortPoints(points: Points): Points {
  let from = points;
  let to = createPoints(points.positions.length);
  for (let shift = 0; shift < 32 - POSITION_SHIFT; shift += DIGIT_BITS) {
    sortByDigit(from, to, shift);
    [from, to] = [to, from];
  }
  return from;
}

function sortByDigit({ owners, positions }: Points, to: Points, shift: number): void {
  const mask = (1 << DIGIT_BITS) - 1;
  // The next output index for each digit. First, each digit is counted one slot further on.
  const next = new Int32Array(mask + 2);
  for (let at = 0; at < positions.length; at++) {
    const after = (((positions[at] ?? 0) >>> shift) & mask) + 1;
    next[after] = (next[after] ?? 0) + 1;
  }
  for (let digit = 1; digit <= mask; digit++) {
    next[digit] = (next[digit] ?? 0) + (next[digit - 1] ?? 0);
  }
  for (let at = 0; at < positions.length; at++) {
    const position = positions[at] ?? 0;
    const digit = (position >>> shift) & mask;
    const index = next[digit] ?? 0;
    next[digit] = index + 1;
    to.positions[index] = position;
    to.owners[index] = owners[at] ?? 0;
  }
}

/** Reuses the points for new targets, if they have the same ids and weights. */
export function reuseHashRing(ring: HashRing, targets: readonly BalancerTarget[]): HashRing {
  const before = ring.targets;
  const isSame = ({ node }: BalancerTarget, at: number) =>
    node.id === before[at]?.node.id && node.weight === ring.sizes[at];
  if (targets.length !== before.length || !targets.every(isSame)) return createHashRing(targets);
  return { ...ring, targets };
}

/**
 * Returns the first available target after the hash of a key. Unavailable nodes are skipped but
 * stay on the ring, so their keys return to them later.
 */
export function findOnRing(
  ring: HashRing,
  hash: number,
  rank: 1 | 2,
  most: number,
  exclude?: ReadonlySet<string>,
): BalancerTarget | undefined {
  const { owners, positions, targets } = ring;
  const count = positions.length;
  let at = firstFrom(positions, hash >>> POSITION_SHIFT);
  for (let step = 0; step < count; step++, at++) {
    if (at === count) at = 0;
    const owner = owners[at] ?? 0;
    const target = targets[owner >>> WEIGHT_BITS];
    // During its slow start, only some of a node's points are active.
    if (target === undefined || (owner & WEIGHT_MASK) >= target.weight) continue;
    if (isAvailable(target, rank, most, exclude)) return target;
  }
  return undefined;
}

function firstFrom(positions: Uint32Array, position: number): number {
  let low = 0;
  let high = positions.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((positions[middle] ?? 0) < position) low = middle + 1;
    else high = middle;
  }
  return low;
}
