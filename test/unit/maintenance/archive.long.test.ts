// The log archive of one cluster: what it keeps, what a restore refuses, and the history.
import { cpSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { defineMachine, LargeMap } from 'coxswain';
import { previewRestore, recover, verify } from 'coxswain/maintenance';
import { describe, expect, test } from 'vitest';
import { parseTime } from '../../../src/cli/argument-parser/index.ts';
import { start as cli } from '../../support/cli.ts';
import { clusterWorld } from '../../support/cluster/cluster-world.ts';
import { flipAt } from '../../support/disk/flip.ts';
import {
  historyOf,
  MemoryBackups,
  restored,
  WALLET,
  Wallet,
} from '../../support/maintenance/archive.ts';
import {
  listOf,
  open,
  PATIENTLY,
  recordingLogger,
  tempFolder,
} from '../../support/open-cluster/members.ts';

const machines = { wallet: Wallet };
const idsIn = async (cluster) => (await cluster.machines.wallet.all()).ids;
const coded = (code, text) => ({ code, message: expect.stringContaining(text) });

async function archiving({ code = machines, node = {}, ...more } = {}) {
  const store = new MemoryBackups();
  const backups = { to: store, everyMs: 3_600_000, keep: 2, logEveryMs: 1000, ...more };
  const cluster = await clusterWorld({ backups, node });
  const all = await cluster.startAll(() => code);
  await cluster.clock.advance(2000);
  const pay = async (id) => {
    await cluster.run(all[0].machines.wallet.transfer({ id, from: 'x', to: 'y', cents: 1 }));
    await cluster.clock.advance(2000);
  };
  return { ...cluster, all, pay, store };
}

test('a restore stops at a time, with keys and machines together', async () => {
  const { all, clock, pay, run, store } = await archiving();
  await run(all[0].keys('shop').set('mode', 'right'));
  await pay('right');
  const untilMs = Math.floor(clock.wallMs()) - 1;
  await run(all[0].keys('shop').set('mode', 'wrong'));
  await pay('wrong');
  const read = async (one) => [await idsIn(one), (await one.keys('shop').get('mode')).content];
  const folder = store.folder();
  expect(await restored(folder, { untilMs }, machines, read)).toEqual([['right'], 'right']);
  const time = new Date(untilMs).toISOString().replace('T', ' ');
  const { code, out } = await cli(['restore', folder, '--until-time', time, '--dry-run']).ended;
  expect([code, out]).toEqual([0, expect.stringContaining('left out')]);
  const late = previewRestore(folder, { untilMs: untilMs + 3_600_000 });
  await expect(late).rejects.toMatchObject(coded('ERR_INVALID_OPTION', 'The last one is from'));
});

test('commands that share an entry are listed singly, and restored together', async () => {
  const counted = (state, input) => BigInt(WALLET.commands.transfer(state, input));
  const code = { wallet: defineMachine({ ...WALLET, commands: { transfer: counted } }) };
  const { all, clock, pay, run, store } = await archiving({ code });
  for (const id of 'abc') await pay(id);
  const { transfer } = all[0].machines.wallet;
  const burst = [1, 2, 999, 4].map((cents) => transfer({ id: cents, from: 'x', to: 'y', cents }));
  await run(Promise.allSettled(burst));
  await clock.advance(2000);
  const folder = store.folder();
  const records = await historyOf(folder, { command: 'transfer' });
  expect(records.map(({ input }) => input.id)).toEqual([...'abc', 1, 2, 4]);
  const [before, last] = records.slice(-2);
  expect(last.index).toBe(before.index);
  expect(last.changes).toContainEqual(
    expect.objectContaining({ old: { cents: 94 }, value: { cents: 90 } }),
  );
  const until = last.index;
  expect(await restored(folder, { until }, code, idsIn)).toEqual([...'abc', 1]);
  const { out } = await cli(['restore', folder, '--until', `${until}`, '--dry-run']).ended;
  const lines = out.split('\n').filter((line) => line.includes("name: 'transfer'"));
  expect(lines.map((line) => line.includes('overdrawn'))).toEqual([false, true, false]);
});

test('an election ends no range early while log time is ahead of the clocks', async () => {
  const { clock, run, store, world } = await archiving({ everyMs: 2 ** 40 });
  const pay = async (id) => {
    const { wallet } = world.leader().cluster.machines;
    await run(wallet.transfer({ id, from: 'x', to: 'y', cents: 1 }));
    await clock.advance(5000);
  };
  const backMs = 100_000;
  for (const id of 'abc') world.clockOffsets.set(id, -backMs);
  await clock.advance(backMs);
  await pay('first');
  await run(world.leader().cluster.node.transferLeadership());
  await clock.advance(5000);
  await pay('second');
  const untilMs = Math.floor(clock.wallMs()) - backMs - 1000;
  await pay('wrong');
  const folder = store.folder();
  const history = await historyOf(folder, { command: 'transfer', untilMs });
  expect(history.map(({ input }) => input.id)).toEqual(['first', 'second']);
  expect(await restored(folder, { untilMs }, machines, idsIn)).toEqual(['first', 'second']);
});

test('a restore to just before a wrong migration runs the corrected one', async () => {
  const { clock, pay, run, start, store, world } = await archiving();
  await pay('before');
  const second = (migrate) => ({
    wallet: defineMachine({ ...WALLET, version: 2, previous: Wallet, migrate }),
  });
  const wrong = second((state) => void state.ledger.clear());
  for (const id of 'abc') {
    await run(world.stop(id));
    await run((await start(id, wrong)).ready());
  }
  await clock.advance(5000);
  const folder = store.folder();
  const { index, input } = (await historyOf(folder, { command: 'migrate' })).at(-1);
  expect(input).toEqual({ from: 1, to: 2 });
  const corrected = second((state) => void state.ledger.set('1', 'migrated'));
  const migrated = async (one) => {
    await expect.poll(() => idsIn(one), PATIENTLY).not.toEqual(['before']);
    return idsIn(one);
  };
  const ids = await restored(folder, { until: index }, corrected, migrated);
  expect(ids).toEqual(['before', 'migrated']);
});

test('an archive that begins after the first backups has no gap', async () => {
  const store = new MemoryBackups();
  const options = { ...(await listOf('a'))('a'), machines };
  const backups = { to: store, everyMs: 2 ** 40, keep: 5 };
  const pay = (one, id) => one.machines.wallet.transfer({ id, from: 'x', to: 'y', cents: 1 });
  const before = await open({ ...options, backups });
  await expect.poll(() => store.names('.backup'), PATIENTLY).toHaveLength(1);
  await pay(before, 'before');
  await before.close();
  await expect(historyOf(store.folder())).rejects.toThrow('logEveryMs');
  const after = await open({ ...options, backups: { ...backups, logEveryMs: 1000 } });
  await expect.poll(() => store.names('.backup'), PATIENTLY).toHaveLength(2);
  await pay(after, 'after');
  await after.close();
  expect(await historyOf(store.folder())).toMatchObject([{ input: { id: 'after' } }]);
  expect((await verify(store.folder())).findings).toEqual([]);
});

test('a data directory that was replaced by an older copy is noticed', async () => {
  const [store, copy, { lines, logger }] = [new MemoryBackups(), tempFolder(), recordingLogger()];
  const backups = { to: store, everyMs: 2 ** 40, keep: 5, logEveryMs: 1000 };
  const options = { ...(await listOf('a'))('a'), machines, backups, logger };
  async function live(name, payments, backupCount) {
    const one = await open(options);
    await expect.poll(() => store.names('.backup'), PATIENTLY).toHaveLength(backupCount);
    for (let at = 0; at < payments; at++) {
      await one.machines.wallet.transfer({ id: name, from: 'x', to: 'y', cents: 1 });
    }
    await one.close();
  }
  await live('shared', 1, 1);
  cpSync(options.data, copy, { recursive: true });
  await live('abandoned', 10, 1);
  const older = [...store.files.keys()];
  rmSync(options.data, { recursive: true });
  cpSync(copy, options.data, { recursive: true });
  await live('present', 20, 2);
  expect(lines.join()).toContain('older copy');
  await expect(previewRestore(store.folder())).rejects.toMatchObject(
    coded('ERR_WRONG_CLUSTER', 'older copy'),
  );
  for (const name of older) store.files.delete(name);
  const ids = await restored(store.folder(), {}, machines, idsIn);
  expect(ids).toEqual(['shared', ...Array(20).fill('present')]);
});

test('an idle cluster writes nothing, and a closing member archives the rest', async () => {
  const { all, clock, run, store, world } = await archiving({ code: {} });
  await clock.advance(10_000);
  const count = store.files.size;
  await clock.advance(10_000);
  expect(store.files.size).toBe(count);
  await run(all[0].keys('shop').set('last', 1));
  await run(world.close());
  const read = (one) => one.keys('shop').get('last');
  expect(await restored(store.folder(), {}, {}, read)).toMatchObject({ content: 1 });
});

test('the only member archives a write that was confirmed just before it closed', async () => {
  const store = new MemoryBackups();
  const backups = { to: store, everyMs: 2 ** 40, keep: 1, logEveryMs: 3_600_000 };
  const member = await open({ ...(await listOf('a'))('a'), backups });
  await expect.poll(() => store.names('.backup'), PATIENTLY).toHaveLength(1);
  await member.keys('shop').set('last', 1);
  await member.close();
  const read = (one) => one.keys('shop').get('last');
  expect(await restored(store.folder(), {}, {}, read)).toMatchObject({ content: 1 });
});

test('log files go with the last backup that needs them', async () => {
  const { pay, store } = await archiving({ everyMs: 4000 });
  for (let id = 0; id < 8; id++) await pay(id);
  const history = await historyOf(store.folder());
  expect(history.map(({ input }) => input.id)).toEqual(
    [0, 1, 2, 3, 4, 5, 6, 7].slice(-history.length),
  );
  expect([history.length > 1, store.names('.start.log')]).toEqual([true, []]);
  const early = previewRestore(store.folder(), { until: 3 });
  await expect(early).rejects.toMatchObject(coded('ERR_COMPACTED', '--until accepts'));
});

describe('while the store is down', () => {
  const snapshot = { everyEntries: 5, keepEntries: 0, expansionFactor: 0 };
  async function outage(more) {
    const cluster = await archiving({ node: { snapshot: { ...snapshot, ...more } } });
    cluster.store.isDown = true;
    for (let id = 0; id < 8; id++) await cluster.pay(id);
    cluster.store.isDown = false;
    await cluster.pay(8);
    await cluster.pay(9);
    return cluster;
  }

  test('writes go on, and compaction waits for the archive', async () => {
    const { lines, store } = await outage({});
    expect(await historyOf(store.folder(), { command: 'transfer' })).toHaveLength(10);
    expect(lines.filter((line) => line.includes('could not be archived'))).toHaveLength(3);
  });

  test('beyond maxHeldBytes, a new backup follows, and no reader passes the gap', async () => {
    const { clock, lines, store } = await outage({ maxHeldBytes: 1 });
    // The last payment causes a gap too, whose backup has yet to be stored.
    await clock.advance(2000);
    const folder = store.folder();
    expect(lines.join()).toContain('the archive lacks the entries');
    expect(await restored(folder, {}, machines, idsIn)).toHaveLength(10);
    await expect(historyOf(folder)).rejects.toMatchObject({ code: 'ERR_COMPACTED' });
    expect((await verify(folder)).findings[0]).toMatchObject({ code: 'ERR_COMPACTED' });
  });
});

test('a damaged or missing file is replaced by a copy, or else refused', async () => {
  const { pay, store } = await archiving();
  for (let id = 0; id < 3; id++) await pay(id);
  const folder = store.folder();
  const { index } = (await historyOf(folder, { command: 'transfer' }))[1];
  const having = store.names('.log').filter((name) => {
    const [, first, last] = /(\d+)-(\d+)(\.start)?\.log$/.exec(name).map(Number);
    return first <= index && index <= last;
  });
  for (const name of having.slice(1)) flipAt(join(folder, name), 60);
  expect(await restored(folder, {}, machines, idsIn)).toEqual([0, 1, 2]);
  flipAt(join(folder, having[0]), 60);
  const [to, begin] = [tempFolder(), { cluster: 'new', id: 'a', address: 'a' }];
  await expect(recover(folder, to, begin)).rejects.toMatchObject(
    coded('ERR_STORE_CORRUPT', 'The last --until'),
  );
  for (const name of having) rmSync(join(folder, name));
  await expect(recover(folder, to, begin)).rejects.toMatchObject({ code: 'ERR_COMPACTED' });
  expect(readdirSync(to)).toEqual([]);
});

test('the files of a cluster that was created again are not mixed with the old ones', async () => {
  const { clock, pay, startAll, store, world } = await archiving();
  await pay('old');
  const [source] = store.names('.backup')[0].split(/_(?=\d{8}T)/);
  for (const id of 'abc') world.crash(id);
  world.disks.clear();
  await startAll(() => machines);
  await clock.advance(3000);
  const folder = store.folder();
  await expect(previewRestore(folder)).rejects.toMatchObject(coded('ERR_WRONG_CLUSTER', source));
  expect(await restored(folder, { source }, machines, idsIn)).toEqual(['old']);
  const begin = ['--to', tempFolder(), '--cluster', 'new', '--id', 'a', '--address', 'a:1'];
  for (const [command, ...more] of [['verify'], ['stat'], ['dump'], ['recover', ...begin]]) {
    const log = (path) => cli(['log', command, path, '--source', source, ...more]).ended;
    expect(await log(folder), command).toMatchObject({ code: 0 });
    expect(await log(join(folder, store.names('.backup')[0])), command).toMatchObject({ code: 2 });
  }
});

test('a target is refused for anything but an archive', async () => {
  const { store } = await archiving();
  const file = join(tempFolder(), 'one.backup');
  cpSync(join(store.folder(), store.names('.backup')[0]), file);
  const args = ['restore', file, '--until', '3', '--data', tempFolder(), '--name', 'new'];
  expect(await cli(args).ended).toMatchObject({
    code: 2,
    complaint: expect.stringContaining('logEveryMs'),
  });
});

test('a mistyped folder is named as missing', async () => {
  const folder = join(tempFolder(), 'bakcups');
  const missing = coded('ERR_INVALID_OPTION', `${folder} does not exist`);
  await expect(previewRestore(folder)).rejects.toMatchObject(missing);
  await expect(previewRestore(folder, { until: 3 })).rejects.toMatchObject(missing);
  await expect(historyOf(folder)).rejects.toMatchObject(missing);
});

describe('the history', () => {
  const first = {
    transactional: true,
    state: () => ({
      total: 0,
      byId: new Map([[7, 1n]]),
      tags: new Set(),
      queue: ['p', 'q'],
      large: new LargeMap(),
    }),
    commands: {
      all(state, _input, context) {
        state.total++;
        state.byId.set(7, 2n);
        state.tags.add('a/b');
        state.queue.push(state.queue.shift());
        state.large.set('k', 1).set('k', 2);
        context.after(100, 'wipe', 'why');
      },
      fail(state) {
        state.total = 99;
        throw new Error('halfway');
      },
    },
    timers: {
      wipe(state) {
        state.large.clear();
        state.byId = new Map([[8, 3n]]);
      },
    },
  };

  test('has the old and new value of each row, of every kind of table', async () => {
    const { all, clock, run, store } = await archiving({ code: { wallet: defineMachine(first) } });
    await expect(run(all[1].machines.wallet.fail())).rejects.toThrow('halfway');
    await run(all[1].machines.wallet.all('x'.repeat(5000)));
    await clock.advance(3000);
    const folder = store.folder();
    const [command, timer, ...more] = (await historyOf(folder)).filter(
      ({ kind }) => kind !== 'migrate',
    );
    expect([command, timer, more]).toMatchObject([
      { by: 'b', kind: 'command', name: 'all', inputBytes: 5005 },
      { by: undefined, kind: 'timer', name: 'wipe', input: 'why' },
      [],
    ]);
    const sorted = ({ changes }) =>
      changes.toSorted((one, other) => (one.path < other.path ? -1 : 1));
    expect(sorted(command)).toStrictEqual([
      { path: 'byId/~=7', old: 1n, value: 2n },
      { path: 'large/k', value: 2 },
      { path: 'queue/0', old: 'p' },
      { path: 'queue/1', value: 'p' },
      { path: 'tags/a~1b', value: 'a/b' },
      { path: 'total', old: 0, value: 1 },
    ]);
    expect(sorted(timer)).toStrictEqual([
      { path: 'byId/~=7', old: 2n },
      { path: 'byId/~=8', value: 3n },
      { path: 'large/k', old: 2 },
    ]);
    const args = ['log', 'history', folder, '--machine', 'wallet'];
    const { out } = await cli([...args, '--path', 'byId/7', '--command', 'all', '--json']).ended;
    const row = { path: 'byId/~=7', old: { $bigint: '1' }, value: { $bigint: '2' } };
    expect(JSON.parse(out).changes).toEqual([row]);
    const none = await cli([...args, '--command', 'al']).ended;
    expect(none).toMatchObject({ code: 0, out: '', complaint: expect.stringContaining('all, ') });
    expect((await cli(['log', 'dump', folder]).ended).out).toContain("input: 'why'");
  });

  test('goes on through a migration, and lists its changes', async () => {
    const { clock, pay, run, start, store, world } = await archiving();
    await pay('before');
    const migrate = (state) => void state.accounts.set('z', { cents: 0 });
    const Second = defineMachine({ ...WALLET, version: 2, previous: Wallet, migrate });
    for (const id of 'abc') {
      await run(world.stop(id));
      await run((await start(id, { wallet: Second })).ready());
    }
    await clock.advance(5000);
    const { wallet } = world.running.get('a').cluster.machines;
    await run(wallet.transfer({ id: 'after', from: 'x', to: 'z', cents: 5 }));
    await clock.advance(2000);
    expect((await historyOf(store.folder(), { path: 'accounts/z/cents' })).slice(-2)).toMatchObject(
      [
        { kind: 'migrate', input: { from: 1, to: 2 }, changes: [{ value: { cents: 0 } }] },
        { name: 'transfer', changes: [{ old: { cents: 0 }, value: { cents: 5 } }] },
      ],
    );
  });

  test('lists patches and their undo, and goes on after them', async () => {
    const { all, clock, pay, run, store, world } = await archiving();
    const data = world.running.get('b').backend.data.get('wallet');
    const patch = (order) => run(data.patch({ by: 'ops', reason: 'why', ...order }));
    await run(all[0].keys('shop').set('mode', 'on'));
    await pay('first');
    const { id } = await patch({ path: '/accounts/x/cents', old: '99', value: '50' });
    await patch({ undo: id });
    await patch({ path: 'ledger/0', old: '"first"', value: '"patched"' });
    await patch({ path: 'accounts/x', old: '{"cents":99}', value: '{"cents":7}' });
    await pay('second');
    await clock.advance(2000);
    const folder = store.folder();
    const [cents, row] = ['accounts/x/cents', 'accounts/x'];
    const records = await historyOf(folder, { path: row });
    const history = records.filter(({ kind }) => kind !== 'migrate');
    expect(history.map(({ by, changes, name }) => [by, name, changes])).toEqual([
      ['a', 'transfer', [{ path: row, old: { cents: 100 }, value: { cents: 99 } }]],
      ['ops', 'patch', [{ path: cents, old: 99, value: 50 }]],
      ['ops', 'patch', [{ path: cents, old: 50, value: 99 }]],
      ['ops', 'patch', [{ path: row, old: { cents: 99 }, value: { cents: 7 } }]],
      ['a', 'transfer', [{ path: row, old: { cents: 7 }, value: { cents: 6 } }]],
    ]);
    expect(await historyOf(folder, { path: 'ledger/0', by: 'ops' })).toMatchObject([
      { input: { reason: 'why' }, changes: [{ old: 'first', value: 'patched' }] },
    ]);
  });

  test.each([
    [{ machine: 'walet' }, 'it has: '],
    [{ path: 'accounts/' }, 'empty step'],
    [{ from: 9, until: 5 }, 'ends before'],
  ])('refuses %o', async (options, text) => {
    const { store } = await archiving({ code: machines });
    await expect(historyOf(store.folder(), options)).rejects.toMatchObject(
      coded('ERR_INVALID_OPTION', text),
    );
  });
});

test.each([
  '2030-01-31T14:05:00Z',
  '2030-01-31 14:05 UTC',
  ' 2030-01-31t15:05:00.000000+01 ',
  '2030-01-31 9:35 -0430',
  '2030-01-31 15:05 Europe/Berlin',
  '20300131T140500.000Z',
  '2030-01-31 15:05 UTC +01:00',
  '2030-01-31T15:05[Europe/Berlin]',
  '2030-01-31T15:05+01:00[Europe/Berlin]',
])('the time %s is read', (text) => {
  expect(parseTime('--at', text)).toBe(Date.UTC(2030, 0, 31, 14, 5));
});

test.each([
  ['2030-01-31 14:05', 'has no time zone'],
  ['2030-01-31T15:05+02:00[Europe/Berlin]', 'does not match'],
  ['2030-02-30 14:05Z', 'is not a time'],
  ['2030-01-31 14:05 CST', 'unknown time zone'],
  ['2030-10-27 02:30 Europe/Berlin', 'change of the clocks'],
])('the time %s is refused', (text, why) => {
  expect(() => parseTime('--at', text)).toThrow(why);
});
