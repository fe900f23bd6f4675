import { readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { defineMachine } from 'coxswain';
import { KvMachine } from 'coxswain/kv';
import { ManualClock } from 'coxswain/testkit';
import { expect, test, vi } from 'vitest';
import { ClusterMachine } from '../../src/machines/hosting/core/cluster-machine.ts';
import { ReceivedState } from '../../src/machines/hosting/state/received-state.ts';
import { EntryContext } from '../../src/node/machine/entry-context.ts';
import { Bank, NewBank } from '../support/open-cluster/bank.ts';

const context = { index: 1, term: 1, timeMs: 0, machineVersion: 9, random: () => 0 };
const write = { type: 'write', writes: [{ namespace: 'a', key: 'b', content: Buffer.of(1) }] };
const raise = (version: number) => ({ type: 'raise-machines', versions: [['bank', version]] });

const create = async (machines = {}) =>
  new ClusterMachine(await KvMachine.create(), new Map(Object.entries(machines)), {
    replayEditedCommands: true,
  });

function bankOn(machine) {
  const envelope = (call) => ({ type: 'machine', machine: 'bank', call });
  return NewBank.on({
    propose: async (call) => ({
      result: machine.apply(envelope(call), context),
      index: 1,
      term: 1,
    }),
    read: async (call) => machine.query(envelope(call)),
  });
}

async function bytesOf(machine) {
  const chunks = [];
  for await (const chunk of machine.snapshot()) chunks.push(chunk);
  return Buffer.concat(chunks);
}

async function* byteByByte(bytes: Uint8Array) {
  for (const byte of bytes) yield Uint8Array.of(byte);
}

test('until a custom machine is in force, the machine equals a plain KvMachine', async () => {
  const [plain, machine] = [await KvMachine.create(), await create({ bank: Bank })];
  for (const command of [write, { type: 'machine', machine: 'bank', call: ['pay', 1, 0] }, null]) {
    expect(machine.apply(command, context)).toEqual(plain.apply(command, context));
  }
  expect(machine.digest()).toBe(plain.digest());
  expect(await bytesOf(machine)).toEqual(await bytesOf(plain));
});

test('a snapshot restores custom machines, and a plain one removes them', async () => {
  const [from, to] = [await create({ bank: Bank }), await create({ bank: NewBank })];
  from.apply(write, context);
  const plain = await bytesOf(from);
  from.apply(raise(1), context);
  await bankOn(from).pay({ to: 'shop', cents: 5n });

  await to.restore(byteByByte(await bytesOf(from)), context);
  expect([to.digest(), to.versions]).toEqual([from.digest(), [['bank', 1]]]);
  expect(await bankOn(to).balance('shop')).toBe(5n);
  await to.restore(byteByByte(plain), context);
  to.apply(raise(1), context);
  expect(await bankOn(to).balance('shop')).toBe(0n);
});

test('while a large state is encoded, keys go on, and its own calls wait', async () => {
  const List = defineMachine({
    state: () => Array.from({ length: 50_000 }, (_, at) => at),
    commands: { shift: (list) => list.shift() },
    queries: { reverse: (list) => list.reverse()[0] },
  });
  const [from, to] = [await create({ bank: List }), await create({ bank: List })];
  from.apply(raise(1), context);
  const envelope = (name) => ({ type: 'machine', machine: 'bank', call: List.call(name) });
  const saving = bytesOf(from);
  expect(from.apply(write, context)).toMatchObject({ ok: true });
  const calls = [from.apply(envelope('shift'), context), from.query(envelope('reverse'))];
  expect(await Promise.all(calls)).toEqual([
    [0, 0],
    [0, 49_999],
  ]);
  await to.restore(Readable.from([await saving]), context);
  expect(to.find('bank').machine.state).toEqual(List.create().state);
});

test.each([false, true])(
  'no machine may grow while the heap is nearly full (measured after each command: %s)',
  async (checksEachCommand) => {
    const Texts = defineMachine({
      state: () => [],
      commands: { add: (all) => all.push('x'.repeat(1000)), keep: () => undefined },
    });
    const [clock, limits] = [new ManualClock(), { heapBytes: 1e9, totalBytes: 1e10 }];
    let heapBytes = 0.75e9;
    const gauge = { limits: () => limits, used: () => ({ heapBytes, totalBytes: heapBytes }) };
    const defined = new Map([['bank', Texts]]);
    const machine = new ClusterMachine(await KvMachine.create(), defined, {
      clock,
      gauge,
      checksEachCommand,
      replayEditedCommands: true,
    });
    machine.apply(raise(1), context);
    const admitted = (name: string) => {
      let count = 0;
      for (; count < 64 && machine.reachedQuota('bank') === undefined; count++) {
        machine.apply({ type: 'machine', machine: 'bank', call: Texts.call(name) }, context);
        if (name === 'add') heapBytes += 100_000;
      }
      return count;
    };
    expect(admitted('add')).toBe(64);
    heapBytes = 0.85e9;
    expect(admitted('keep')).toBe(64);
    expect(admitted('add')).toBeLessThan(30);
    expect(machine.reachedQuota('bank').advice).toContain('nearly full');
    heapBytes = 0.5e9;
    await clock.advance(100);
    expect(admitted('add')).toBe(64);
  },
);

test('a command that is repeated after a repair draws the same random numbers', async () => {
  const Dice = defineMachine({
    state: () => [],
    commands: { roll: (rolls, _, { random }) => rolls.push(random()) },
  });
  const [source, target] = [await create({ bank: Dice }), await create({ bank: Dice })];
  for (const machine of [source, target]) machine.apply(raise(1), context);
  const { chunks } = await source.find('bank').capture('copy');
  target.find('bank').expectState();
  for (const machine of [source, target]) {
    const entry = new EntryContext({ ...context, index: 2 }, { ...context, wallMsOf: () => 0 });
    machine.apply({ type: 'machine', machine: 'bank', call: Dice.call('roll') }, entry);
  }
  const received = new ReceivedState(target.find('bank').machine, new ManualClock());
  for (const chunk of chunks) received.add(chunk);
  await target.find('bank').replace(received, context, () => undefined);
  expect(source.find('bank').machine.state).toHaveLength(1);
  expect(target.find('bank').machine.state).toEqual(source.find('bank').machine.state);
});

test('a repair repeats a tick at which only the received state had a timer due', async () => {
  const Alarm = defineMachine({
    state: () => [],
    commands: { set: (_, __, { after }) => after(5, 'ring') },
    timers: { ring: (rung, _, { timeMs }) => rung.push(timeMs) },
  });
  const [source, target] = [await create({ bank: Alarm }), await create({ bank: Alarm })];
  for (const machine of [source, target]) machine.apply(raise(1), context);
  source.apply({ type: 'machine', machine: 'bank', call: Alarm.call('set') }, context);
  const { chunks } = await source.find('bank').capture('copy');
  target.find('bank').expectState();
  const timeMs = context.timeMs + 7;
  for (const machine of [source, target]) await machine.tick({ ...context, timeMs });
  const received = new ReceivedState(target.find('bank').machine, new ManualClock());
  for (const chunk of chunks) received.add(chunk);
  await target.find('bank').replace(received, context, () => undefined);
  expect(target.find('bank').machine.state).toEqual([timeMs]);
});

test('a raise migrates at its own entry, and a late one never lowers the version', async () => {
  const machine = await create({ bank: NewBank });
  for (const version of [1, 2, 1]) machine.apply(raise(version), context);
  expect(machine.versions).toEqual([['bank', 2]]);
  expect(await bankOn(machine).balance('fees')).toBe(1n);
});

test('code that lacks a version in force refuses the log and the snapshot', async () => {
  const newer = await create({ bank: NewBank });
  newer.apply(raise(2), context);
  const restore = async (machine) => machine.restore(byteByByte(await bytesOf(newer)), context);
  await expect(restore(await create())).rejects.toThrow("'bank', but the option machines lacks it");
  await expect(restore(await KvMachine.create())).rejects.toMatchObject({
    code: 'ERR_STORE_FORMAT',
  });
  const older = await create({ bank: Bank });
  expect(() => older.apply(raise(2), context)).toThrow('machines has version 1');
});

test('every optional method of a StateMachine reaches keys and custom machines', async () => {
  const contract = readFileSync('src/contracts/state-machine.ts', 'utf8');
  const [body] = /export interface StateMachine<.*?\n}/s.exec(contract);
  const optional = [...body.matchAll(/^ {2}(?:readonly )?(\w+)\?/gm)].map(([, name]) => name);
  // Neither kind of machine has the first three, which cannot be passed on for one part of a log.
  const absent = ['applyBatch', 'lastApplied', 'syncApplied', 'input'];
  const fields = ['version', 'returnsCopies'];
  // The tests of `snapshotParts` and of `LargeMap` cover these.
  const incremental = ['changesSince', 'restoreChanges'];
  const methods = optional.filter((name) => ![...absent, ...fields, ...incremental].includes(name));
  expect(methods).toContain('memberEnded');

  const [keys, own] = [await KvMachine.create(), Bank.create()];
  expect(absent.filter((name) => name in keys || name in own)).toEqual([]);
  for (const name of methods) for (const part of [keys, own]) part[name] = vi.fn();
  own.query.mockReturnValue([0, undefined]);
  own.nextDeadlineMs.mockReturnValue(0);
  const full = [{ name: 'heap', usedBytes: 1, limitBytes: 1, advice: '' }];
  for (const part of [keys, own]) part.quotas.mockReturnValue(full);
  const machine = new ClusterMachine(keys, new Map([['bank', { ...Bank, create: () => own }]]), {
    replayEditedCommands: true,
  });
  machine.memberStarted();
  machine.apply(raise(1), context);
  own.ownCommand.mockClear();
  for (const name of methods.filter((name) => name !== 'memberStarted')) {
    expect(machine[name], name).toBeTypeOf('function');
    for (const type of ['get', 'machine']) machine[name]({ ...context, type, machine: 'bank' });
  }
  for (const part of [keys, own]) {
    // The supervision compares custom machines, so the node's digest leaves them out.
    const uncalled = methods.filter((name) => part[name].mock.calls.length === 0);
    expect(uncalled).toEqual(part === own ? ['digest'] : []);
  }
  expect(fields.map((name) => machine[name])).toEqual([keys.version, true]);
});

const drawing = (items: number) =>
  defineMachine({
    state: () => ({ drawn: [], ballast: Array.from({ length: items }, (_, at) => at) }),
    commands: { start: (_, __, { after }) => after(1, 'draw') },
    timers: { draw: ({ drawn }, _, { random }) => drawn.push(random()) },
  });

/** Fires one timer in each of two machines, at one tick. */
async function drawAtOneTick(machineVersion: number, isEncoding: boolean) {
  const machine = await create({ large: drawing(50_000), small: drawing(0) });
  const log = { machineVersion, wallMsOf: () => 0 };
  const at = (index: number, timeMs: number) => new EntryContext({ index, term: 1, timeMs }, log);
  const names = ['large', 'small'];
  machine.apply({ type: 'raise-machines', versions: names.map((name) => [name, 1]) }, at(1, 0));
  for (const name of names) {
    machine.apply({ type: 'machine', machine: name, call: ['start', 1, undefined] }, at(2, 0));
  }
  if (isEncoding) void machine.find('large').capture('digest');
  await machine.tick(at(3, 5));
  await machine.find('large').capture('digest');
  return names.flatMap((name) => machine.find(name).machine.state.drawn);
}

test('a timer draws the same number whether or not another machine is being encoded', async () => {
  const drawn = await drawAtOneTick(11, false);
  expect(new Set(drawn).size).toBe(2);
  expect(await drawAtOneTick(11, true)).toEqual(drawn);
});

test('a tick from before version 11 is replayed with its shared generator', async () => {
  const entry = new EntryContext({ index: 3, term: 1, timeMs: 5 }, { wallMsOf: () => 0 });
  expect(await drawAtOneTick(10, false)).toEqual([entry.random(), entry.random()]);
});

test('a tick fires no timer of a paused machine whose log holds commands', async () => {
  const machine = await create({ box: drawing(0) });
  const log = { machineVersion: machine.version, wallMsOf: () => 0 };
  const at = (index: number, timeMs: number) => new EntryContext({ index, term: 1, timeMs }, log);
  machine.apply({ type: 'raise-machines', versions: [['box', 1]] }, at(1, 0));
  machine.apply({ type: 'machine', machine: 'box', call: ['start', 1, undefined] }, at(2, 0));
  const pause = { type: 'pause-machine', machine: 'box', from: 1, version: 1, source: 'a' };
  await machine.apply({ ...pause, waitMs: 1000 }, at(3, 0));
  expect(machine.stages.paused).toEqual(['box']);
  await machine.tick(at(4, 5));
  expect(machine.find('box').machine.state.drawn).toEqual([]);
  const resume = { type: 'resume-machine', machine: 'box', pause: 3, isActivated: false };
  await machine.apply(resume, at(5, 5));
  await machine.tick(at(6, 5));
  expect(machine.find('box').machine.state.drawn).toHaveLength(1);
});
