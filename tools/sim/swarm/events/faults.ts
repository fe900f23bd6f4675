// The faults of processes, networks, disks, clocks and the backup store. `damage.ts` has the faults
// that lose data.
import { ignoreFailedCall } from '../application/workload.ts';
import { type Fault, LOW_SPACE } from '../plans/plan.ts';
import { AMPLE_BYTES } from '../world/host-disk.ts';
import { MIN_FREE_BYTES } from '../world/member-options.ts';
import type { World } from '../world/world.ts';
import { down, during, type Handlers, type Strike } from './strike.ts';

const LOSS = 0.15;
const RENAME_WAIT_MS = 20_000;
/** Setting a store aside takes up to this many renames. */
const MOST_RENAMES = 6;
const LOAD_BYTES = 192 * 1024;
const LOAD_PAUSE_MS = 200;
/** `LOAD_BYTES` then take longer than any election timeout. */
const NARROW_BYTES_PER_SEC = 64 * 1024;
/** A value of this size after each pause is over twice what a narrow link carries. */
const OVERLOAD_BYTES = 32 * 1024;
const ARRIVALS_MS = 200;

export const FAULT_HANDLERS = {
  crash: async (strike) => {
    const { event, host, random } = strike;
    if (event.variant === 'power-cut-at-rename') return cutPowerAtRename(strike);
    await down(strike, () => (event.variant === 'kill' ? host.kill() : host.cutPower(random)));
  },
  restart: (strike) => down(strike, () => strike.host.stop()),
  freeze: (strike) =>
    during(strike, () => strike.host.process?.block('freeze', strike.event.forMs)),
  'stuck-machine': (strike) => during(strike),
  isolate: (strike) => {
    const { host, world } = strike;
    const others = world.possibleMemberIds;
    return cutLinks(
      strike,
      others.flatMap((id): Link[] => [
        [host.id, id],
        [id, host.id],
      ]),
    );
  },
  'cut-link': async (strike) => {
    const { host, random, world } = strike;
    const [other] = random.shuffle(world.members.filter((each) => each !== host));
    if (other === undefined) return;
    await Promise.all([
      cutLinks(strike, [[host.id, other.id]]),
      during({ ...strike, host: other }),
    ]);
  },
  'lossy-network': async (strike) => {
    const { everyone, network } = strike.world;
    Object.assign(network, { drop: LOSS, duplicate: LOSS });
    await Promise.all(everyone.map((host) => during({ ...strike, host })));
    if (strike.host.faults.includes('lossy-network')) return;
    Object.assign(network, { drop: 0, duplicate: 0 });
  },
  'narrow-links': async (strike) => {
    const { everyone, network } = strike.world;
    network.bytesPerSec = NARROW_BYTES_PER_SEC;
    void writeSlowValue(strike);
    await Promise.all(everyone.map((host) => during({ ...strike, host })));
    if (!strike.host.faults.includes('narrow-links'))
      network.bytesPerSec = Number.POSITIVE_INFINITY;
  },
  'congested-links': async (strike) => {
    const restore = narrowLinksOf(strike);
    await during(strike, () => void overloadLinks(strike));
    restore();
  },
  'false-arrivals': (strike) => during(strike, () => void reportFalseArrivals(strike)),
  'slow-disk': slowDownSyncs,
  'very-slow-disk': slowDownSyncs,
  'hung-disk': (strike) => {
    const end = strike.world.wait(strike.event.forMs);
    return delaySyncs(strike, () => end);
  },
  'low-disk': (strike) => limitSpace(strike, 0.8 * MIN_FREE_BYTES),
  'full-disk': (strike) => limitSpace(strike, strike.random.pick([0, 100_000])),
  'filling-disk': async (strike) => {
    const limited = limitSpace(strike, MIN_FREE_BYTES + LOAD_BYTES);
    if (strike.isFirst) void writeLargeValues(strike.world, strike.event.forMs);
    await limited;
  },
  'clock-step': async (strike) => {
    const { event, host, isFirst, random, world } = strike;
    // If all clocks were set, nobody may ever set them back.
    if (event.target === 'all' && random.chance(0.5)) {
      if (isFirst) world.lastingOffsetMs += event.variant;
      return;
    }
    host.clockErrorMs += event.variant;
    await during(strike);
    host.clockErrorMs -= event.variant;
  },
  'boot-clock': async (strike) => {
    const { event, host, random } = strike;
    // Twice the largest step would lead to a time before 1970.
    if (host.faults.includes('boot-clock')) return;
    host.cutPower(random);
    host.clockErrorMs += event.variant;
    await during(strike, () => host.start());
    host.clockErrorMs -= event.variant;
  },
  'store-down': impairStore,
  'store-hangs': impairStore,
  'store-emptied': async ({ world }) => world.store.files.clear(),
} satisfies Partial<Handlers>;

type Link = readonly [from: string, to: string];

async function cutLinks(strike: Strike<Fault>, links: readonly Link[]): Promise<void> {
  const { cutLinks: cut, network } = strike.world;
  const rewire = () => {
    network.heal();
    for (const [from, to] of cut) network.cutOneWay(from, to);
  };
  for (const link of links) cut.add(link);
  await during(strike, rewire);
  for (const link of links) cut.delete(link);
  rewire();
}

/** The calls of a disk take no time, so a crash at a random time would never fall between them. */
async function cutPowerAtRename(strike: Strike<'crash'>): Promise<void> {
  const { host, random, world } = strike;
  const { disk } = host;
  let renames = random.integer(1, MOST_RENAMES);
  let outage: Promise<void> | undefined;
  const cut = () => {
    outage ??= down(strike, () => host.cutPower(random));
  };
  disk.afterRename = () => --renames === 0 && cut();
  if (!(await world.until(() => outage !== undefined, RENAME_WAIT_MS))) cut();
  await outage;
}

function slowDownSyncs(strike: Strike<'slow-disk' | 'very-slow-disk'>): Promise<void> {
  return delaySyncs(strike, () => strike.world.wait(strike.event.variant));
}

async function delaySyncs(strike: Strike<Fault>, delay: () => Promise<void>): Promise<void> {
  const { delays } = strike.host.disk;
  await during(strike, () => delays.add(delay));
  delays.delete(delay);
}

async function limitSpace(strike: Strike<Fault>, freeBytes: number): Promise<void> {
  const { disk, faults } = strike.host;
  // The checks must know which of these faults has filled the disk.
  if (faults.some((fault) => LOW_SPACE.includes(fault))) return;
  disk.freeBytes = Math.floor(freeBytes);
  await during(strike);
  disk.freeBytes = AMPLE_BYTES;
}

/** Tries to write twice as much as a filling disk has room for. */
async function writeLargeValues(world: World, forMs: number): Promise<void> {
  const value = 'x'.repeat(LOAD_BYTES);
  const count = Math.min((2 * MIN_FREE_BYTES) / LOAD_BYTES, forMs / LOAD_PAUSE_MS);
  for (let written = 0; written < count; written++) {
    const keys = world.leader?.process?.cluster?.keys('files');
    keys?.set(String(written), value, { timeoutMs: LOAD_PAUSE_MS }).catch(ignoreFailedCall);
    await world.wait(LOAD_PAUSE_MS);
  }
}

async function writeSlowValue({ event, random, world }: Strike<Fault>): Promise<void> {
  await world.wait(event.forMs / 2);
  const keys = random.pick(world.members).process?.cluster?.keys('files');
  keys?.set(`slow-${event.seed}`, 'x'.repeat(LOAD_BYTES)).catch(ignoreFailedCall);
}

/** The network has one speed for all links, so that speed is set for each frame. */
function narrowLinksOf({ host, world: { network } }: Strike<Fault>): () => void {
  const carry = network.carry.bind(network);
  let isOver = false;
  network.carry = (from, to, parts) => {
    const usual = network.bytesPerSec;
    if (!isOver && [from, to].includes(host.id)) network.bytesPerSec = NARROW_BYTES_PER_SEC;
    const isSent = carry(from, to, parts);
    network.bytesPerSec = usual;
    return isSent;
  };
  return () => {
    isOver = true;
  };
}

async function overloadLinks({ host, world }: Strike<Fault>): Promise<void> {
  const value = 'x'.repeat(OVERLOAD_BYTES);
  while (host.faults.includes('congested-links')) {
    const keys = world.leader?.process?.cluster?.keys('files');
    keys?.set('overload', value).catch(ignoreFailedCall);
    await world.wait(LOAD_PAUSE_MS);
  }
}

async function reportFalseArrivals({ host, world }: Strike<Fault>): Promise<void> {
  while (host.faults.includes('false-arrivals')) {
    for (const { id } of world.members) host.process?.loop.arriving?.(id);
    await world.wait(ARRIVALS_MS);
  }
}

async function impairStore({ event, world }: Strike<Fault>): Promise<void> {
  const { faults } = world.store;
  faults.push(event.kind);
  await world.wait(event.forMs);
  faults.splice(faults.indexOf(event.kind), 1);
  world.note(`${event.kind} ends`);
}
