// A service belongs to the namespace in its name.
import { systemClock } from 'coxswain';
import { KvClient } from 'coxswain/kv';
import { ServiceRegistry } from 'coxswain/services';
import { expect, onTestFinished, test } from 'vitest';
import { setNodeState } from '../../../src/services/internal.ts';
import { connected, served, until } from '../../support/http/served.ts';
import { listNodes } from '../../support/services/registry-world.ts';

const DENIED = { code: 'ERR_ACCESS_DENIED' };
const GRANTS = {
  staging: [{ may: 'write', namespaces: ['staging.*', 'stock'] }],
  reader: [{ may: 'read', namespaces: ['prod.*', 'services'] }],
  all: [{ may: 'write', namespaces: ['services'] }],
};
const tokenOf = (name: string) => `${name}-0123456789abcdef`;
const tokens = Object.entries(GRANTS).map(([name, grants]) => {
  return { name, token: tokenOf(name), may: grants[0].may, grants };
});

async function start() {
  const { url } = await served({ handler: { tokens } });
  const as = async (name: string) => {
    const client = await connected({ urls: url, token: tokenOf(name) });
    const heartbeats = [];
    // Views ask for the revision every five seconds.
    const clock = {
      ...systemClock,
      after: (ms, run) => {
        if (ms === 5000) heartbeats.push(ms);
        return systemClock.after(ms === 5000 ? 5 : ms, run);
      },
    };
    const registry = new ServiceRegistry({ proposer: client, machine: client.feed, clock });
    onTestFinished(() => registry.close());
    const register = (service) => registry.register({ service, id: '1', address: name });
    return { client, heartbeats, register, registry };
  };
  return { as, url };
}

test('a token for staging registers, follows, drains and deregisters its services', async () => {
  const { as, url } = await start();
  const { client, heartbeats, register, registry } = await as('staging');
  const view = registry.view('staging.stock');
  await view.ready();
  await until(() => expect(heartbeats.length).toBeGreaterThan(1));
  const node = await register('staging.stock');
  await node.update({ weight: 5 });
  await setNodeState(client, 'staging.stock/1', 'draining');
  await until(() => expect(view.nodes).toMatchObject([{ state: 'draining', weight: 5 }]));
  const headers = { authorization: `Bearer ${tokenOf('staging')}` };
  const watch = (prefix) =>
    fetch(`${url}/v1/watch/services?prefix=${prefix}`, { method: 'HEAD', headers });
  expect((await watch('staging.stock/')).status).toBe(200);
  expect((await watch('staging.stock')).status).toBe(403);
  await node.deregister();
  expect(await listNodes(client, 'staging.stock')).toEqual([]);
});

test('other tokens cannot replace, drain or delete a node of production', async () => {
  const { as } = await start();
  const all = await as('all');
  await all.register('prod.stock');
  const keysOf = (proposer) => new KvClient({ proposer, namespace: 'services' });
  const { lease } = await keysOf(all.client).get('prod.stock/1');
  for (const { client, register } of [await as('staging'), await as('reader')]) {
    await expect(register('prod.stock')).rejects.toMatchObject(DENIED);
    await expect(setNodeState(client, 'prod.stock/1', 'draining')).rejects.toMatchObject(DENIED);
    await expect(keysOf(client).delete('prod.stock/1')).rejects.toMatchObject(DENIED);
    await expect(keysOf(client).revoke(lease)).rejects.toMatchObject(DENIED);
  }
  expect(await listNodes(all.client, undefined)).toMatchObject([{ address: 'all', state: 'up' }]);
});

test('plain names, other environments and the whole list are closed to staging', async () => {
  const { client, register, registry } = await (await start()).as('staging');
  await expect(register('stock')).rejects.toThrow("in the namespace 'services'");
  await expect(registry.view('prod.stock').ready()).rejects.toThrow("namespace 'prod.stock'");
  await expect(listNodes(client, undefined)).rejects.toMatchObject(DENIED);
});
