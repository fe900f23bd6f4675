// Machines that are written by hand, on one member of `openCluster` and on its workers.
import { json } from 'node:stream/consumers';
import { connect } from 'coxswain/client';
import { openCluster } from 'coxswain/cluster';
import { KvMachine } from 'coxswain/kv';
import * as v from 'valibot';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { z } from 'zod';
import { CALLS_TYPE, COMMAND, decodeValue, encodeValue } from '../../src/http/protocol/index.ts';
import { fetchSigned } from '../support/http/own-token.ts';
import { Bank } from '../support/open-cluster/bank.ts';
import { CheckedTotal, served, Total, totalWith } from '../support/open-cluster/hand-written.ts';
import { listOf, onManualClock, open, PATIENTLY } from '../support/open-cluster/members.ts';

const inMemory = (machines) => open({ data: ':memory:', machines });
const turn = () => new Promise((resolve) => setImmediate(resolve));

/** Keeps its commands, and returns its own list. */
class List {
  items: unknown[] = [];
  apply(item: unknown): unknown {
    this.items.push(item);
    return this.items;
  }
  query = (): unknown => this.items;
  snapshot = (): unknown => Buffer.from(JSON.stringify(this.items));
  async restore(chunks: AsyncIterable<Uint8Array>) {
    this.items = (await json(chunks)) as unknown[];
  }
}
const listWith = (more) => () => Object.assign(new List(), more);

describe('a machine that is written by hand', () => {
  test('runs beside keys and a defined machine, and its factory may be async', async () => {
    const cluster = await inMemory({ total: totalWith(), bank: Bank, more: KvMachine.create });
    const { bank, more, total } = cluster.machines;
    const { index, result, term } = await total.propose(2);
    expect([result, term, index > 0]).toEqual([2, cluster.node.status().term, true]);
    await more.propose({
      type: 'write',
      writes: [{ namespace: 'n', key: 'k', content: Buffer.of(1) }],
    });
    expect((await more.read({ type: 'get', namespace: 'n', key: 'k' })).versions).toHaveLength(1);
    expect(await cluster.keys('n').get('k')).toBeUndefined();
    expect([await total.read(), await bank.pay({ to: 'a', cents: 1n })]).toEqual([2, 1n]);
  });

  test('gets its commands in order, as they were at the call, and shares no state', async () => {
    const { list } = (await inMemory({ list: listWith({}) })).machines;
    const command = { n: 0 };
    const calls = [1, 2, 3].map((n) => list.propose(Object.assign(command, { n })));
    const results = (await Promise.all(calls)).map(({ result }) => result);
    expect(results.map(({ length }) => length)).toEqual([1, 2, 3]);
    results[2].length = 0;
    (await list.read())[0].n = 9;
    expect(await list.read()).toEqual([{ n: 1 }, { n: 2 }, { n: 3 }]);
  });

  test('goes on after values that cannot be encoded, and a query that throws', async () => {
    class Missing extends Error {}
    const query = () => Promise.reject(new Missing());
    const apply = (name: string) => (name === 'map' ? new Map() : name);
    const { odd } = (await inMemory({ odd: totalWith({ apply, query }) })).machines;
    const code = 'ERR_COMMAND_ENCODING';
    await expect(odd.propose(1n)).rejects.toMatchObject({ code, outcome: 'not-applied' });
    const message = expect.stringMatching(/odd.propose: the command was applied.* a Map/);
    await expect(odd.propose('map')).rejects.toMatchObject({ code, outcome: 'unknown', message });
    await expect(odd.read()).rejects.toBeInstanceOf(Missing);
    expect((await odd.propose('text')).result).toBe('text');
  });

  test('gets batches of its own commands, between those of other machines', async () => {
    const batches: number[][] = [];
    async function applyBatch(entries) {
      await turn();
      batches.push(entries.map(({ command }) => command));
      return entries.map(({ command }) => -command);
    }
    const machines = { batched: totalWith({ applyBatch }), total: totalWith() };
    const { batched, total } = (await inMemory(machines)).machines;
    await Promise.all([batched.propose(9), total.propose(0)]);
    const calls = [batched, batched, total, batched].map((each, at) => each.propose(at + 1));
    expect((await Promise.all(calls)).map(({ result }) => result)).toEqual([-1, -2, 3, -4]);
    expect(batches).toEqual([[9], [1, 2], [4]]);
  });

  test('gets ticks, its own commands and its own version', async () => {
    const seen: unknown[] = [];
    let dueMs: number | undefined;
    const timed = totalWith({
      version: 3,
      ownCommand: ({ machineVersion }) =>
        seen.length === 0 ? `first ${machineVersion}` : undefined,
      apply(command, { machineVersion, timeMs }) {
        seen.push(command, machineVersion);
        dueMs = timeMs + 5000;
      },
      nextDeadlineMs: () => dueMs,
      async tick({ machineVersion, timeMs }) {
        await turn();
        if (dueMs === undefined || timeMs < dueMs) return;
        dueMs = undefined;
        seen.push('due', machineVersion);
      },
    });
    const { clock } = await onManualClock(undefined, { machines: { timed } });
    await clock.until(() => seen.length === 4);
    expect(seen).toEqual(['first 3', 3, 'due', 3]);
  });

  test('is refused commands over its quota, which stops no other machine', async () => {
    const full = totalWith({
      quotas() {
        return [{ name: 'sum', usedBytes: this.sum, limitBytes: 10, advice: 'Subtract.' }];
      },
      isAllowedOverQuota: (amount: number) => amount < 0,
    });
    const cluster = await inMemory({ full, total: totalWith(), bank: Bank });
    await cluster.machines.full.propose(10);
    await expect(cluster.machines.full.propose(1)).rejects.toThrow(/'sum'.*'full'. Subtract/);
    await cluster.keys('n').set('k', 1);
    await cluster.machines.total.propose(1);
    await cluster.machines.bank.pay({ to: 'a', cents: 1n });
    await cluster.machines.full.propose(-5);
    expect((await cluster.machines.full.propose(1)).result).toBe(6);
  });

  test('hears of the life of its member, even if another machine throws then', async () => {
    const heard: string[] = [];
    const names = ['memberStarted', 'memberClosing', 'memberEnded'];
    const hooks = Object.fromEntries(names.map((name) => [name, () => void heard.push(name)]));
    const fail = () => expect.unreachable();
    const broken = totalWith({ memberClosing: fail, memberEnded: fail });
    await (await inMemory({ a: broken, b: totalWith(hooks) })).close();
    expect([...new Set(heard)]).toEqual(names);
  });

  test('is refused a call to its own member for which it would wait', async () => {
    async function apply() {
      await turn();
      const calls = [cluster.keys('n').set('k', 1), cluster.machines.self.propose(1)];
      return (await Promise.allSettled(calls)).map(({ reason }) => reason.message);
    }
    const cluster = await inMemory({ self: totalWith({ apply }) });
    const refusal = expect.stringMatching(/machine 'self': called inside apply/);
    expect((await cluster.machines.self.propose(1)).result).toEqual([refusal, refusal]);
  });

  test.each([
    ['apply', { apply: () => Promise.reject(new Error('broken')) }],
    ['applyBatch', { applyBatch: () => [] }],
    ['tick', { nextDeadlineMs: () => 0, tick: () => expect.unreachable() }],
    ['nextDeadlineMs', { nextDeadlineMs: () => Number.NaN, tick() {} }],
    ['ownCommand', { ownCommand: () => new Map() }],
    ['quotas', { quotas: () => [{ name: 'misspelt' }] }],
    ['snapshot', { snapshot: () => '' }],
  ])('stops its member with its name after a fault in %s', async (method, more) => {
    const stderr = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
    onTestFinished(() => stderr.mockRestore());
    const cluster = await inMemory({ total: totalWith(more) });
    const stopped = expect(cluster.closed).rejects.toThrow(`${method} of the machine 'total'`);
    await cluster.machines.total
      .propose(1)
      .then(() => method === 'snapshot' && cluster.node.takeSnapshot())
      .catch(() => undefined);
    await stopped;
    expect(stderr).toHaveBeenCalledWith(expect.stringContaining('the member has stopped'));
  });

  test('is saved at the close, so that edited code replays nothing', async () => {
    const options = (await listOf('a'))('a');
    const first = await open({ ...options, machines: { total: totalWith() } });
    await first.machines.total.propose(1);
    await first.node.takeSnapshot();
    await first.machines.total.propose(2);
    await first.close();
    const edited = totalWith({ apply: () => expect.unreachable() });
    expect(
      await (await open({ ...options, machines: { total: edited } })).machines.total.read(),
    ).toBe(3);
  });

  test('writes and restores incremental snapshots, beside one that has none', async () => {
    const restored: unknown[] = [];
    class Parted extends List {
      saved = 0;
      snapshot = async () => this.from(0);
      changesSince = async () => this.from(this.saved);
      from(start: number) {
        this.saved = this.items.length;
        return Buffer.from(JSON.stringify(this.items.slice(start)));
      }
      async restoreChanges(chunks) {
        const items = (await json(chunks)) as unknown[];
        restored.push(items);
        this.items.push(...items);
      }
    }
    const machines = { parted: () => new Parted(), total: totalWith() };
    const node = { snapshot: { maxParts: 10, everyEntries: 1, expansionFactor: 0 } };
    const options = { ...(await listOf('a'))('a'), machines, node };
    const first = await open(options);
    await first.keys('n').set('large', 'x'.repeat(50_000));
    for (const item of [1, 2, 3]) {
      await first.machines.total.propose(item);
      const { index } = await first.machines.parted.propose(item);
      await expect.poll(() => first.node.status().snapshot?.index >= index, PATIENTLY).toBe(true);
    }
    await first.close();
    const { parted, total } = (await open(options)).machines;
    expect([await parted.read(), await total.read()]).toEqual([[1, 2, 3], 6]);
    expect(restored.flat()).toContain(3);
  });
});

describe('openCluster refuses, with advice,', () => {
  const shared = new Total();
  class Static extends Total {
    static input = z.number();
  }
  test.each([
    ['an instance', { a: new Total() }, /a is an instance.*\(\) => new/],
    ['a class', { a: Total }, /a is a class.*\(\) => new Total\(\)/],
    ['a promise', { a: Promise.resolve(new Total()) }, /a is a promise/],
    ['a shared instance', { a: () => shared, b: () => shared }, /machines.b .* used before/],
    ['create of a defined machine', { a: Bank.create }, /needs no factory/],
    ['a factory for a defined machine', { a: () => Bank }, /needs no factory/],
    ['a factory without a result', { a() {} }, /machines.a\(\) is undefined/],
    ['a factory that throws', { a: () => JSON.parse('') }, /factory in machines.a threw/],
    ['lastApplied', { a: totalWith({ lastApplied() {} }) }, /lastApplied.*RaftNode.open/],
    ['a deadline without tick', { a: totalWith({ nextDeadlineMs() {} }) }, /machines.a.*tick/],
    ['an input that is no schema', { a: totalWith({ input: {} }) }, /input .* Standard Schema/],
    ['a static schema', { a: () => new Static() }, /is static/],
  ])('%s', async (_, machines, pattern) => {
    const refusal = { code: 'ERR_INVALID_OPTION', message: expect.stringMatching(pattern) };
    await expect(inMemory(machines)).rejects.toMatchObject(refusal);
  });

  test.each([
    ['defined', Bank, totalWith(), /'one' is from defineMachine in this cluster, but written/],
    ['written by hand', totalWith(), Bank, /'one' is written by hand in this cluster, but from/],
  ])('another kind of machine under a name that was %s', async (_, before, after, pattern) => {
    const { member, options, url } = await served({ one: before });
    const worker = await open({ urls: url, machines: { one: after } });
    const { pay, propose } = worker.machines.one;
    await expect((pay ?? propose)(1)).rejects.toThrow(pattern);
    await member.close();
    await expect(openCluster({ ...options, machines: { one: after } })).rejects.toThrow(pattern);
  });
});

describe('the schema of a machine that is written by hand', () => {
  const withWorker = async (machines) => {
    const { member, url } = await served(machines);
    return { member, url, worker: await open({ urls: url, machines }) };
  };

  test.each([
    ['zod', z.object({ n: z.string().transform(Number) })],
    ['valibot', v.object({ n: v.pipe(v.string(), v.transform(Number)) })],
  ])('from %s is checked by the member, which logs its output', async (_, input) => {
    const { member, url } = await served({ list: listWith({ input }) });
    const worker = await open({ urls: url, machines: { list: () => expect.unreachable() } });
    for (const { list } of [member.machines, worker.machines]) {
      await list.propose({ n: '1', more: true });
      const message = expect.stringMatching(/^list.propose: command.n: /);
      const refusal = { code: 'ERR_INVALID_INPUT', outcome: 'not-applied', message };
      await expect(list.propose({ n: 1 })).rejects.toMatchObject(refusal);
    }
    expect(await worker.machines.list.read()).toEqual([{ n: 1 }, { n: 1 }]);
  });

  test('is needed by a worker, which is told what to declare', async () => {
    const { worker } = await withWorker({ total: totalWith() });
    const refusal = { code: 'ERR_ACCESS_DENIED', message: expect.stringMatching(/property input/) };
    await expect(worker.machines.total.propose(1)).rejects.toMatchObject(refusal);
    await expect(worker.machines.total.read()).rejects.toMatchObject(refusal);
  });

  test('lets a worker see the error of a query', async () => {
    const query = () => Promise.reject(Object.assign(new RangeError('too far'), { code: 7 }));
    const { worker } = await withWorker({ total: totalWith({ input: z.number(), query }) });
    const error = { name: 'RangeError', message: 'too far', code: 7 };
    await expect(worker.machines.total.read()).rejects.toMatchObject(error);
  });

  test('keeps the order of commands although it is asynchronous', async () => {
    const input = z.number().refine(async (n) => {
      for (let turns = n; turns < 20; turns += 2) await turn();
      return n !== 3;
    });
    const { member, worker } = await withWorker({ list: listWith({ input }) });
    for (const { list } of [member.machines, worker.machines]) {
      await Promise.allSettled([1, 2, 3, 4, 5].map((n) => list.propose(n)));
    }
    expect(await member.machines.list.read()).toEqual([1, 2, 4, 5, 1, 2, 4, 5]);
  });

  test('that never answers holds up later commands only until its call times out', async () => {
    const input = z.number().refine((n) => n > 0 || new Promise(() => undefined));
    const { total } = (await inMemory({ total: totalWith({ input }) })).machines;
    await total.propose(1);
    const [stuck, later] = [total.propose(0, { timeoutMs: 20 }), total.propose(2)];
    await expect(stuck).rejects.toMatchObject({ code: 'ERR_TIMEOUT', outcome: 'not-applied' });
    expect((await later).result).toBe(3);
  });

  const seen = new Set<number>();
  test.each([
    ['gives another output', z.number().transform((n) => n + Math.random())],
    ['refuses it', z.number().refine((n) => !seen.has(n) && Boolean(seen.add(n)))],
  ])('does not break a repeat in a session if it %s then', async (_, input) => {
    const { member, url } = await served({ total: totalWith({ input }) });
    await member.machines.total.read();
    const session = await member.node.relay.open({});
    const command = encodeValue({ type: 'machine', machine: 'total', call: ['propose', 1, 5] });
    const calls = [[COMMAND, 1, command]];
    const body = encodeValue({ cluster: '', index: 0, waitMs: 5000, session, floor: 0, calls });
    const send = async () => {
      const init = { method: 'POST', headers: { 'content-type': CALLS_TYPE }, body };
      const bytes = await (await fetchSigned(`${url}/v1/calls`, init)).arrayBuffer();
      return decodeValue(decodeValue(new Uint8Array(bytes), 'member').replies[0], 'member');
    };
    const first = await send();
    expect(await send()).toEqual(first);
    expect(Math.floor(await member.machines.total.read())).toBe(5);
  });

  test('cannot be passed by another envelope', async () => {
    const { member, url } = await served({ total: CheckedTotal, open: totalWith() });
    await member.machines.total.read();
    const client = await connect({ urls: url });
    onTestFinished(() => client.close());
    const calls = [['propose', 1, 'x'], ['propose', 0, 'x'], ['', 1, 'x'], ['read', 0, 'x'], 'x'];
    const commands = ['total', 'open'].flatMap((machine) => [
      ...calls.map((call) => ({ type: 'machine', machine, call })),
      { type: 'machine', machine: [machine], call: calls[0] },
      { type: 'raise-machines', versions: [[machine, 1]] },
    ]);
    for (const command of [...commands, calls[0]]) {
      await expect(client.propose(command)).rejects.toMatchObject({ outcome: 'not-applied' });
    }
    expect((await member.machines.total.propose(1)).result).toBe(1);
  });
});
