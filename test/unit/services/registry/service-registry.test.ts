// How nodes get into the registry, stay there, and leave it.
import type { Registration } from 'coxswain/services';
import { describe, expect, test } from 'vitest';
import {
  idsOf,
  notesOf,
  type Process,
  RegistryWorld,
} from '../../../support/services/registry-world.ts';

async function setUp() {
  const world = await RegistryWorld.create();
  const client = world.start();
  const view = client.registry.view('stock');
  await view.ready();
  return { world, clock: world.clock, client, view };
}

function register({ registry }: Process, id: string, rest: object = {}): Promise<Registration> {
  return registry.register({ service: 'stock', id, address: `${id}:80`, ...rest });
}

function eventsOf(registration: Registration): string[] {
  const events: string[] = [];
  registration.on('lost', ({ code }) => events.push(`lost ${code}`));
  registration.on('again', ({ incarnation }) => events.push(`again ${incarnation}`));
  registration.on('replaced', ({ address }) => events.push(`replaced by ${address}`));
  return events;
}

describe('a registration', () => {
  test('is seen by everybody, with its defaults, and ends with the node', async () => {
    const { client, clock, view, world } = await setUp();
    const node = await register(world.start(), 'a', { zone: 'eu', metadata: { disk: 'ssd' } });
    await clock.settle();
    const known = { service: 'stock', id: 'a', address: 'a:80', incarnation: 1, state: 'up' };
    const registeredAt = clock.wallMs();
    const expected = { ...known, registeredAt, weight: 100, zone: 'eu', metadata: { disk: 'ssd' } };
    expect(view.nodes).toEqual([expected]);
    expect(node.node).toEqual(expected);
    expect(view.getNode('a')).toBe(view.nodes[0]);
    expect(client.registry.view('other').nodes).toEqual([]);
    await node.deregister();
    await clock.settle();
    expect(view.nodes).toEqual([]);
  });

  test('keeps registeredAt through updates, and a later process has its own', async () => {
    const { clock, view, world } = await setUp();
    const node = await register(world.start(), 'a');
    const first = clock.wallMs();
    await clock.advance(1000);
    await node.update({ weight: 5 });
    await clock.settle();
    expect(view.nodes).toMatchObject([{ weight: 5, registeredAt: first }]);
    await register(world.start(), 'a');
    await clock.settle();
    expect(view.nodes).toMatchObject([{ weight: 100, registeredAt: first + 1000 }]);
  });

  test('is written when it changes, and never with a heartbeat', async () => {
    const { clock, view, world } = await setUp();
    const shop = world.start();
    const node = await register(shop, 'a');
    await clock.advance(60_000);
    expect(shop.sent.filter((type) => type === 'write')).toHaveLength(1);
    expect(idsOf(view)).toBe('a');
    const before = view.nodes;
    await node.update({ weight: 50 });
    await node.drain();
    await clock.settle();
    expect(before[0]).toMatchObject({ weight: 100, state: 'up' });
    expect(view.nodes[0]).toMatchObject({ weight: 50, state: 'draining', incarnation: 1 });
    expect(view.getHealthyNodes()).toEqual([]);
  });

  test('that was lost registers again, with what has changed meanwhile', async () => {
    const { clock, view, world } = await setUp();
    const [shop, other] = [world.start(), world.start()];
    for (const id of ['b', 'c']) await register(other, id);
    const node = await register(shop, 'a');
    const events = eventsOf(node);
    shop.isConnected = false;
    await clock.advance(20_000);
    expect(events).toEqual(['lost ERR_LEASE_LOST']);
    expect([idsOf(view), node.isRegistered]).toEqual(['bc', false]);
    const update = node.update({ weight: 7 });
    await clock.advance(1000);
    shop.isConnected = true;
    await clock.advance(5000);
    await update;
    expect(events).toEqual(['lost ERR_LEASE_LOST', `again ${node.node.incarnation}`]);
    expect(node.node.incarnation).toBeGreaterThan(3);
    expect(view.getNode('a')).toMatchObject({ weight: 7 });
    await clock.advance(60_000);
    expect([idsOf(view), node.isRegistered]).toEqual(['abc', true]);
  });

  test('that is back before the cluster has missed it leaves no gap in any view', async () => {
    const { clock, view, world } = await setUp();
    const shop = world.start();
    const node = await register(shop, 'a');
    const events = eventsOf(node);
    const notes = notesOf(view);
    world.isRunning = false;
    shop.isConnected = false;
    await clock.until(() => events.length > 0);
    shop.isConnected = true;
    await clock.advance(5000);
    world.isRunning = true;
    await clock.advance(60_000);
    expect(events).toEqual(['lost ERR_LEASE_LOST', 'again 1']);
    expect(notes).toEqual(['joined a']);
  });

  test('that is deleted by hand comes back', async () => {
    const { clock, view, world } = await setUp();
    const node = await register(world.start(), 'a');
    world.machine.apply({
      type: 'write',
      writes: [{ namespace: 'services', key: 'stock/a', delete: true }],
    });
    await clock.advance(1000);
    expect(idsOf(view)).toBe('a');
    expect(node.isRegistered).toBe(true);
  });

  test('whose lease was revoked comes back', async () => {
    const { clock, view, world } = await setUp();
    const node = await register(world.start(), 'a');
    const events = eventsOf(node);
    const { machine } = world.machine;
    const query = { type: 'list', namespace: 'services', prefix: '', limit: 1 };
    world.machine.apply({ type: 'revoke', lease: machine.query(query).versions[0].lease });
    await clock.advance(10_000);
    expect(idsOf(view)).toBe('a');
    expect(events).toHaveLength(2);
  });
});

describe('two processes with one id', () => {
  test('the later one stays, the earlier one is notified and never comes back', async () => {
    const { clock, view, world } = await setUp();
    const first = await register(world.start(), 'a');
    const events = eventsOf(first);
    const second = await register(world.start(), 'a', { address: 'new:80' });
    await clock.advance(60_000);
    expect(events).toEqual(['replaced by new:80']);
    expect(first.isRegistered).toBe(false);
    expect(second.isRegistered).toBe(true);
    expect(view.nodes).toMatchObject([{ address: 'new:80', incarnation: 2 }]);
    await expect(first.update({ weight: 1 })).rejects.toMatchObject({ code: 'ERR_CLOSED' });
    await first.deregister();
    await clock.advance(1000);
    expect(idsOf(view)).toBe('a');
  });

  test('one that was paused meanwhile finds out when it wakes', async () => {
    const { clock, view, world } = await setUp();
    const paused = world.start();
    const first = await register(paused, 'a');
    const events = eventsOf(first);
    paused.isConnected = false;
    await clock.advance(20_000);
    await register(world.start(), 'a', { address: 'new:80' });
    await clock.advance(5000);
    paused.isConnected = true;
    await clock.advance(20_000);
    expect(events).toEqual(['lost ERR_LEASE_LOST', 'replaced by new:80']);
    expect(view.nodes).toMatchObject([{ address: 'new:80' }]);
  });

  test('the earlier one notices even if it writes at the same moment', async () => {
    const { clock, view, world } = await setUp();
    const shop = world.start();
    const first = await register(shop, 'a');
    const events = eventsOf(first);
    const record = { address: 'new:80', state: 'up', weight: 1, process: 'other' };
    const content = Buffer.from(JSON.stringify(record));
    shop.onApplied = (type) => {
      if (type !== 'write') return;
      const { lease } = world.machine.apply({ type: 'grant', ttlMs: 9000 });
      const writes = [{ namespace: 'services', key: 'stock/a', content, lease }];
      world.machine.apply({ type: 'write', writes });
    };
    await first.update({ weight: 2 }).catch(() => undefined);
    await clock.advance(1000);
    expect(events).toEqual(['replaced by new:80']);
    expect(view.nodes).toMatchObject([{ address: 'new:80' }]);
  });

  test('that start at the same moment do not replace each other for ever', async () => {
    const { clock, view, world } = await setUp();
    const processes = Array.from({ length: 5 }, () => world.start());
    const started = processes.map((process, at) => register(process, 'a', { address: `${at}:80` }));
    const settled = Promise.allSettled(started);
    await clock.advance(20_000);
    const all = (await settled).flatMap((each) => (each.status === 'fulfilled' ? each.value : []));
    const writes = () => processes.flatMap(({ sent }) => sent).filter((type) => type === 'write');
    const before = writes().length;
    await clock.advance(60_000);
    expect(writes()).toHaveLength(before);
    const left = all.filter(({ isRegistered }) => isRegistered);
    expect(left).toHaveLength(1);
    expect(view.nodes).toMatchObject([{ address: left[0]?.node.address }]);
  });
});

describe('a registry', () => {
  test('that cannot be reached lets register fail in time, and keeps nothing of it', async () => {
    const { clock, view, world } = await setUp();
    const shop = world.start();
    shop.isConnected = false;
    const result = register(shop, 'a').catch((error: Error) => error);
    await clock.advance(10_000);
    expect(await result).toMatchObject({
      code: 'ERR_TIMEOUT',
      message: 'register: not done in 10000 ms: the cluster cannot be reached',
    });
    shop.isConnected = true;
    await clock.advance(30_000);
    expect(idsOf(view)).toBe('');
  });

  test('that is closed deregisters its nodes, ends its views and leaves no timer', async () => {
    const world = await RegistryWorld.create();
    const { clock } = world;
    const shop = world.start();
    const view = shop.registry.view('stock');
    await register(shop, 'a');
    await register(shop, 'b');
    await clock.settle();
    const notes = notesOf(view);
    await clock.settle();
    await shop.registry.close();
    await clock.advance(100);
    expect(notes).toEqual(['joined a', 'joined b', 'over']);
    expect(
      world.machine.machine.query({ type: 'list', namespace: 'services', prefix: '', limit: 9 }),
    ).toMatchObject({ versions: [] });
    expect(clock.pendingTimers).toBe(1);
    expect(() => shop.registry.view('stock')).toThrow('view: the registry was closed');
    await expect(register(shop, 'c')).rejects.toMatchObject({ code: 'ERR_CLOSED' });
  });

  test.each([
    [{ service: 'a/b', id: 'a', address: 'x' }, 'service is "a/b"; accepted: a string of 1 to 255'],
    [{ service: 'a', address: 'x' }, 'id is null'],
    [{ service: 'a', id: '.operator/a', address: 'x' }, "does not begin with '.operator/'"],
    [{ service: 'a', id: 'a', address: 'x', weight: 0 }, 'weight is 0; accepted: a whole number'],
    [{ service: 'a', id: 'a', address: 'x', status: 'up' }, "no option 'status'"],
    [{ service: 'a', id: 'a', address: 'x', metadata: { cpus: 4 } }, 'metadata is an object'],
  ])('refuses %o', async (node, message) => {
    const { registry } = (await RegistryWorld.create()).start();
    await expect(registry.register(node as never)).rejects.toThrow(message);
  });
});
