// Nodes that an operator takes out, and nodes whose process closes.
import { createTestCluster, ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { listNodes, setNodeState } from '../../src/services/internal.ts';
import { recordingLogger } from '../support/open-cluster/members.ts';

const NODE = { service: 'stock', id: 'one', address: 'http://one' };

async function start() {
  const clock = new ManualClock();
  const world = await createTestCluster({ workers: 2, clock, logger: recordingLogger().logger });
  onTestFinished(() => world.close());
  const [server, operator] = world.workers;
  const registration = await clock.run(server.services.register(NODE));
  const view = operator.services.view('stock');
  await clock.run(view.ready());
  const keys = operator.keys('services');
  const edit = async (changes) => {
    const { content } = await clock.run(keys.get('stock/one'));
    await clock.run(keys.set('stock/one', { ...content, ...changes }));
    await clock.advance(100);
  };
  const list = () => clock.run(listNodes(operator.proposer, undefined));
  const set = (state) => clock.run(setNodeState(operator.proposer, 'stock/one', state));
  return { clock, edit, keys, list, operator, registration, server, set, view, world };
}

test('a registration adopts an edited state and weight, and attaches its lease again', async () => {
  const { clock, edit, keys, list, registration, world } = await start();
  const first = registration.node;
  await edit({ state: 'draining', weight: 5, address: 'http://wrong' });
  await clock.run(registration.update({ zone: 'eu' }));
  expect(await list()).toEqual([{ ...first, state: 'draining', weight: 5, zone: 'eu' }]);
  await edit({ state: 'up' });
  await edit({ state: 'no state' });
  expect(registration.node).toEqual({ ...first, weight: 5, zone: 'eu' });
  await clock.advance(30_000);
  expect((await clock.run(keys.get('stock/one'))).version, 'one answer to each edit').toBe(8);
  await world.crash('w1');
  await clock.advance(17_000);
  expect(await list()).toEqual([]);
});

test('a node that is drained after its death still leaves the registry', async () => {
  const { clock, list, registration, set, world } = await start();
  await world.crash('w1');
  await set('draining');
  expect(await list()).toEqual([{ ...registration.node, state: 'draining' }]);
  await clock.advance(17_000);
  await expect(set('up')).rejects.toThrow('no node is registered as stock/one');
});

test('the last of several quick commands holds, and the node keeps its lease', async () => {
  const { clock, list, registration, set } = await start();
  const losses = [];
  registration.on('lost', (error) => losses.push(error));
  for (const state of ['draining', 'up', 'draining', 'up', 'draining']) await set(state);
  await clock.advance(5000);
  expect(await list()).toMatchObject([{ state: 'draining' }]);
  expect(losses).toEqual([]);
});

test('clients see a closing node as draining before its server stops, and for good', async () => {
  const { clock, edit, list, registration, server, view } = await start();
  let stopped: { state: string; end: () => void } | undefined;
  const closed = server.close(
    () => new Promise((end) => (stopped = { state: view.nodes[0].state, end })),
  );
  await clock.until(() => stopped !== undefined, 600);
  expect(stopped.state).toBe('draining');
  await edit({ state: 'up' });
  await clock.run(registration.update({ state: 'up' }));
  expect(await list()).toMatchObject([{ state: 'draining' }]);
  stopped.end();
  await clock.run(closed);
  expect(await list()).toEqual([]);
});

test.each(['an outage', 'a replacement'])(
  'a server is stopped within 1.5 s after %s',
  async (fault) => {
    const { clock, operator, server, world } = await start();
    if (fault === 'an outage') for (const id of 'ab') await world.crash(id);
    else await clock.run(operator.services.register(NODE));
    let isStopped = false;
    const closed = server.close(() => (isStopped = true));
    await clock.advance(1500);
    expect(isStopped).toBe(true);
    await clock.run(closed);
  },
);

test('a server is stopped although the clock never moves', async () => {
  const { server } = await start();
  const stopped = new Promise((resolve) => void server.close(() => resolve('stopped')));
  expect(await stopped).toBe('stopped');
});
