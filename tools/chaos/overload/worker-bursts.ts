// The bursts that the greedy caller sends through this library.
import { connect } from 'coxswain/client';
import { type Cluster, openCluster } from 'coxswain/cluster';
import { type Outcomes, outcomesOf, type WorkerBurst } from './bursts.ts';
import type { machines } from './shop.ts';

export interface GreedyWorker {
  readonly cluster: Cluster<typeof machines>;
  readonly access: { readonly urls: string[]; readonly token: string; readonly ca: string };
  /** The secrets of the devices, by their numbers. */
  readonly secrets: readonly string[];
}

const SILENT = { debug() {}, info() {}, warn() {}, error() {} };
/** How long the caller holds what it has opened. */
const HOLD_MS = 5000;

async function firstOf(results: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of results) return;
}

export function sendBurst(burst: WorkerBurst, worker: GreedyWorker): Promise<Outcomes> {
  const { cluster } = worker;
  const { shop } = cluster.machines;
  const keys = cluster.keys('large');
  switch (burst) {
    case 'worker-queries':
      return outcomesOf(200, () => shop.list(0));
    case 'worker-sums':
      return outcomesOf(1000, () => shop.sum());
    case 'worker-commands':
      return outcomesOf(200, () => shop.audit());
    case 'worker-results':
      return outcomesOf(600, () => shop.report());
    case 'worker-inputs':
      return outcomesOf(20, (at) =>
        shop.count(Array.from({ length: at === 0 ? 7_000_000 : 250_000 }, () => [])),
      );
    case 'worker-writes':
      return outcomesOf(20_000, (at) => keys.set(`key-${at % 100}`, 'x'.repeat(1000)));
    case 'live-queries':
      return outcomesOf(300, (at) => firstOf(shop.list.watch(at, { timeoutMs: 2 * HOLD_MS })));
    case 'scans':
      return outcomesOf(200, () => firstOf(cluster.scan('shop', 'archive')));
    case 'watches':
      return holdWatches(worker);
    case 'leases':
      return grantLeases(cluster);
    case 'sessions':
      return openSessions(worker);
    case 'devices':
      return startDevices(worker);
  }
}

/** More than `maxWatchers`, from several clients, since each has a limit of its own. */
async function holdWatches({ access }: GreedyWorker): Promise<Outcomes> {
  return outcomesOf(8, async (client) => {
    await using own = await openCluster({ ...access, urls: access.urls[0] ?? '', logger: SILENT });
    const signal = AbortSignal.timeout(HOLD_MS);
    const keys = own.keys('large');
    await outcomesOf(9000, (at) => firstOf(keys.watch({ key: `${client}/${at}` }, { signal })));
  });
}

/** More than `maxLeases`. They expire together. */
async function grantLeases(cluster: GreedyWorker['cluster']): Promise<Outcomes> {
  const keys = cluster.keys('large');
  const sum: Outcomes = {};
  for (let round = 0; round < 11; round++) {
    const outcomes = await outcomesOf(10_000, () => keys.grant(30_000));
    for (const [name, count] of Object.entries(outcomes)) sum[name] = (sum[name] ?? 0) + count;
  }
  return sum;
}

/** Each client opens a session with its first write. The drill's members have a low limit. */
function openSessions({ access }: GreedyWorker): Promise<Outcomes> {
  return outcomesOf(300, async () => {
    const client = await connect(access);
    const writes = [{ namespace: 'large', key: 'session', content: new Uint8Array(1) }];
    await client.propose({ type: 'write', writes }).finally(() => client.close());
  });
}

/** All devices of a fleet come online at once, and copy their prices. */
function startDevices({ access: { ca, urls }, secrets }: GreedyWorker): Promise<Outcomes> {
  return outcomesOf(secrets.length, async (at) => {
    await using device = await openCluster({
      data: ':memory:',
      site: `till-${at}`,
      peers: `office=${urls.join()}`,
      peerSecret: secrets[at] ?? '',
      replicate: ['prices', 'orders'],
      ca,
      logger: SILENT,
    });
    await device.keys('orders').set(`till-${at}`, 'one tea');
    await device.sync?.waitFor('office', undefined, { timeoutMs: 60_000 });
  });
}
