// Samples that handle a fault, run as the guides print them, with that fault, on three members.
import { CoxswainError } from 'coxswain';
import { FailureRecovery, HealthChecker } from 'coxswain/services';
import { createTestCluster, ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { compactHistory } from '../../src/kv/index.ts';
import { blockWith } from '../../tools/hosts/guides.ts';
import { recordingLogger } from '../support/open-cluster/members.ts';
import { SyncWorld } from '../support/sync/sync-world.ts';

const AsyncFunction = (async () => {}).constructor;

async function start(workers = 0) {
  const clock = new ManualClock();
  const world = await createTestCluster({ workers, clock, logger: recordingLogger().logger });
  onTestFinished(() => world.close());
  const errors: string[] = [];
  const globals = {
    console: { error: ({ message }) => void errors.push(message) },
    setTimeout: (ms) => new Promise((resolve) => clock.after(ms, resolve)),
  };
  /** Runs the code with the names that its guide takes for granted. */
  const run = (code: string, names: object) => {
    const all = { ...globals, ...names };
    const body = code.replace(/^import .*/gm, '');
    return AsyncFunction(...Object.keys(all), body)(...Object.values(all));
  };
  return { clock, errors, run, world };
}

function startNotifier(run, cluster, send) {
  const [, code] = blockWith('config-centre', 'notifier')
    .replace(': { signal: AbortSignal }', '')
    .replace(/.*only to end this sample/, '')
    .split(/^(?=async function notify)/m);
  const [shop, cursors] = [cluster.keys('prod.shop'), cluster.keys('notifier')];
  return run(code, { cluster, CoxswainError, cursors, send, shop });
}

test('a notifier whose revision has left the history reports what has changed since', async () => {
  const { clock, errors, run, world } = await start(1);
  const [[member], [worker]] = [world.members, world.workers];
  const shop = member.keys('prod.shop', { by: 'ci' });
  const { revision } = await clock.run(shop.set('reported', 1));
  await clock.run(member.keys('notifier').set('prod.shop', revision));
  await clock.run(shop.set('missed', 1));
  await clock.run(compactHistory(member.node));
  const sent: string[] = [];
  const running = startNotifier(run, worker, async (text) => void sent.push(text));
  await clock.advance(1000);
  await clock.run(shop.set('later', 1));
  await clock.until(() => sent.length === 2, 20_000);
  await clock.run(Promise.all([running, worker.close()]));
  expect([sent, errors]).toEqual([['ci changed missed', 'ci changed later (no reason)'], []]);
});

test('the notifiers outlast an outage of the webhook, and end without an error', async () => {
  const { clock, errors, run, world } = await start(2);
  const sent: string[] = [];
  const send = async (text) => {
    if (errors.length < 3) throw new Error('the webhook is down');
    sent.push(text);
  };
  const runs = world.workers.map((cluster) => startNotifier(run, cluster, send));
  await clock.run(world.members[0].keys('prod.shop', { by: 'ci' }).set('timeoutMs', 30));
  await clock.until(() => sent.length > 0, 20_000);
  await clock.run(Promise.all([...runs, ...world.workers.map((worker) => worker.close())]));
  expect(sent).toEqual(['ci changed timeoutMs (no reason)']);
  expect(errors).toEqual(Array(3).fill('the webhook is down'));
});

test('a node is restarted whether it fails its probes or leaves the view first', async () => {
  const { clock, errors, run, world } = await start(2);
  for (const [at, id] of ['dead', 'sick'].entries()) {
    const node = { service: 'stock', id, address: `http://${id}` };
    await clock.run(world.workers[at].services.register(node));
  }
  const stock = world.members[0].services.view('stock');
  await clock.run(stock.ready());
  // The lease of the dead node ends before its third probe.
  const judge = new HealthChecker({ probe: () => false, checkIntervalMs: 10_000, clock });
  const restarted: string[] = [];
  const recovery = new FailureRecovery({
    restart: async ({ id }) => void restarted.push(id),
    verify: async ({ id }) => restarted.includes(id),
    clock,
  });
  void run(blockWith('services', 'const recover ='), { judge, recovery, stock });
  await world.crash('w1');
  judge.start(stock);
  await clock.until(() => restarted.length === 2, 40_000);
  judge.stop();
  expect([restarted, errors]).toEqual([['dead', 'sick'], []]);
});

test('members that start while a database is down replicate later, and close quietly', async () => {
  const { clock, errors, run, world } = await start();
  let [isDown, runs] = [true, 0];
  const replicate = ({ signal }) => {
    runs++;
    return new Promise((resolve) => signal.addEventListener('abort', resolve));
  };
  const syncTables = async () => {
    if (isDown) throw new Error('the database is down');
    return { run: replicate };
  };
  for (const cluster of world.members) {
    const names = { cluster, syncTables, from: {}, to: {}, tables: [] };
    await run(blockWith('tables', 'whileLeader'), names);
  }
  await clock.advance(6000);
  isDown = false;
  await clock.until(() => runs === 1, 10_000);
  await clock.run((await clock.run(world.leader())).close());
  await clock.until(() => runs === 2, 10_000);
  expect(errors).toEqual(Array(6).fill('the database is down'));
});

test('after "sync now", the office has the order, and the till has the price', async () => {
  const world = new SyncWorld();
  onTestFinished(() => world.close());
  const office = await world.site('office', { peers: [{ site: 'till' }] });
  const peer = { site: 'office', addresses: ['office'], strategies: [] };
  const till = await world.site('till', { peers: [peer] });
  await till.keys().set('order', 1);
  await office.keys().set('price', 2);
  const syncNow = AsyncFunction('till', blockWith('devices', 'tasks.start'));
  await world.clock.run(syncNow({ sync: till.engine }));
  expect([office.get('order'), till.get('price')]).toEqual([1, 2]);
});
