// Several state machines in one cluster.
import {
  combineMachines,
  createMemoryCluster,
  defineMachine,
  MemoryStorage,
  type Proposer,
  partOf,
  replayMachine,
} from 'coxswain';
import { KvClient, KvMachine } from 'coxswain/kv';
import { KeptLease } from 'coxswain/services';
import { afterEach, describe, expect, test } from 'vitest';
import { type Order, TicketOffice } from '../../examples/02-test-your-own-machine/ticket-office.ts';
import { Counter } from '../../examples/03-membership/counter.ts';
import { World } from '../support/cluster/nodes.ts';

test('a host with a machine of its own has keys, watches and leases in the same log', async () => {
  const machines = [await KvMachine.create(), await KvMachine.create(), await KvMachine.create()];
  const started = new Map<string, KvMachine>();
  const cluster = await createMemoryCluster({
    stateMachine: (id) => {
      const kv = machines.pop() as KvMachine;
      started.set(id, kv);
      return combineMachines({ kv, counter: new Counter() }, [{ kv: kv.version, counter: 1 }]);
    },
  });
  const node = await cluster.leader();
  const machine = started.get(node.status().id) as KvMachine;
  const [counter, proposer] = [partOf(node, 'counter'), partOf(node, 'kv')];
  expect((await counter.propose(2)).result).toBe(2);
  const keys = new KvClient<string>({ proposer, machine, namespace: 'n' });
  const watch = keys.watch({ prefix: '' });
  const lease = await KeptLease.grant(proposer);
  await keys.set('a', 'x', { lease: lease.id });
  expect((await watch.next()).value?.versions[0]?.content).toBe('x');
  await lease.revoke();
  expect((await watch.next()).value?.versions[0]?.deleted).toBe(true);
  expect((await counter.propose(3)).result).toBe(5);
  expect(await counter.read(undefined)).toBe(5);
  await cluster.close();
});

describe('a part that a later release adds', () => {
  let world = new World('abc');
  afterEach(() => world.close());

  const before = () => combineMachines({ counter: new Counter() }, [{ counter: 1 }]);
  const later = () => {
    const parts = { counter: new Counter(), office: new TicketOffice(3) };
    return combineMachines(parts, [{ counter: 1 }, { counter: 1, office: 1 }]);
  };
  test('takes commands once every member runs that release, and not sooner', async () => {
    world = new World('abc');
    const storages = new Map([...'abc'].map((id) => [id, new MemoryStorage()]));
    const run = async (id: string, machine: unknown) => {
      await world.settled(world.nodes.get(id)?.close() ?? Promise.resolve());
      const more = { stateMachine: machine, storage: storages.get(id) };
      return world.open(id, more as never);
    };
    for (const id of 'abc') await run(id, before());
    await world.elect('a');
    const office = partOf((await run('b', later())) as never, 'office' as never) as Proposer<
      Order,
      boolean
    >;
    await world.clock.until(() => world.node('b').status().leader !== undefined);
    const early = world.value(office.propose({ id: '1' }));
    await expect(early).rejects.toMatchObject({
      code: 'ERR_VERSION_UNSUPPORTED',
      outcome: 'not-applied',
      retryable: true,
    });
    for (const id of 'ca') await run(id, later());
    const versions = () => [...'abc'].map((id) => world.node(id).status().machineVersion);
    await world.clock.until(() => versions().every((version) => version === 2));
    await world.value(office.propose({ id: '1' }));
    expect(world.faults).toEqual([]);
  });
});

test.each([
  ['has no row', [], 'for what your parts are now: [{ counter: 1 }]'],
  ['lacks a part', [{}], "lacks the part 'counter'"],
  ['names a part that does not exist', [{ counter: 1, count: 1 }], "names 'count'"],
  ['wants more than the code supports', [{ counter: 2 }], 'this build supports 1'],
  ['has a version that is no number', [{ counter: 'new' }], 'versions[0].counter is new'],
  ['takes a version back', [{ counter: 2 }, { counter: 1 }], 'a whole number from 2'],
])('a table of versions that %s is refused', (_what, versions, message) => {
  const combine = () => combineMachines({ counter: new Counter() }, versions as never);
  const error = { code: 'ERR_INVALID_OPTION', message: expect.stringContaining(message) };
  expect(combine).toThrow(expect.objectContaining(error));
});

test('a snapshot that ends too soon, or has a part that is unknown here, is refused', async () => {
  const two = { counter: new Counter(), other: new Counter() };
  const bytes: Uint8Array[] = [];
  const source = await combineMachines(two, [{ counter: 1, other: 1 }]).snapshot();
  for await (const chunk of source as AsyncIterable<Uint8Array>) bytes.push(chunk);
  const meta = { index: 1, term: 1, timeMs: 0, machineVersion: 1 };
  const restore = (parts: object, chunks: readonly Uint8Array[]) => {
    const row = Object.fromEntries(Object.keys(parts).map((name) => [name, 1]));
    const stream = (async function* () {
      yield* chunks;
    })();
    return combineMachines(parts as typeof two, [row]).restore(stream, meta);
  };
  await restore({ counter: new Counter(), other: new Counter() }, bytes);
  await expect(restore(two, bytes.slice(0, -1))).rejects.toMatchObject({ code: 'ERR_FRAME' });
  const unknown = { code: 'ERR_VERSION_UNSUPPORTED', message: expect.stringContaining("'other'") };
  await expect(restore({ counter: new Counter() }, bytes)).rejects.toMatchObject(unknown);
});

test('a session calls a defined machine that is a part of a combined one', async () => {
  const Till = defineMachine({
    state: () => ({ sum: 0 }),
    commands: { pay: (till, n) => (till.sum += n) },
  });
  const stateMachine = () => combineMachines({ till: replayMachine(Till) }, [{ till: 1 }]);
  await using cluster = await createMemoryCluster({ size: 1, stateMachine });
  const node = await cluster.leader();
  expect(await Till.on(partOf(await node.openSession(), 'till')).pay(5)).toBe(5);
  expect(node.status().sessions).toBe(1);
});
