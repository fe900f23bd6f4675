// Calls of defined machines on clusters: values, errors, sessions and combined machines.
import {
  combineMachines,
  defineMachine,
  MachineError,
  msgpackrCodec,
  partOf,
  replayMachine,
} from 'coxswain';
import { KvMachine } from 'coxswain/kv';
import { describe, expect, test } from 'vitest';
import { Bank, faultOf, startCluster, type Untyped } from '../../../support/defined/bank.ts';

const Shelf = defineMachine({
  state: (): Record<string, Untyped> => ({}),
  commands: {
    put: (shelf, [name, item]: [string, Untyped]) => (shelf[name] = item),
    alias: (shelf, [name, of]: [string, string]) => Reflect.set(shelf, name, shelf[of]),
    count: (shelf, name: string) => ++shelf[name].count,
    spoil: (shelf) => Reflect.set(shelf, 'bad', { run() {} }),
    giveUp(shelf) {
      shelf['began'] = true;
      throw 'no reason';
    },
    leak: () => ({ run() {} }),
    promise: (() => Promise.reject(new Error('late'))) as () => unknown,
    recurse() {
      const deeper = (): number => deeper() + 1;
      try {
        deeper();
      } catch (cause) {
        throw new Error('could not count', { cause });
      }
    },
    allocate: () => new ArrayBuffer(2 ** 52).byteLength,
  },
  queries: { get: (shelf, name: string) => shelf[name], size: (shelf) => shelf['none'].size },
});

describe('a defined machine', () => {
  test('keeps maps and bigints through a follower, a snapshot and a restart', async () => {
    const { cluster, leader } = await startCluster(Bank);
    const follower = cluster.nodes.find((node) => node !== leader) ?? leader;
    expect(await Bank.on(follower).pay({ to: 'shop', cents: 2n ** 70n })).toBe(2n ** 70n);
    await follower.takeSnapshot();
    await cluster.stop(follower.id);
    const all = await Bank.on(await cluster.start(follower.id)).all();
    expect(all).toEqual(new Map([['shop', 2n ** 70n]]));
  });

  test('keeps two references to one object through a restore', async () => {
    const { cluster, leader } = await startCluster(Shelf, { size: 1 });
    await Shelf.on(leader).put(['one', { count: 0 }]);
    await Shelf.on(leader).alias(['other', 'one']);
    await leader.takeSnapshot();
    await cluster.stop('a');
    const shelf = Shelf.on(await cluster.start('a'));
    await shelf.count('one');
    expect(await shelf.get('other')).toEqual({ count: 1 });
  });

  test('shares no object with its callers', async () => {
    const shelf = Shelf.on((await startCluster(Shelf, { size: 1 })).leader);
    const item = { count: 0 };
    const calls = [shelf.put(['one', item]), shelf.count('one')];
    item.count = 50;
    expect(await Promise.all(calls)).toEqual([{ count: 0 }, 1]);
    (await shelf.get('one')).count = 99;
    expect(await shelf.get('one')).toEqual({ count: 1 });
  });

  test('shares no nested object with its callers', async () => {
    const shelf = Shelf.on((await startCluster(Shelf, { size: 1 })).leader);
    (await shelf.put(['one', { box: { count: 0 } }])).box.count = 50;
    (await shelf.get('one')).box.count = 99;
    expect(await shelf.get('one')).toEqual({ box: { count: 0 } });
  });

  test('shares no state between members, even if state returns a constant', () => {
    const constant = { list: [] };
    const { create } = defineMachine({ state: () => constant, commands: {} });
    expect(create().state.list).not.toBe(create().state.list);
  });

  test('is a part of a combined machine', async () => {
    const create = async () =>
      combineMachines({ kv: await KvMachine.create(), bank: replayMachine(Bank) }, [
        { kv: 17, bank: 1 },
      ]);
    const { cluster, leader } = await startCluster(Bank, { size: 1, stateMachine: create });
    const bankOn = (node) => Bank.on(partOf<Untyped, Untyped>(node, 'bank') as typeof leader);
    await bankOn(leader).pay({ to: 'shop', cents: 5n });
    await leader.takeSnapshot();
    await cluster.stop('a');
    expect(await bankOn(await cluster.start('a')).balance('shop')).toBe(5n);
  });

  test('takes commands in a session, and refuses queries there', async () => {
    const { leader } = await startCluster(Bank, { size: 1 });
    const bank: Untyped = Bank.on(await leader.openSession());
    expect(await bank.pay({ to: 'shop', cents: 5n })).toBe(5n);
    await expect(bank.pay({ to: 'shop', cents: -9n })).rejects.toThrow('not enough money');
    await expect(bank.balance('shop')).rejects.toThrow('a session answers no queries');
  });

  test('runs on a node whose codec is msgpackrCodec', async () => {
    const { cluster } = await startCluster(Bank, { codec: msgpackrCodec() });
    for (const node of cluster.nodes) await Bank.on(node).pay({ to: 'shop', cents: 1n });
    expect(await Bank.on(cluster.node('a')).balance('shop')).toBe(3n);
  });
});

describe('an error in a defined machine', () => {
  test('reaches the caller on any member with its name, message and code', async () => {
    const { cluster } = await startCluster(Bank);
    for (const node of cluster.nodes) {
      const error = await Bank.on(node)
        .pay({ to: 'shop', cents: -1n })
        .catch((each) => each);
      expect(error).toBeInstanceOf(MachineError);
      expect(error).toMatchObject({
        name: 'Overdraft',
        message: 'not enough money',
        code: 'EMPTY',
      });
    }
  });

  test('leaves earlier changes on all members, and stops none at a replay', async () => {
    const { cluster, leader } = await startCluster(Shelf);
    await expect(Shelf.on(leader).giveUp()).rejects.toThrow('no reason');
    const { id } = cluster.nodes.find((node) => node !== leader) ?? leader;
    await cluster.stop(id);
    await cluster.start(id);
    for (const node of cluster.nodes) expect(await Shelf.on(node).get('began')).toBe(true);
  });

  test("keeps the engine's text, except where a session would store it", async () => {
    const { leader } = await startCluster(Shelf, { size: 1 });
    await expect(Shelf.on(leader).count('none')).rejects.toThrow(/of undefined/);
    await expect(Shelf.on(leader).size()).rejects.toThrow(/of undefined/);
    await expect(Shelf.on(await leader.openSession()).count('none')).rejects.toMatchObject({
      name: 'TypeError',
      message: expect.stringMatching(/^a session does not store the message/),
    });
  });

  test.each(['recurse', 'allocate'] as const)(
    'stops the member if it ran out of room: %s',
    async (name) => {
      const { leader } = await startCluster(Shelf, { size: 1 });
      const fault = faultOf(leader);
      await expect(Shelf.on(leader)[name]()).rejects.toMatchObject({ outcome: 'unknown' });
      expect(await fault).toMatchObject({ code: 'ERR_STATE_MACHINE' });
    },
  );

  test('names the path of an input, a result or a state that cannot be encoded', async () => {
    const { leader } = await startCluster(Shelf, { size: 1 });
    const shelf = Shelf.on(leader);
    await expect(shelf.put(['one', { at: new URL('a:b') }])).rejects.toMatchObject({
      code: 'ERR_COMMAND_ENCODING',
      outcome: 'not-applied',
      message: 'put: input[1].at is an instance of URL, which cannot be encoded',
    });
    await expect(shelf.leak()).rejects.toMatchObject({
      code: 'ERR_COMMAND_ENCODING',
      outcome: 'unknown',
      message: expect.stringContaining('result.run is a function'),
    });
    await shelf.spoil();
    const fault = faultOf(leader);
    await expect(leader.takeSnapshot()).rejects.toThrow();
    expect((await fault).message).toContain('state.bad.run is a function');
  });

  test('tells the caller that a command has returned a promise', async () => {
    const { leader } = await startCluster(Shelf, { size: 1 });
    await expect(Shelf.on(leader).promise()).rejects.toThrow('must be synchronous');
    expect(leader.status().running).toBe(true);
  });
});

describe('a wrong call of a defined machine', () => {
  test('is not logged if the member has another machine', async () => {
    for (const stateMachine of [() => replayMachine(Shelf), () => KvMachine.create()]) {
      const { leader } = await startCluster(Bank, { size: 1, stateMachine });
      const paid = Bank.on(leader).pay({ to: 'shop', cents: 1n });
      await expect(paid).rejects.toMatchObject({ outcome: 'not-applied', index: undefined });
      expect(leader.status().running).toBe(true);
    }
  });

  test('gets an answer if it was proposed by hand', async () => {
    const { leader } = await startCluster(Bank, { size: 1 });
    for (const command of [
      null,
      'pay',
      ['pay'],
      ['pay', 1, Buffer.of(9)],
      ['pay', 1, new Date()],
    ]) {
      expect((await leader.propose(command)).result).toEqual([2, 'malformed', expect.any(String)]);
    }
  });

  test('is refused if it has two inputs', async () => {
    const bank: Untyped = Bank.on((await startCluster(Bank, { size: 1 })).leader);
    const refused = { code: 'ERR_INVALID_OPTION' };
    await expect(bank.pay('shop', 5n)).rejects.toMatchObject(refused);
    await bank.pay({ to: 'shop', cents: 1n });
    await expect(bank.pay('shop', 5n)).rejects.toMatchObject(refused);
    await expect(bank.pay('shop', null)).rejects.toMatchObject(refused);
    await expect(bank.balance('shop', 'local')).rejects.toMatchObject(refused);
  });

  test('is known not to be applied if its node is closed', async () => {
    const { leader } = await startCluster(Bank, { size: 1 });
    await leader.close();
    const paid = Bank.on(leader).pay({ to: 'shop', cents: 1n });
    await expect(paid).rejects.toMatchObject({ code: 'ERR_CLOSED', outcome: 'not-applied' });
  });
});

describe('defineMachine', () => {
  const state = () => ({});
  const run = () => 1;

  test.each([
    [undefined, 'options is undefined'],
    [{ commands: {} }, 'state is undefined'],
    [{ state: {}, commands: {} }, 'state is an object'],
    [{ state }, 'commands is undefined'],
    [{ state, commands: {}, querys: {} }, "no option 'querys'"],
    [
      { state, commands: { async pay() {} } },
      'commands.pay is an async function; accepted: a function that is neither async',
    ],
    [{ state, commands: { pay: { since: 2, run } } }, 'commands.pay.since is 2'],
    [{ state, commands: { pay: { run } } }, 'commands.pay.since is undefined'],
    [{ state, commands: { pay: run }, queries: { pay: run } }, 'a name that no command has'],
    [{ state, commands: Object.fromEntries([['then', run]]) }, 'take the calls for a promise'],
    [{ state, commands: {}, migrate: run }, 'or migrate never runs'],
    [{ state: () => 0, commands: {} }, 'the result of state is 0'],
    [{ state: () => ({ url: new URL('a:b') }), commands: {} }, 'state.url is an instance of URL'],
  ])('refuses a definition and says why: %#', (definition: Untyped, message) => {
    const error = { code: 'ERR_INVALID_OPTION', message: expect.stringContaining(message) };
    expect(() => defineMachine(definition).create()).toThrow(expect.objectContaining(error));
  });

  test('accepts the names that every object has', async () => {
    const commands = Object.fromEntries(
      ['__proto__', 'constructor', 'toString'].map((name) => [name, () => name]),
    );
    const Odd = defineMachine({ state, commands });
    const odd = Odd.on((await startCluster(Odd, { size: 1 })).leader);
    for (const name of Object.keys(commands)) expect(await odd[name]?.()).toBe(name);
  });
});
