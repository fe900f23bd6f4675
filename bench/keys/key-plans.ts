// The loads of the keys bench. Each plan runs on a new cluster, one step after another.
import type { Entrance } from './key-clusters.ts';
import type { KeysLoad, Operation, ValueBytes } from './workload.ts';

export interface KeyStep {
  readonly at: Entrance;
  readonly load: KeysLoad;
  /** `cold` is the first load of a new cluster. The results of `preparation` are not shown. */
  readonly phase: 'cold' | 'preparation' | 'warm';
  /** The ratio to etcd that is to be reached. */
  readonly target: number | undefined;
}

type Outline = readonly [
  phase: KeyStep['phase'],
  at: Entrance,
  operation: Operation,
  inFlight: number,
  seconds: number,
  target?: number,
];

/**
 * Transactions fill a store sooner, but the gets and conditional sets of etcd 3.4 were slower after
 * them. So plans that have those fill with single writes.
 */
const FILL: Outline = ['preparation', 'leader', 'fill', 256, 0];
const QUICK_FILL: Outline = ['preparation', 'leader', 'fill', 8, 0];
/** etcd's limit for a transaction. */
const QUICK_FILL_WRITES = 128;

/** A conditional set needs the revision of the last write, so writes at a follower come last. */
const EVERYTHING: readonly Outline[] = [
  ['cold', 'leader', 'set', 1, 4, 0.7],
  FILL,
  ['preparation', 'leader', 'set', 1, 4],
  ['warm', 'leader', 'set', 1, 3, 1.2],
  ['warm', 'leader', 'set', 64, 4, 3.5],
  ['warm', 'leader', 'set', 256, 15, 3.5],
  ['warm', 'leader', 'set', 1024, 4, 3.5],
  ['warm', 'leader', 'conditional set', 1, 1],
  ['warm', 'leader', 'conditional set', 64, 2],
  ['warm', 'leader', 'conditional set', 1024, 2],
  ...(['leader', 'follower'] as const).flatMap((at) =>
    [1, 64, 1024].map((inFlight): Outline => ['warm', at, 'get', inFlight, 1]),
  ),
  ...[1024, 64, 1].map((inFlight): Outline => ['warm', 'follower', 'set', inFlight, 2]),
];

function onlySets(seconds: number, target?: number): readonly Outline[] {
  const ratio = target === undefined ? ([] as const) : ([target] as const);
  return [
    QUICK_FILL,
    ['preparation', 'leader', 'set', 64, 2],
    ['warm', 'leader', 'set', 64, seconds, ...ratio],
    ['warm', 'leader', 'set', 1024, seconds, ...ratio],
  ];
}

/** The first number of keys gets every kind of load, and the others only sets. */
export function keyPlans(sizes: readonly number[], smoke: boolean): readonly KeyStep[][] {
  const [first = 0, ...others] = sizes;
  if (smoke) return [stepsOf(EVERYTHING, first, 100, smoke)];
  return [
    stepsOf(EVERYTHING, first, 100, smoke),
    stepsOf(onlySets(4), first, 2000, smoke),
    ...others.map((keys) => stepsOf(onlySets(6, 2.5), keys, 100, smoke)),
  ];
}

/** A short plan, because small differences between two builds take many rounds to measure. */
export function comparisonPlan(keys: number, smoke: boolean): readonly KeyStep[] {
  const outlines: readonly Outline[] = [
    ...onlySets(2),
    // A snapshot of the load before would otherwise count for a few thousand sets.
    ['preparation', 'leader', 'set', 1, 2],
    ['warm', 'leader', 'set', 1, 1],
    ['warm', 'leader', 'get', 64, 1],
    ['warm', 'follower', 'set', 64, 1],
  ];
  return stepsOf(outlines, keys, 100, smoke);
}

function stepsOf(
  outlines: readonly Outline[],
  keys: number,
  valueBytes: ValueBytes,
  smoke: boolean,
): KeyStep[] {
  return outlines
    .filter(([, , , clients]) => clients < keys)
    .map(([phase, at, operation, clients, seconds, target]): KeyStep => {
      const settleMs = phase === 'warm' && !smoke ? 300 : 0;
      const windowMs = smoke ? 10 : seconds * 1000;
      const fillWrites = outlines.includes(QUICK_FILL) ? QUICK_FILL_WRITES : 1;
      const load = { operation, keys, fillWrites, valueBytes, clients, settleMs, windowMs };
      return { at, load, phase, target };
    });
}
