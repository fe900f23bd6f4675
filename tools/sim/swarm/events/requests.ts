// The actions that are only calls to a running cluster.
import { purge } from '../../../../src/cluster/index.ts';
import { callsOf } from '../application/machines.ts';
import { ignoreFailedCall, Workload } from '../application/workload.ts';
import type { Handlers, Strike } from './strike.ts';

const BURST_ORDERS = 120;
const PURGE_MS = 100_000;

export const REQUEST_HANDLERS = {
  idle: async ({ event, world }) => {
    world.idleness++;
    await world.wait(event.forMs);
    world.idleness--;
  },
  'transfer-to': async ({ host, world }) => {
    const { id, node } = world.leader ?? {};
    const others = node?.status().voters.filter((each) => each !== id) ?? [];
    const to = others.includes(host.id) ? host.id : undefined;
    if (others.length > 0) node?.transferLeadership(to).catch(ignoreFailedCall);
  },
  burst: async ({ host: { process }, random }) => {
    if (process?.cluster === undefined) return;
    const workload = new Workload(process);
    const delayMs = random.pick([2000, 15_000]);
    for (let left = BURST_ORDERS; left > 0; left--) workload.order(delayMs).catch(ignoreFailedCall);
  },
  purge: (strike) => {
    const { host, world } = strike;
    const ended = world.wait(2 * PURGE_MS, host.process?.ended);
    return Promise.race([storeAndPurge(strike).catch(ignoreFailedCall), ended]);
  },
} satisfies Partial<Handlers>;

async function storeAndPurge({ host, random, world }: Strike<'purge'>): Promise<void> {
  const { process } = host;
  if (process?.cluster === undefined) return;
  const { cluster } = process;
  const { shop } = callsOf(cluster);
  const startMs = world.now;
  const key = `user-${random.integer(0, 1e6)}`;
  const secret = `secret-${random.integer(1e8, 1e9)}`;
  await cluster.keys('users').set(key, secret);
  await shop?.keep(secret);
  await process.wait(random.pick([10, 3000, 12_000]));
  await cluster.keys('users').delete(key);
  await shop?.erase(secret);
  const wait = { timeoutMs: PURGE_MS };
  const { backupsUntilMs } = await purge(cluster, {
    ...random.pick([{}, { keys: ['users'] }]),
    ...wait,
  }).catch((error) => {
    // Leave out a namespace that another purge has emptied.
    if (!String(error).includes('no keys and no history')) throw error;
    return purge(cluster, wait);
  });
  world.note(`${secret} is purged`);
  const files = world.members
    .filter(({ standing }) => standing !== 'leaving')
    .flatMap(({ disk, id }) =>
      [...disk.image()].flatMap(([path, bytes]) => (bytes.includes(secret) ? `${id}:${path}` : [])),
    );
  world.history.purges.push({
    startMs,
    endMs: world.now,
    secret,
    files,
    backupsUntilMs,
    overdueBackups: [],
  });
}
