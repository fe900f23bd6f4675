import assert from 'node:assert';
import { Readable } from 'node:stream';
import { createMemoryCluster, defineMachine, LargeMap, partsOf, replayMachine } from 'coxswain';
import { KvMachine } from 'coxswain/kv';
import { ManualClock, simulate, stateMachineSuite } from 'coxswain/testkit';
import { describe, expect, test } from 'vitest';
import { createPrng, nextFloat } from '../../../../src/lib/prng.ts';
import { ClusterMachine } from '../../../../src/machines/hosting/core/cluster-machine.ts';
import { ReceivedState } from '../../../../src/machines/hosting/state/received-state.ts';
import type { Untyped } from '../../../support/defined/bank.ts';
import { howMany } from '../../../support/how-many.ts';

const context = { index: 1, term: 1, timeMs: 0, machineVersion: 1, random: () => 0 };
const inCluster = { ...context, machineVersion: 9 };

/** Keeps maps by name, and can drop, share and replace them. */
const Shelves = defineMachine({
  state: (): Untyped => ({ maps: new Map([['a', new LargeMap([['first', { list: [1] }]])]]) }),
  commands: {
    set({ maps }, [name, key, length]: Untyped) {
      if (!maps.has(name)) maps.set(name, new LargeMap());
      return maps
        .get(name)
        .set(key, { list: ['x'.repeat(length)], at: new Date(length) })
        .get(key);
    },
    fill({ maps }, count: number) {
      for (let at = 0; at < count; at++) maps.get('a').set(`k${at}`, { list: ['x'.repeat(100)] });
    },
    delete: ({ maps }, [name, key]: Untyped) => maps.get(name)?.delete(key),
    clear: ({ maps }, [name]: Untyped) => maps.get(name)?.clear(),
    drop: ({ maps }, [name]: Untyped) => maps.delete(name),
    share: ({ maps }, [name]: Untyped) => void (maps.has(name) && maps.set('z', maps.get(name))),
    keep(state, [name, key]: Untyped) {
      state.kept = { ...state.maps.get(name)?.get(key) };
    },
    change: ({ kept }) => kept?.list?.push(1),
    later: (_, input: Untyped, { after }) => after(50, 'expire', input),
  },
  timers: { expire: ({ maps }, [name, key]: Untyped) => maps.get(name)?.delete(key) },
  queries: { all: ({ maps }) => [...maps].map(([name, map]) => [name, [...map]]) },
});
const call = Shelves.call as Untyped;

const bytesOf = async (source) => Buffer.concat(await Readable.from(source).toArray());

async function restoreChain(machine, parts: readonly Buffer[], meta = context) {
  for (const [at, part] of parts.entries()) {
    const own = { ...meta, hasMore: at < parts.length - 1 };
    await machine[at === 0 ? 'restore' : 'restoreChanges'](Readable.from([part]), own);
  }
  return machine;
}

async function clusterMachine(Machine: Untyped = Shelves) {
  // Only logged commands can have a nested LargeMap, so the newest version has none.
  const Next = defineMachine({ ...partsOf(Machine), previous: Machine, state: () => ({}) });
  const machine = new ClusterMachine(await KvMachine.create(), new Map([['m', Next]]), {
    replayEditedCommands: true,
  });
  // The keys track their changes once they have seen the version in force.
  await machine.tick(inCluster);
  machine.apply({ type: 'raise-machines', versions: [['m', 1]] }, inCluster);
  const run = (...args) =>
    machine.apply({ type: 'machine', machine: 'm', call: Machine.call(...args) }, inCluster);
  return { machine: machine as Untyped, run, own: (): Untyped => machine.find('m') };
}

describe('stateMachineSuite with LargeMaps', () => {
  const commands = [
    call('set', ['a', 'k', 3]),
    call('set', ['b', 'k', 1]),
    call('keep', ['a', 'k']),
    call('change'),
    call('share', ['a']),
    call('delete', ['a', 'first']),
    call('drop', ['a']),
    call('set', ['z', 'first', 2]),
    call('drop', ['z']),
    call('drop', ['b']),
    call('change'),
    call('keep', ['a', 'k']),
    call('set', ['c', 'k', 1]),
    call('later', ['c', 'k']),
  ];
  for (const { name, run } of stateMachineSuite(() => replayMachine(Shelves), { commands }))
    test(name, run);
});

test('parts that are read late restore the LargeMaps as they were, after any changes', async () => {
  for (let seed = 1; seed <= howMany(1, 30); seed++) {
    const prng = createPrng(seed);
    const below = (count: number) => Math.floor(nextFloat(prng) * count);
    const machine: Untyped = replayMachine(Shelves);
    const taken = [];
    for (let part = 0; part < 12; part++) {
      for (let left = below(900); left > 0; left--) {
        const rare = below(400) === 0 ? ['clear', 'drop', 'share', 'keep'][below(4)] : undefined;
        const name = rare ?? (below(10) < (part % 4 === 3 ? 9 : 2) ? 'delete' : 'set');
        const length = below(100) === 0 ? 20_000 : 40 * below(4);
        machine.apply(call(name, ['aaab'[below(4)], `k${below(600)}`, length]), context);
      }
      const source = (part > 0 && machine.changesSince(1)) || machine.snapshot();
      // Pages are treated differently while a view has yet to read them.
      const chunks = below(2) === 0 ? [...source] : source;
      taken.push({ chunks, digest: machine.digest(), all: machine.query(call('all')) });
    }
    const parts: Buffer[] = [];
    for (const { all, chunks, digest } of taken) {
      parts.push(await bytesOf(chunks));
      const restored = await restoreChain(replayMachine(Shelves), parts);
      assert.equal(restored.digest(), digest);
      assert.deepEqual(restored.query(call('all')), all);
    }
  }
});

test('a repair between two parts of a snapshot takes no changes from the second', async () => {
  const [from, to, repaired] = await Promise.all([1, 2, 3].map(() => clusterMachine()));
  from.run('fill', 5000);
  const whole = await bytesOf(from.machine.snapshot());
  from.run('set', ['a', 'k7', 1]);
  from.run('delete', ['a', 'k8']);
  const { chunks } = from.own().capture('copy');
  from.run('set', ['a', 'new', 1]);
  const changes = await bytesOf(from.machine.changesSince(1));
  expect(changes.length).toBeLessThan(whole.length / 100);
  await restoreChain(to.machine, [whole, changes], inCluster);
  expect(to.own().machine.state).toEqual(from.own().machine.state);

  // The target has a chain of its own, which the repair must not leave with a gap.
  const before = await bytesOf(repaired.machine.snapshot());
  const clock = new ManualClock();
  const received = new ReceivedState(repaired.own().machine, clock);
  for (const [at, chunk] of [...chunks].entries()) {
    received.add(chunk);
    if (at === 1) await clock.advance(1);
  }
  await repaired.own().replace(received, context, () => undefined);
  const after = await bytesOf(repaired.machine.changesSince(1));
  await restoreChain(to.machine, [before, after], inCluster);
  expect(to.own().machine.state.maps.get('a').size).toBe(5000);
});

test('commands do not wait while a LargeMap and timers are saved or compared', async () => {
  const { machine, own, run } = await clusterMachine();
  run('fill', 20_000);
  for (let left = 10_000; left > 0; left--) run('later', ['a', 'k']);
  const { digest, externalBytes, heapBytes, items, skippedBytes } = own().capture('digest');
  expect(externalBytes).toBeGreaterThan(20_000 * 100);
  expect([items, heapBytes + externalBytes - skippedBytes < 1000]).toEqual([5, true]);
  const [heap, memory] = machine.quotas().slice(-2);
  expect(memory.usedBytes - heap.usedBytes).toBe(externalBytes);
  const source = machine.snapshot();
  expect(run('delete', ['a', 'k1'])).toEqual([0, true]);
  run('later', ['a', 'k']);
  const to = await clusterMachine();
  await restoreChain(to.machine, [await bytesOf(source)], inCluster);
  expect(to.own().capture('digest').digest).toBe(digest);
});

test('a value from a LargeMap stays read-only in a plain state without that map', async () => {
  const machine: Untyped = replayMachine(Shelves);
  for (const name of ['keep', 'drop']) machine.apply(call(name, ['a', 'first']), context);
  const restored = await restoreChain(replayMachine(Shelves), [await bytesOf(machine.snapshot())]);
  for (const each of [machine, restored]) {
    expect(each.apply(call('change'), context)[3]).toBe('ERR_INVALID_OPTION');
    each.apply(call('keep', ['a', 'first']), context);
    expect((await bytesOf(each.snapshot()))[0]).toBe(1);
  }
  expect(restored.digest()).toBe(machine.digest());
});

test('a LargeMap can be the state, come from migrate, and exist many times', async () => {
  const first = new LargeMap<Untyped>([['a', 1]]);
  const commands = { set: (state) => void (state[0] ?? state).set('b', 2) };
  const Root = defineMachine({
    state: (): Untyped => [],
    previous: defineMachine({ state: (): Untyped => first, commands }),
    migrate: (old) => [
      old,
      old,
      ...Array.from({ length: 3000 }, (_, at) => new LargeMap([['n', at]])),
    ],
    commands,
  });
  const machine: Untyped = replayMachine(Root);
  machine.apply(Root.call('set'), context);
  expect([machine.state.size, first.size]).toEqual([2, 1]);
  const parts = [await bytesOf(machine.snapshot())];
  machine.apply(Root.call('set'), { ...context, machineVersion: 2 });
  parts.push(await bytesOf(machine.changesSince(1)));
  const { state } = await restoreChain(replayMachine(Root), parts);
  assert.deepStrictEqual(state, machine.state);
  expect(state[0]).toBe(state[1]);
  await expect(restoreChain(replayMachine(Root), parts.slice(1))).rejects.toThrow(
    'not the part before',
  );
  const cut = [parts[0].subarray(0, -3)];
  await expect(restoreChain(replayMachine(Root), cut)).rejects.toThrow('ends too soon');
});

test('a LargeMap in an input or a result, or with a property, is refused by path', async () => {
  const Leaky = defineMachine({
    state: () => ({ map: new LargeMap() }),
    commands: {
      leak: (state, _?: unknown) => state,
      assign: ({ map }) => void Object.assign(map, { ann: 1 }),
    },
  });
  await using cluster = await createMemoryCluster({
    size: 1,
    stateMachine: () => replayMachine(Leaky),
  });
  const leaky = Leaky.on(await cluster.leader());
  await expect(leaky.leak()).rejects.toThrow('result.map is an instance of LargeMap');
  await expect(leaky.leak([new LargeMap()])).rejects.toThrow('input[0] is an instance of LargeMap');
  const machine = replayMachine(Leaky);
  machine.apply(Leaky.call('assign'), context);
  expect(() => machine.snapshot()).toThrow('state.map has the property "ann"');
});

test('a RaftNode restarts from incremental snapshots of a LargeMap', async () => {
  const options = {
    size: 1,
    stateMachine: () => replayMachine(Shelves),
    snapshot: { maxParts: 4 },
  };
  await using cluster = await createMemoryCluster(options);
  const node = await cluster.leader();
  for (const count of [1000, 3]) {
    await Shelves.on(node).set(['a', `own ${count}`, 1]);
    await Shelves.on(node).fill(count);
    await node.takeSnapshot();
  }
  expect(node.status().snapshot?.bytes).toBeLessThan(1000);
  const all = await Shelves.on(node).all();
  await cluster.stop('a');
  await cluster.start('a');
  expect(await Shelves.on(await cluster.leader()).all()).toEqual(all);
});

test('the simulator runs a machine with LargeMaps through its faults', () => {
  const names = ['set', 'set', 'delete', 'keep', 'change', 'later'];
  const next = (draw) => call(draw.pick(names), ['a', draw.pick(['k', 'l', 'm']), 5]);
  const { violation } = simulate({
    seed: 3,
    machine: () => replayMachine(Shelves),
    workload: { next },
  });
  expect(violation).toBeUndefined();
});

test('a walk finds the path of a huge object, and a symbol among its keys', async () => {
  const users = Object.fromEntries(Array.from({ length: 100_001 }, (_, at) => [at, 0]));
  const Huge = defineMachine({
    state: (): Untyped => ({}),
    commands: {
      fill: (state) => void Object.assign(state, { users: { ...users, [Symbol('s')]: 1 } }),
    },
  });
  const { own, run } = await clusterMachine(Huge);
  run('fill');
  expect(await own().capture('digest')).toMatchObject({
    hugeObject: 'state.users',
    fault: 'state.users[Symbol(s)] has a symbol as its key, which cannot be encoded',
  });
});

test('a snapshot that the host takes itself leaves no gap in the next part', async () => {
  const machine = replayMachine(Shelves);
  machine.snapshot();
  machine.apply(call('set', ['a', 'k', 1]), { ...context, index: 2 });
  machine.snapshot();
  expect(machine.changesSince?.(1)).toBeUndefined();

  const [from, to] = [await clusterMachine(), await clusterMachine()];
  const whole = await bytesOf(from.machine.snapshot());
  from.run('set', ['a', 'k', 1]);
  from.own().machine.snapshot();
  await restoreChain(to.machine, [whole, await bytesOf(from.machine.changesSince(1))], inCluster);
  expect(to.own().machine.state).toEqual(from.own().machine.state);
});
