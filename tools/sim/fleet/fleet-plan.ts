// Draws what a run with a fleet of devices looks like. Each run has one kind of data, so that a
// violation names the guarantee that was broken.
import type { World } from '../sites/world.ts';

const WORKLOADS = ['fields', 'whole values', 'lists', 'expiry', 'wrong clock', 'unmarked'] as const;

export interface FleetPlan {
  /** `wrong clock` and `unmarked` edit fields too. The second begins with another resolver. */
  readonly workload: (typeof WORKLOADS)[number];
  readonly names: readonly string[];
  readonly links: readonly (readonly [string, string])[];
  readonly batchSize: number;
  readonly steps: number;
  /** The most writes of one key in a row. */
  readonly burst: number;
  readonly hasEpochs: boolean;
}

export function drawFleet(world: World, seed: number): FleetPlan {
  const workload = WORKLOADS[seed % WORKLOADS.length] as FleetPlan['workload'];
  const sizes = { fields: [3, 9, 12], unmarked: [2, 2, 3] }[workload as string] ?? [2, 3, 3, 4, 9];
  const names = Array.from({ length: world.pick(sizes) }, () => drawUuid(world));
  const isMesh = names.length <= 4 && world.random() < 0.7;
  const isStar = world.random() < 0.6;
  const links = names.flatMap((name, at) => {
    const earlier = names.slice(0, at);
    const peers = isMesh || at === 0 ? earlier : [isStar ? names[0] : world.pick(earlier)];
    return peers.map((peer) => [name, peer as string] as const);
  });
  return {
    workload,
    names,
    links,
    batchSize: world.pick([3, 10, 1000]),
    steps: 30 + world.below(50),
    burst: world.pick([1, 1, 3, 20]),
    hasEpochs: world.random() < 0.4,
  };
}

function drawUuid(world: World): string {
  return 'xxxxxxxx-xxxx-4xxx-9xxx-xxxxxxxxxxxx'.replace(/x/g, () => world.below(16).toString(16));
}
