// Several clusters on one folder: who runs the member, and what the others can do.

import {
  chmodSync,
  mkdirSync,
  readdirSync,
  readlinkSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { connect, createServer } from 'node:net';
import { join as joinPath } from 'node:path';
import { defineMachine } from 'coxswain';
import { openCluster } from 'coxswain/cluster';
import { changeSettings } from 'coxswain/kv';
import { expect, onTestFinished, test } from 'vitest';
import { checkShared } from '../../src/cluster/options/check-shared.ts';
import { ShortLog } from '../../src/cluster/shared-directory/short-log.ts';
import { SocketFolder } from '../../src/cluster/shared-directory/socket-folder.ts';
import { Bank, NewBank } from '../support/open-cluster/bank.ts';
import { CheckedTotal, totalWith } from '../support/open-cluster/hand-written.ts';
import {
  allReady,
  freeAddress,
  listOf,
  open,
  PATIENTLY,
  tempFolder,
} from '../support/open-cluster/members.ts';
import { answerOf, holders, mounted, sharedFolder } from '../support/open-cluster/shared.ts';

const range = (length: number) => Array.from({ length }, (_, at) => at);
const errorOf = (call: Promise<unknown>) => call.then(() => 'no error', String);

test('with a shared folder, ready() waits until a split brain is over', async () => {
  const optionsOf = await listOf('ab');
  const [ofA, ofB] = [optionsOf('a'), optionsOf('b')];
  for (const [at, options] of [ofA, ofB].entries()) {
    const alone = await open({ ...options, members: [options.members[at]] });
    await alone.ready();
    await alone.close();
  }
  const holder = await open({ ...ofA, shared: true });
  await holder.ready();
  const other = await open(ofB);
  const attempt = () => errorOf(holder.ready({ timeoutMs: 50 }));
  await expect.poll(attempt, PATIENTLY).toContain('split brain');
  const ready = holder.ready();
  await other.close();
  await ready;
  await holder.keys('app').set('after', 1);
});

test('the newest process takes over the member, and one that is closing comes last', async () => {
  const { join, lines } = await sharedFolder();
  const [a, b, c, d] = [await join(), await join(), await join(), await join()];
  expect(holders(a, b, c, d)).toEqual([true, false, false, false]);
  // A process that closes before it is ready refuses the calls of its drain.
  await d.ready();
  const { promise: drained, resolve } = deferred();
  onTestFinished(resolve);
  const closing = d.close(() => drained);
  await a.close();
  await b.keys('app').set('first', 1);
  expect(holders(a, b, c, d)).toEqual([false, false, true, false]);
  await Promise.all([b.close(), c.close()]);
  // Until its drain has ended, a process can write, even if it has to run the member for that.
  await d.keys('app').set('last', 1);
  expect(holders(d)).toEqual([true]);
  resolve();
  await closing;
  expect(lines.filter((line) => !line.includes('stall'))).toEqual([]);
});

test('processes that open a new folder at the same moment bootstrap one cluster', async () => {
  const { join, options } = await sharedFolder();
  const all = await Promise.all(range(5).map(() => join()));
  const written = await Promise.all(all.map((each) => each.keys('app').set('count', 0)));
  expect(written.map(({ version }) => version).sort()).toEqual([1, 2, 3, 4, 5]);
  expect(holders(...all).filter(Boolean)).toHaveLength(1);
  await Promise.all(all.map((each) => each.close()));
  const left = readdirSync(joinPath(options.data, 'processes'));
  expect(left.filter((name) => /^\d/.test(name))).toEqual([]);
});

test('transactions are applied exactly once while another process takes over', async () => {
  const { join } = await sharedFolder();
  const [holder, one, other] = [await join(), await join(), await join()];
  const all = range(40).map((at) =>
    (at % 2 === 0 ? one : other).transaction(async (tx) => {
      const count = (await tx.get<number>('app', 'count')) ?? 0;
      tx.set('app', 'count', count + 1);
      return count;
    }),
  );
  await Promise.race(all);
  await holder.close();
  expect((await Promise.all(all)).sort((a, b) => a - b)).toEqual(range(40));
});

test('calls are applied exactly once while the member moves from process to process', async () => {
  const { join } = await sharedFolder({ machines: { bank: Bank } });
  let holder = await join();
  const writer = await join();
  let [isWriting, paid, set] = [true, 0n, 0];
  const write = async () => {
    for (; isWriting; paid++, set++) {
      await writer.machines.bank.pay({ to: 'ann', cents: 1n });
      await writer.keys('app').set('count', 0);
    }
  };
  const writing = Promise.all(range(20).map(write));
  for (const _ of range(3)) {
    const next = await join();
    await holder.close();
    await next.keys('app').get('count');
    holder = next;
  }
  isWriting = false;
  await writing;
  expect(await holder.machines.bank.balance('ann')).toBe(paid);
  expect((await holder.keys('app').get('count'))?.version).toBe(set);
});

test('writes that are not awaited are applied in the order of their calls', async () => {
  const { join } = await sharedFolder();
  const [, other] = [await join(), await join()];
  const keys = other.keys('app');
  await keys.set('key', '');
  const writes = [];
  // A long request takes longer to arrive than a short one behind it.
  for (const at of range(12)) {
    writes.push(keys.set('key', 'x'.repeat(at % 2 === 0 ? 900_000 : 1)));
    await new Promise(setImmediate);
  }
  const versions = (await Promise.all(writes)).map(({ version }) => version - 2);
  expect(versions).toEqual(range(12));
});

test('a holder takes snapshots early, and one before it leaves', async () => {
  const { join } = await sharedFolder();
  const [holder, next] = [await join(), await join()];
  const write = (count: number) =>
    Promise.all(range(count).map(() => next.keys('app').set('k', 1)));
  await write(2100);
  await expect.poll(() => holder.node?.status().snapshot, PATIENTLY).toBeDefined();
  const { index } = (await write(600)).at(-1);
  await holder.close();
  await write(1);
  expect(next.node?.status().snapshot?.index).toBeGreaterThanOrEqual(index);
});

test('early snapshots of a large state take at most a twentieth of the time', async () => {
  let [nowMs, taken] = [0, 0];
  const takeSnapshot = async () => {
    nowMs += 10_000;
    return { index: ++taken };
  };
  const node = { status: () => ({ applied: 1e6, running: true }), takeSnapshot };
  const log = new ShortLog(node, { revision: 0 }, { now: () => nowMs }, console);
  for (; nowMs < 1_000_000; nowMs += 1000) await log.step(new AbortController().signal);
  expect(taken).toBe(5);
});

test('a lock, a watch, live keys, a live query, a timer and a job survive a takeover', async () => {
  const Alarm = defineMachine({
    state: () => ({ rings: 0 }),
    commands: { set: (_, ms: number, context) => context.after(ms, 'ring', undefined) },
    timers: { ring: (state) => state.rings++ },
    queries: { rings: ({ rings }) => rings },
  });
  const { join } = await sharedFolder({ machines: { alarm: Alarm } });
  const [holder, user, next] = [await join(), await join(), await join()];
  const held = await user.locks.acquire('invoices');
  const waiting = next.locks.acquire('invoices');
  const live = await user.live('flags');
  const changes = user.keys('flags').watch({ prefix: '' })[Symbol.asyncIterator]();
  const rings = user.machines.alarm.rings.watch()[Symbol.asyncIterator]();
  const change = changes.next();
  expect((await rings.next()).value).toBe(0);
  const runs: number[] = [];
  for (const each of [holder, user, next]) each.every('report', 100, (at) => void runs.push(+at));
  await expect.poll(() => runs.length, PATIENTLY).toBeGreaterThan(0);
  await holder.machines.alarm.set(100);
  await holder.close();
  const before = runs.length;

  await next.keys('flags').set('beta', true, { condition: held.condition });
  expect(JSON.stringify((await change).value)).toContain('beta');
  expect((await rings.next()).value).toBe(1);
  await expect.poll(() => live.get('beta'), PATIENTLY).toBe(true);
  await expect.poll(() => runs.length, PATIENTLY).toBeGreaterThan(before + 1);
  expect(new Set(runs.slice(before + 1)).size).toBe(runs.length - before - 1);
  expect(held.signal.aborted).toBe(false);
  await held.release();
  await (await waiting).release();
});

test("every process has the rights of the member's own code, whatever the tokens", async () => {
  const machines = { plain: totalWith(), checked: CheckedTotal };
  const { join } = await sharedFolder({ machines, token: 'a-token-for-this-test' });
  const [, other] = [await join(), await join()];
  await changeSettings(other.proposer, { keepVersions: 3 });
  const keys = other.keys('app', { by: 'ann' });
  await keys.set('key', 1);
  expect(await keys.get('key')).toMatchObject({ createdBy: 'ann' });
  expect((await other.machines.plain.propose(2)).result).toBe(2);
  expect(await other.machines.plain.read()).toBe(2);
  await expect(other.machines.checked.propose('2')).rejects.toMatchObject({
    code: 'ERR_INVALID_INPUT',
  });
  const internal = other.keys('.cluster');
  await internal.set('note', 1);
  expect((await other.live('.cluster')).get('note')).toBe(1);
});

test('a process may lack a defined machine, unless it adds another one', async () => {
  const { join } = await sharedFolder();
  const first = await join({ machines: { bank: Bank } });
  await first.machines.bank.pay({ to: 'ann', cents: 5n });
  await expect(join({ machines: { bnak: Bank } })).rejects.toThrow('misspelt');
  const earlier = await join({ machines: {} });
  await first.close();
  await earlier.keys('app').set('key', 1);
  const later = await join({ machines: { bank: Bank } });
  await earlier.close();
  expect(await later.machines.bank.balance('ann')).toBe(5n);
});

test('a process that lacks a machine version in force never takes over', async () => {
  const { join, logged } = await sharedFolder();
  const first = await join({ machines: { bank: Bank } });
  await first.machines.bank.pay({ to: 'ann', cents: 5n });
  const upgraded = await join({ machines: { bank: NewBank } });
  const newest = await join({ machines: { bank: Bank } });
  const raising = await join({ machines: { bank: NewBank } });
  await first.close();
  await raising.machines.bank.cancel('nobody');
  await expect(join({ machines: { bank: Bank } })).rejects.toMatchObject({
    code: 'ERR_VERSION_UNSUPPORTED',
  });

  await raising.close();
  expect(await newest.machines.bank.balance('ann')).toBe(5n);
  expect(holders(upgraded, newest)).toEqual([true, false]);
  await upgraded.close();
  await logged(/no process can run the member .* version 2 of the machine 'bank'/);
  expect(await errorOf(newest.keys('app').get('key', { timeoutMs: 100 }))).toMatch(/version 2/);
  await join({ machines: { bank: NewBank } });
  expect(await newest.machines.bank.balance('fees')).toBe(1n);
});

test('a process waits for one without the option, which in turn is refused', async () => {
  const { join, logged, options } = await sharedFolder();
  const alone = await join({ shared: false });
  await alone.keys('app').set('key', 1);
  const waiting = await join();
  await logged(/open in a process without the option shared/);
  expect(await answerOf(`${await mounted(waiting.handler)}/ready`)).toMatch(/^503 .*without the/);
  await alone.close();
  expect((await waiting.keys('app').get('key'))?.content).toBe(1);
  const members = `a=${await freeAddress()}`;
  await expect(open({ data: options.data, members })).rejects.toMatchObject({
    code: 'ERR_STORE_LOCKED',
  });
});

test('another name or id is refused, and other options take effect at the takeover', async () => {
  const { join, logged, options } = await sharedFolder();
  const holder = await join();
  await expect(join({ name: 'shop' })).rejects.toMatchObject({ code: 'ERR_WRONG_CLUSTER' });
  const members = [{ ...options.members[0], id: 'b' }];
  expect(await errorOf(join({ id: 'b', members }))).toMatch(/give them the same id/);
  expect(await errorOf(join({ settings: { keepVersions: -1 } }))).toMatch(/keepVersions/);
  const http = await freeAddress();
  const next = await join({ http });
  await logged(/options differ from those of the process \d+, which runs the member: http\./);
  await holder.close();
  await next.keys('app').set('key', 1);
  expect(await answerOf(`http://${http}/ready`)).toBe('200 ready\n');
});

test('a process whose member cannot start fails, and the next one takes over', async () => {
  const { join } = await sharedFolder();
  const http = await freeAddress();
  const server = createServer().listen(Number(http.split(':')[1]), '127.0.0.1');
  onTestFinished(() => void server.close());
  const [holder, sound, broken] = [await join(), await join(), await join({ http })];
  const failed = broken.closed.catch(({ code }) => code);
  await holder.close();
  expect(await failed).toBe('ERR_TRANSPORT');
  await sound.keys('app').set('key', 1);
  expect(holders(sound, broken)).toEqual([true, false]);
});

test('a folder whose path is too long for a socket can be shared', async () => {
  const root = joinPath(tempFolder(), 'ü'.repeat(100));
  const [one, two] = [
    await sharedFolder({ data: joinPath(root, 'one') }),
    await sharedFolder({ data: joinPath(root, 'two') }),
  ];
  const [holder, other, apart] = [await one.join(), await one.join(), await two.join()];
  await holder.keys('app').set('key', 1);
  await holder.close();
  expect((await other.keys('app').get('key'))?.content).toBe(1);
  expect(await apart.keys('app').get('key')).toBeUndefined();
});

test("only the folder's owner can reach the sockets", async () => {
  const { join, options } = await sharedFolder();
  const sockets = joinPath(options.data, 'processes');
  mkdirSync(sockets, { recursive: true });
  chmodSync(sockets, 0o777);
  // A connection would put the mode right too, so this opens the folder without one.
  await (await SocketFolder.open(options.data)).close();
  expect(statSync(sockets).mode & 0o777).toBe(0o700);
  const linked = tempFolder();
  symlinkSync(tempFolder(), joinPath(linked, 'processes'));
  await expect(join({ data: linked })).rejects.toMatchObject({ code: 'ERR_ACCESS_DENIED' });
});

test('the holder removes a socket at which nobody listens', async () => {
  const { join, options } = await sharedFolder();
  const sockets = joinPath(options.data, 'processes');
  mkdirSync(sockets, { recursive: true });
  writeFileSync(joinPath(sockets, '7-1-abcd'), '');
  symlinkSync('7-1-abcd', joinPath(sockets, 'holder'));
  await (await join()).ready();
  await expect.poll(() => readdirSync(sockets), PATIENTLY).not.toContain('7-1-abcd');
});

test('a holder whose socket is deleted fails, and another process takes over', async () => {
  const { join, options } = await sharedFolder();
  const [holder, other] = [await join(), await join()];
  const sockets = joinPath(options.data, 'processes');
  rmSync(joinPath(sockets, readlinkSync(joinPath(sockets, 'holder'))));
  await expect(holder.closed).rejects.toThrow(/were deleted or replaced/);
  await other.keys('app').set('key', 1);
});

test('three members with two processes each: takeovers, and live from disk', async () => {
  const optionsOf = await listOf('abc');
  const node = { heartbeatMs: 20, electionTimeoutMs: [200, 400] };
  const join = (id: string) => open({ ...optionsOf(id), node, shared: true });
  const early = [await join('a'), await join('a')];
  const waiting = early[1].keys('flags').set('beta', 1, { timeoutMs: 50_000 });
  expect(await errorOf(early[1].ready({ timeoutMs: 1 }))).toMatch(/is silent/);
  const first = [early[0], await join('b'), await join('c')];
  const second = [early[1], await join('b'), await join('c')];
  await allReady(first);
  await waiting;
  for (const [at, holder] of first.entries()) {
    await holder.close();
    expect((await second[at].keys('flags').set('beta', at)).version).toBe(at + 2);
  }
  await second[0].keys('flags').get('beta');
  await Promise.all(second.map((each) => each.close()));

  const [, other] = [await join('a'), await join('a')];
  const flags = await other.live('flags');
  expect([flags.state.source, flags.get('beta')]).toEqual(['disk', 2]);
  expect(await answerOf(`${await mounted(other.handler)}/ready`)).toMatch(/^503 /);
  await expect(other.keys('flags').set('beta', 9, { timeoutMs: 300 })).rejects.toMatchObject({
    code: 'ERR_NO_LEADER',
    outcome: 'not-applied',
  });
  const calls = [other.keys('flags').get('beta'), other.locks.acquire('x'), other.ready()];
  const codes = Promise.all(calls.map((call) => call.catch(({ code }) => code)));
  await other.close();
  expect(await codes).toEqual(Array(3).fill('ERR_CLOSED'));
});

test('the option is refused on Windows', () => {
  expect(() => checkShared({ shared: true }, 'shared', 'win32')).toThrow(/Windows.*urls/);
});

test('the option is refused where no folder can be shared', async () => {
  expect(await errorOf(openCluster({ data: ':memory:', shared: true }))).toMatch(/remove shared/);
  const urls = 'http://127.0.0.1:1';
  expect(await errorOf(openCluster({ urls, shared: true }))).toMatch(/remove shared/);
  const data = tempFolder();
  expect(await errorOf(openCluster({ data, shared: 'yes' }))).toMatch(/shared/);
  expect(readdirSync(data)).toEqual([]);
});

function deferred() {
  let resolve = () => {};
  const promise = new Promise<void>((done) => {
    resolve = done;
  });
  return { promise, resolve };
}

test('connections that were made while chmod had opened the socket get no answer', async () => {
  const { join, options } = await sharedFolder();
  const holder = await join();
  const folder = joinPath(options.data, 'processes');
  const socket = joinPath(folder, readlinkSync(joinPath(folder, 'holder')));
  const modes = () => [folder, socket].map((path) => statSync(path).mode & 0o777);
  const ask = () =>
    new Promise((resolve) => {
      const connection = connect(socket).on('error', () => undefined);
      connection.write('GET /state HTTP/1.0\r\n\r\n');
      connection.once('data', () => resolve('answered')).once('close', () => resolve('dropped'));
    });
  expect(modes()).toEqual([0o700, 0o600]);
  for (const path of [folder, socket]) chmodSync(path, 0o777);
  expect(await Promise.all(range(5).map(ask))).toEqual(range(5).map(() => 'dropped'));
  expect(modes()).toEqual([0o700, 0o600]);
  await holder.keys('app').set('later', 1);
  expect(await ask()).toBe('answered');
});
