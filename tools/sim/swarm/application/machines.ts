// The machines of a process, and typed access to them.
import type { Cluster, OwnMachines } from '../../../../src/cluster/index.ts';
import { Random } from '../../../../src/testkit/simulator/plan/random.ts';
import type { State } from '../history.ts';
import type { HostProcess } from '../world/host-process.ts';
import { defineBilling } from './billing.ts';
import { Guest, type GuestCalls } from './guest.ts';
import { defineShop, defineVersions, type ShopCalls, type ShopContents } from './shop.ts';

interface Machines {
  readonly shop?: ShopCalls;
  readonly guest?: GuestCalls;
  readonly tally?: { add(): Promise<number> };
  readonly counter?: { propose(command: 1): Promise<{ readonly result: number }> };
}

const STEP_MS = 20;
const MIGRATIONS_MS = [500, 4000, 15_000, 25_000];
const NO_SHOP: ShopContents = { version: 0, count: 0, orders: [], indexed: undefined };
/** A second machine, whose versions start beside those of the shop. */
const TALLY = {
  state: () => ({ count: 0 }),
  commands: { add: (tally: { count: number }) => ++tally.count },
};

export function machinesOf(process: HostProcess): OwnMachines {
  const { build, loop, world } = process;
  const migrationMs = new Random(world.plan.seed, 'migration').pick(MIGRATIONS_MS);
  const parts = {
    build,
    hasIndex: world.has('index'),
    hasReleases: world.plan.events.some(
      ({ kind }) => kind === 'release' || kind === 'held-release',
    ),
    trueMs: () => loop.now(),
    onStep: () => world.has('slow-steps') && process.block('steps', STEP_MS),
    onMigration: () => world.has('slow-migration') && process.block('migration', migrationMs),
  };
  return {
    ...(world.has('machine') && { shop: defineShop(parts) }),
    ...(world.has('second-machine') && { tally: defineVersions(TALLY, build, () => undefined) }),
    ...(world.has('billing') && { billing: defineBilling(process) }),
    ...(build.guest && { guest: build.guest === 'defined' ? Guest : null }),
    ...(world.has('hand-written') && { counter: () => counterOf(process) }),
  };
}

/** The features of the plan decide which machines exist. */
export function callsOf(cluster: Cluster<OwnMachines>): Machines {
  return { ...cluster.machines } as Machines;
}

export async function readState(cluster: Cluster<OwnMachines>): Promise<State> {
  const keys: string[] = [];
  const rewritten: string[] = [];
  for await (const { key, version } of cluster.keys('work').list()) {
    keys.push(key);
    if (version > 1) rewritten.push(key);
  }
  return { keys, rewritten, shop: (await callsOf(cluster).shop?.contents()) ?? NO_SHOP };
}

/** A hand-written machine, whose asynchronous `apply` can be stuck. */
function counterOf(process: HostProcess) {
  let count = 0;
  return {
    async apply(_: 1) {
      while (process.host.faults.includes('stuck-machine')) await process.wait(250);
      return ++count;
    },
    snapshot: () => [Buffer.from(String(count))],
    async restore(chunks: AsyncIterable<Uint8Array>) {
      let text = '';
      for await (const chunk of chunks) text += Buffer.from(chunk).toString();
      count = Number(text);
    },
  };
}
