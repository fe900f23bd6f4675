// The registry's keys as 0.9.0 stores them, and drains beside 0.8.0.
import { readFileSync } from 'node:fs';
import { KvClient } from 'coxswain/kv';
import { expect, test } from 'vitest';
import { setNodeState, setNodeWeight } from '../../src/services/internal.ts';
import { proposerOf } from '../support/kv/proposer.ts';
import { RegistryWorld } from '../support/services/registry-world.ts';

const STORED = JSON.parse(readFileSync(new URL('registry-0.9.json', import.meta.url), 'utf8'));
const NODE = { service: 'stock', id: 'a', address: 'a' };

async function start(machineVersion: number) {
  const world = await RegistryWorld.create();
  world.machine.machineVersion = machineVersion;
  const proposer = proposerOf(world.machine);
  const keys = new KvClient({ proposer, namespace: 'services' });
  const { registry } = world.start();
  const view = registry.view('stock');
  await view.ready();
  const seen = async () => {
    await world.clock.advance(100);
    return view.nodes.map(({ id, state, weight }) => `${id} ${state} ${weight}`);
  };
  /** What `coxswain services drain` and `resume` of 0.8.0 propose. */
  const edit = async (state: string) => {
    const content = Buffer.from(JSON.stringify({ ...(await keys.get('stock/a')).content, state }));
    const writes = [{ namespace: 'services', key: 'stock/a', content, keepsLease: true }];
    return world.machine.apply({ type: 'write', writes }).ok;
  };
  return { edit, keys, proposer, registry, seen, world };
}

test('stored drains hold, also for a process of 0.8.0, until they are resumed', async () => {
  const { keys, proposer, seen, world } = await start(18);
  const lease = await keys.grant(60_000);
  for (const [key, value] of Object.entries(STORED)) {
    await keys.set(key, value, key.includes('.operator') ? {} : { lease });
  }
  expect(await seen()).toEqual(['drained draining 10', 'edited draining 100', 'old draining 100']);
  const later = world.start().registry.view('stock');
  await later.ready();
  expect(later.nodes.map(({ state }) => state)).toEqual(Array(3).fill('draining'));
  for (const id of ['drained', 'edited', 'old']) await setNodeState(proposer, `stock/${id}`, 'up');
  expect(await seen()).toEqual(['drained up 10', 'edited up 100', 'old up 100']);
});

test("before version 18, a drain of either release is an edit of the node's key", async () => {
  const { edit, keys, proposer, registry, seen, world } = await start(17);
  const node = await registry.register(NODE);
  const own = (state) => setNodeState(proposer, 'stock/a', state);
  for (const [drain, resume] of [
    [own, edit],
    [edit, own],
  ]) {
    await drain('draining');
    await node.update({ weight: 7 });
    expect(await seen()).toEqual(['a draining 7']);
    expect(await keys.get('stock/.operator/a')).toBeUndefined();
    await resume('up');
    expect(await seen()).toEqual(['a up 7']);
  }
  await expect(setNodeWeight(proposer, 'stock/a', 5)).rejects.toThrow('finish the upgrade');
  await edit('draining');
  world.machine.machineVersion = 18;
  expect(await edit('up')).toBe(false);
  await setNodeWeight(proposer, 'stock/a', 5);
  expect(await seen()).toEqual(['a draining 5']);
  await own('up');
  expect(await seen()).toEqual(['a up 5']);
});

test('a node from before version 18 keeps its lease when it is drained', async () => {
  const { keys, proposer, world } = await start(17);
  const lease = await keys.grant(60_000);
  await keys.set('stock/a', STORED['stock/old'], { lease });
  world.machine.machineVersion = 18;
  await setNodeState(proposer, 'stock/a', 'draining');
  await keys.revoke(lease);
  expect(await keys.get('stock/a')).toBeUndefined();
});

test("an earlier version of a node's key, as after a restore, is no edit", async () => {
  const { keys, registry, seen } = await start(18);
  const node = await registry.register(NODE);
  await node.update({ state: 'draining' });
  await keys.rollback('stock/a', 1);
  expect(await seen()).toEqual(['a draining 100']);
});

test("an application's own leased keys in the namespace can be edited", async () => {
  const { keys } = await start(18);
  await keys.set('mine/a', { address: 'a' }, { lease: await keys.grant(60_000) });
  expect(await keys.set('mine/a', { address: 'b' })).toMatchObject({ version: 2 });
});

test("a malformed operator's key does not keep a node from registering", async () => {
  const { world } = await start(18);
  const write = { namespace: 'services', key: 'other/.operator/a', content: Buffer.from('{') };
  world.machine.apply({ type: 'write', writes: [write] });
  const { node } = await world.start().registry.register({ ...NODE, service: 'other' });
  expect(node.state).toBe('up');
});
