// Nodes that an operator takes out, and nodes whose process closes.
import { createTestCluster, ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { setNodeState, setNodeWeight } from '../../src/services/internal.ts';
import { recordingLogger } from '../support/open-cluster/members.ts';
import { listNodes } from '../support/services/registry-world.ts';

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

test("an edit of a node's key is refused, and the node keeps its lease", async () => {
  const { clock, edit, list, registration, world } = await start();
  await expect(edit({ state: 'draining' })).rejects.toThrow('coxswain services drain');
  expect(await list()).toEqual([registration.node]);
  await world.crash('w1');
  await clock.advance(17_000);
  expect(await list()).toEqual([]);
});

test("an operator's drain and weight outlast the node's updates, and a restart", async () => {
  const { clock, keys, operator, registration, server, set, view } = await start();
  const weigh = (weight) => clock.run(setNodeWeight(operator.proposer, 'stock/one', weight));
  const expectSeen = async (expected) => {
    await clock.advance(100);
    expect(view.nodes).toMatchObject([expected]);
    const { content } = await clock.run(keys.get('stock/one'));
    expect(content, 'what a view of 0.8.0 reads').toMatchObject(expected);
  };
  await set('draining');
  await weigh(5);
  await clock.run(registration.update({ state: 'up', weight: 200 }));
  await expectSeen({ state: 'draining', weight: 5 });
  await clock.run(registration.deregister());
  const next = await clock.run(server.services.register({ ...NODE, weight: 300 }));
  expect(next.node).toMatchObject({ state: 'draining', weight: 5 });
  await expectSeen({ state: 'draining', weight: 5 });
  await set('up');
  await expectSeen({ state: 'up', weight: 5 });
  await weigh(undefined);
  await expectSeen({ state: 'up', weight: 300 });
  expect(await clock.run(keys.get('stock/.operator/one'))).toBeUndefined();
  await clock.run(keys.set('stock/.operator/one', { drained: true }));
  await expectSeen({ state: 'draining' });
  await clock.run(keys.delete('stock/.operator/one'));
  await expectSeen({ state: 'up' });
});

test.each(['starting', 'draining'])('a resumed node that is %s gets no calls', async (state) => {
  const { clock, registration, set, view } = await start();
  await set('draining');
  await clock.run(registration.update({ state }));
  expect(await set('up')).toMatchObject({ state });
  await clock.advance(100);
  expect(view.nodes).toMatchObject([{ state }]);
});

test('a node that is drained after its death still leaves the registry', async () => {
  const { clock, list, registration, set, world } = await start();
  await world.crash('w1');
  await set('draining');
  expect(await list()).toEqual([{ ...registration.node, state: 'draining' }]);
  await clock.advance(17_000);
  expect(await list()).toEqual([]);
  expect(await set('up')).toBeUndefined();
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
  const { clock, list, registration, server, set, view } = await start();
  let stopped: { state: string; end: () => void } | undefined;
  const closed = server.close(
    () => new Promise((end) => (stopped = { state: view.nodes[0].state, end })),
  );
  await clock.until(() => stopped !== undefined, 600);
  expect(stopped.state).toBe('draining');
  await expect(set('up')).rejects.toThrow('has made itself draining');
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
