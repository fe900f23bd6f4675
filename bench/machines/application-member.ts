// A member from `openCluster` with default options, whose machine has an outbox and indexes:
// application-member.ts FOLDER ADDRESS ALL ADDRESSES
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { defineMachine, LargeMap, type OutboxMessage } from 'coxswain';
import type { ProcessLoad, ProcessResult } from '../processes/messages.ts';
import { measureLoad, serveMeasurements } from '../processes/serve-loads.ts';
import { type MessageLoad, type MessageQueue, measureMessages, NOTHING } from './message-loads.ts';
import { openMachines } from './open-machines.ts';

export interface MapLoad extends ProcessLoad {
  readonly step: 'fill' | 'index' | 'set' | 'key' | 'email' | 'scan' | 'watch' | 'report';
  readonly map: 'small' | 'large' | 'plain' | 'indexed';
  /** The number of entries in that map. */
  readonly count: number;
}

type Booking = { email: string; seat: number; cents: number };
type Place = readonly [map: MapLoad['map'], n: number];

const FILLED_AT_ONCE = 1000;
const keyOf = (n: number) => `b${String(n).padStart(7, '0')}`;
const emailOf = (n: number) => `user${Math.imul(n, 0x9e3779b1) >>> 0}@example.com`;
const bookingOf = (n: number): Booking => ({ email: emailOf(n), seat: n, cents: 4500 });

const Shop = defineMachine({
  state: () => ({
    small: new LargeMap<Booking>([], { sorted: true }),
    large: new LargeMap<Booking>([], { sorted: true }),
    plain: new LargeMap<Booking>(),
    indexed: new LargeMap<Booking>([], { indexes: { email: 'email', seat: 'seat' } }),
  }),
  commands: {
    send: (_, n: number, { enqueue }) => void enqueue('mail', { n }),
    sendMany(_, count: number, { enqueue }) {
      for (let n = 0; n < count; n++) enqueue('mail', { n });
    },
    fill(maps, [map, from, to]: readonly [...Place, to: number]) {
      for (let n = from; n < to; n++) maps[map].set(keyOf(n), bookingOf(n));
    },
    /** It changes both indexed fields. */
    set: (maps, [map, n]: Place, { index }) => void maps[map].set(keyOf(n), bookingOf(n + index)),
    index: (maps, map: Place[0]) => void maps[map].addIndex('email', 'email'),
  },
  outbox: { mail: {} as OutboxMessage<{ n: number }> },
  queries: {
    key: (maps, [map, n]: Place) => [...maps[map].range({ after: keyOf(n), limit: 50 })],
    email: (maps, [map, n]: Place) => [
      ...maps[map].range({ index: 'email', gt: emailOf(n), limit: 50 }),
    ],
  },
});

const { cluster, settle } = await openMachines({ shop: Shop });
const { shop } = cluster.machines;
const delays = monitorEventLoopDelay({ resolution: 5 });
let watchedTerm = 0;

const queue: MessageQueue = {
  add: (n) => shop.send(n),
  addMany: (count) => shop.sendMany(count),
  consume: (handler, concurrency) =>
    cluster.consume('shop', 'mail', ({ n }) => void handler(n), { concurrency }).stop,
};

const placeIn = ({ count, map }: MapLoad): Place => [map, Math.floor(Math.random() * count)];
const set = (load: MapLoad) => measureLoad(() => shop.set(placeIn(load)), load);
const termNow = () => cluster.node?.status().term ?? 0;

/** The rate of commands while scans follow each other. `p99Ms` is the time of one scan. */
async function scan(load: MapLoad): Promise<ProcessResult> {
  let [isLoaded, entries] = [true, 0];
  const startMs = performance.now();
  const loading = set(load).finally(() => {
    isLoaded = false;
  });
  while (isLoaded) {
    for await (const _ of cluster.scan('shop', load.map)) if (++entries && !isLoaded) break;
  }
  return { ...(await loading), p99Ms: ((performance.now() - startMs) * load.count) / entries };
}

const steps: Record<MapLoad['step'], (load: MapLoad) => Promise<ProcessResult>> = {
  async fill({ count, map }) {
    for (let from = 0; from < count; from += FILLED_AT_ONCE) {
      await shop.fill([map, from, Math.min(count, from + FILLED_AT_ONCE)]);
    }
    return NOTHING;
  },
  index: ({ map }) => shop.index(map, { timeoutMs: 120_000 }).then(() => NOTHING),
  set,
  key: (load) => measureLoad(() => shop.key(placeIn(load)), load),
  email: (load) => measureLoad(() => shop.email(placeIn(load)), load),
  scan,
  async watch() {
    await shop.key(['small', 0], { timeoutMs: 120_000 });
    watchedTerm = termNow();
    delays.reset();
    delays.enable();
    return NOTHING;
  },
  /** The longest block since `watch`, and as `answered` the number of elections. */
  async report() {
    await shop.key(['small', 0], { timeoutMs: 120_000 });
    delays.disable();
    return { ...NOTHING, maxMs: delays.max / 1e6, answered: termNow() - watchedTerm };
  },
};

await serveMeasurements(settle(), (load: MapLoad | MessageLoad) =>
  'map' in load ? steps[load.step](load) : measureMessages(queue, load),
);
