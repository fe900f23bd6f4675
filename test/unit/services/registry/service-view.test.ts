// What a view shows while nodes come and go, and while the registry itself is away.
import { KvMachine, type Write } from 'coxswain/kv';
import { type Registration, ServiceRegistry } from 'coxswain/services';
import { describe, expect, test } from 'vitest';
import { TestMachine } from '../../../support/kv/machine.ts';
import { proposerOf } from '../../../support/kv/proposer.ts';
import { judgeOf } from '../../../support/services/balancers.ts';
import {
  idsOf,
  notesOf,
  type Process,
  RegistryWorld,
  TTL_MS,
} from '../../../support/services/registry-world.ts';

/** Each node is a process of its own. */
async function setUp(ids: string, keepRevisions = 1000) {
  const world = await RegistryWorld.create({ keepRevisions });
  const client = world.start();
  const view = client.registry.view('stock');
  await view.ready();
  const nodes = new Map<string, Process>();
  const registrations: Registration[] = [];
  for (const id of ids) {
    const node = world.start();
    nodes.set(id, node);
    registrations.push(await node.registry.register({ service: 'stock', id, address: `${id}:80` }));
  }
  await world.clock.settle();
  const notes = notesOf(view);
  await world.clock.settle();
  notes.length = 0;
  return { world, clock: world.clock, view, nodes, notes, registrations };
}

function connect(nodes: ReadonlyMap<string, Process>, ids: string, isConnected: boolean): void {
  for (const id of ids) {
    const node = nodes.get(id);
    if (node !== undefined) node.isConnected = isConnected;
  }
}

describe('a view', () => {
  test('distinguishes a node that has left from one that was lost', async () => {
    const { clock, nodes, notes, registrations, view } = await setUp('abc');
    await registrations[0]?.deregister();
    await clock.settle();
    expect(notes).toEqual(['left a']);
    connect(nodes, 'b', false);
    await clock.advance(TTL_MS + 100);
    expect(notes).toEqual(['left a', 'lost b']);
    expect([idsOf(view), view.isStale]).toEqual(['c', false]);
  });

  test('keeps its nodes when most are lost together, for a minute at most', async () => {
    const { clock, nodes, notes, view } = await setUp('abcde');
    connect(nodes, 'abcd', false);
    await clock.advance(TTL_MS + 100);
    expect([idsOf(view), view.isStale]).toEqual(['abcde', true]);
    await clock.advance(59_000);
    expect(idsOf(view)).toBe('abcde');
    await clock.advance(1000);
    expect([idsOf(view), view.isStale]).toEqual(['e', false]);
    expect(notes.slice(-4)).toEqual(['lost a', 'lost b', 'lost c', 'lost d']);
  });

  test.each([
    ['ab', 'cd'],
    ['abc', 'abcd'],
  ])('that loses %s of four nodes keeps %s', async (lost, kept) => {
    const { clock, nodes, view } = await setUp('abcd');
    connect(nodes, lost, false);
    await clock.advance(TTL_MS + 100);
    expect(idsOf(view)).toBe(kept);
  });

  test('is no longer stale when the lost nodes are back', async () => {
    const { clock, nodes, notes, view } = await setUp('abcd');
    connect(nodes, 'abcd', false);
    await clock.advance(TTL_MS + 3000);
    expect([idsOf(view), view.isStale]).toEqual(['abcd', true]);
    connect(nodes, 'abcd', true);
    await clock.advance(6000);
    expect([idsOf(view), view.isStale]).toEqual(['abcd', false]);
    await clock.advance(120_000);
    expect(idsOf(view)).toBe('abcd');
    expect(notes.filter((note) => note.startsWith('left'))).toEqual([]);
  });

  test('gives up a dead node a ttl after most of the others are back', async () => {
    const { clock, nodes, view } = await setUp('abcd');
    connect(nodes, 'abcd', false);
    await clock.advance(TTL_MS + 3000);
    expect(idsOf(view)).toBe('abcd');
    connect(nodes, 'bcd', true);
    await clock.advance(TTL_MS - 1000);
    expect([idsOf(view), view.isStale]).toEqual(['abcd', true]);
    await clock.advance(6000);
    expect([idsOf(view), view.isStale]).toEqual(['bcd', false]);
  });

  test('is empty at once when a whole service has shut down', async () => {
    const { clock, notes, registrations, view } = await setUp('abcd');
    await Promise.all(registrations.map((each) => each.deregister()));
    await clock.settle();
    expect([idsOf(view), view.isStale]).toEqual(['', false]);
    expect(notes).toEqual(['left a', 'left b', 'left c', 'left d']);
  });

  test('stays as it is while the registry cannot be read, and is stale', async () => {
    const world = await RegistryWorld.create({ keepRevisions: 10 });
    const [client, shop] = [world.start(), world.start()];
    const view = client.registry.view('stock');
    await view.ready();
    await shop.registry.register({ service: 'stock', id: 'a', address: 'a' });
    await world.clock.settle();
    client.isConnected = false;
    world.machine.apply({ type: 'write', writes: [writeOf('b')] });
    churn(world, 50);
    await world.clock.advance(30_000);
    expect([idsOf(view), view.isStale]).toEqual(['a', true]);
    client.isConnected = true;
    await world.clock.advance(3000);
    expect([idsOf(view), view.isStale]).toEqual(['ab', false]);
  });

  test('that has missed changes reads the list again, and reports the differences', async () => {
    const { clock, notes, registrations, view, world } = await setUp('abc', 10);
    const ending = registrations[0]?.deregister();
    void registrations[1]?.update({ weight: 5 });
    churn(world, 50);
    await clock.advance(1000);
    await ending;
    expect([idsOf(view), view.isStale]).toEqual(['bc', false]);
    expect(notes.sort()).toEqual(['changed b', expect.stringMatching(/^(left|lost) a$/)]);
    expect(view.getNode('b')?.weight).toBe(5);
  });

  test('misses no change between its list and its watch', async () => {
    const kv = new TestMachine(await KvMachine.create());
    const { propose, read } = proposerOf(kv);
    const write = (id: string) => kv.apply({ type: 'write', writes: [writeOf(id)] });
    write('a');
    let reads = 0;
    const proposer = {
      propose,
      read: async (...query: Parameters<typeof read>) => {
        const answer = await read(...query);
        write(`b${++reads}`);
        return answer;
      },
    };
    await using registry = new ServiceRegistry({ proposer, machine: kv.machine });
    const view = registry.view('stock');
    await view.ready();
    await new Promise((resolve) => setImmediate(resolve));
    expect(view.nodes.map(({ id }) => id)).toEqual(['a', 'b1']);
    expect(view.revision).toBe(2);
  });

  test('is shared by all callers, and ignores other services', async () => {
    const { notes, view, world } = await setUp('a');
    const client = world.start();
    const same = client.registry.view('stock');
    expect(client.registry.view('stock')).toBe(same);
    const { revision } = view;
    await client.registry.register({ service: 'stocks', id: 'x', address: 'x' });
    await world.clock.settle();
    expect([idsOf(view), view.revision, notes]).toEqual(['a', revision, []]);
  });

  test('ignores a key that is not a registration, with one warning', async () => {
    const { clock, view, world } = await setUp('a');
    const warnings: string[] = [];
    const listen = (warning: Error) => void warnings.push(warning.message);
    process.on('warning', listen);
    for (const text of ['{}', 'null', '7', 'no JSON', '{"address":"x","state":"up","weight":-1}']) {
      const write = { namespace: 'services', key: 'stock/bad', content: Buffer.from(text) };
      world.machine.apply({ type: 'write', writes: [write] });
      await clock.settle();
    }
    await new Promise((resolve) => setImmediate(resolve));
    process.off('warning', listen);
    expect(idsOf(view)).toBe('a');
    expect(warnings).toHaveLength(1);
    expect(warnings[0]).toContain('stock/bad');
  });

  test('ready() ends when its caller does not want to wait any longer', async () => {
    const world = await RegistryWorld.create();
    const client = world.start();
    client.isConnected = false;
    const view = client.registry.view('stock');
    expect([view.nodes, view.isStale]).toEqual([[], true]);
    const late = view.ready({ timeoutMs: 500 }).catch((error: Error) => error);
    await world.clock.advance(500);
    expect(await late).toMatchObject({ code: 'ERR_TIMEOUT' });
    const aborted = view.ready({ signal: AbortSignal.abort() });
    await expect(aborted).rejects.toMatchObject({ code: 'ERR_ABORTED' });
  });

  test('gives the nodes that a judge finds healthy, but none that is draining', async () => {
    const { clock, registrations, view } = await setUp('abcd');
    await registrations[0]?.drain();
    await clock.settle();
    const judge = judgeOf(
      new Map([
        ['b', 'failed'],
        ['c', 'degraded'],
      ]),
    );
    expect(view.getHealthyNodes(judge).map(({ id }) => id)).toEqual(['c', 'd']);
  });
});

test('a slow watcher learns how nodes are now, and not each step', async () => {
  const { clock, registrations, view, world } = await setUp('abc');
  const watch = view.watch();
  await watch.next();
  for (let weight = 1; weight <= 20; weight++) await registrations[1]?.update({ weight });
  await registrations[0]?.deregister();
  await registrations[2]?.deregister();
  await world.start().registry.register({ service: 'stock', id: 'd', address: 'd:80' });
  await clock.settle();
  const next = [await watch.next(), await watch.next(), await watch.next()];
  expect(next.map(({ value }) => value && `${value.type} ${value.node.id}`)).toEqual([
    'joined b',
    'left a',
    'joined d',
  ]);
  expect(next[0]?.value).toMatchObject({ node: { weight: 20 } });
  const waiting = watch.next();
  await watch.return();
  expect(await waiting).toEqual({ done: true, value: undefined });
});

/** A registration without a lease. */
function writeOf(id: string): Write {
  const record = { address: 'x', state: 'up', weight: 100, process: 'p' };
  const content = Buffer.from(JSON.stringify(record));
  return { namespace: 'services', key: `stock/${id}`, content };
}

/** Writes so often that earlier changes of the registry's namespace are no longer stored. */
function churn(world: RegistryWorld, writes: number): void {
  const busy = { ...writeOf('x'), key: 'busy/x' };
  for (let write = 0; write < writes; write++)
    world.machine.apply({ type: 'write', writes: [busy] });
}
