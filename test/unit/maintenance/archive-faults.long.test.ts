// A restore is right or refused, whatever has happened to the store, the clock or the disk.
import { cpSync, mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { defineMachine } from 'coxswain';
import { purge } from 'coxswain/cluster';
import { convert, dump, previewRestore, recover, verify } from 'coxswain/maintenance';
import { alertRules, nodeReadings } from 'coxswain/monitor';
import { ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { loadChecksum } from '../../../src/lib/checksum.ts';
import { ClusterWorld } from '../../../src/testkit/cluster/cluster-world.ts';
import {
  historyOf,
  MemoryBackups,
  ReadableBackups,
  restored,
} from '../../support/maintenance/archive.ts';
import {
  listOf,
  open,
  PATIENTLY,
  recordingLogger,
  tempFolder,
} from '../../support/open-cluster/members.ts';
import { expectAlert, metricsPage } from '../../support/scrapes.ts';

const HOUR_MS = 3_600_000;
const note = (notes, id, { index }) => void notes.set(id, index);
const NOTES = {
  transactional: true,
  state: () => new Map(),
  commands: {
    note,
    later: (_notes, id, { after }) => after(10_000, 'note', id),
    send: (_notes, id, { enqueue }) => void enqueue('mail', id),
  },
  timers: { note },
  outbox: { mail: {} },
  queries: { all: (notes) => Object.fromEntries(notes) },
};
const machines = { wallet: defineMachine(NOTES) };
const idsIn = async (cluster) => Object.keys(await cluster.machines.wallet.all());

async function archiving({ code = machines, size = 1, node = {}, ...more } = {}) {
  await loadChecksum();
  const [clock, store, { lines, logger }] = [
    new ManualClock(),
    new ReadableBackups(),
    recordingLogger(),
  ];
  const backups = { to: store, everyMs: HOUR_MS, keep: 2, logEveryMs: 1000, ...more };
  const world = new ClusterWorld({
    size,
    workers: 0,
    clock,
    logger,
    seed: 1,
    member: { backups, node },
  });
  const run = (promise) => clock.run(promise, 120_000);
  onTestFinished(() => run(world.close()));
  const member = () => world.running.get('a').cluster;
  const start = async () => {
    for (const id of world.memberIds) await run(world.start(id, code));
    await run(member().ready());
    await clock.advance(2000);
  };
  const call = async (name, id) => {
    await run(member().machines.wallet[name](id));
    await clock.advance(2000);
  };
  const restart = async (meanwhile) => {
    await run(world.stop('a'));
    await meanwhile();
    await start();
  };
  const nextIndex = () => member().node.status().applied + 1;
  await start();
  return { backups, call, clock, lines, member, nextIndex, restart, run, store, world };
}

/** The only member goes back to a copy of its disk, and runs without backups for a while. */
async function rolledBack(store, abandoned, present) {
  const [copy, { lines, logger }] = [tempFolder(), recordingLogger()];
  const backups = { to: store, everyMs: 2 ** 40, keep: 5, logEveryMs: 1000 };
  const options = { ...(await listOf('a'))('a'), machines, logger };
  async function live(id, count, backupCount) {
    const one = await open({ ...options, ...(backupCount && { backups }) });
    await expect.poll(() => store.names('.backup'), PATIENTLY).toHaveLength(backupCount || 1);
    for (let at = 0; at < count; at++) await one.machines.wallet.note(id);
    await one.close();
  }
  await live('shared', 1, 1);
  cpSync(options.data, copy, { recursive: true });
  await live('abandoned', abandoned, 1);
  rmSync(options.data, { recursive: true });
  cpSync(copy, options.data, { recursive: true });
  await live('present', present, 0);
  await live('latest', 1, store.openObject ? 2 : 1);
  return lines.join();
}

test('a file that continues another history is refused', async () => {
  const store = new MemoryBackups();
  await rolledBack(store, 2, 8);
  await expect(previewRestore(store.folder())).rejects.toThrow('two histories');
});

test('a member that can read its store notices another history, and starts again', async () => {
  const store = new ReadableBackups();
  expect(await rolledBack(store, 2, 8)).toContain('older copy');
  expect(await restored(store, {}, machines, idsIn)).toEqual(['shared', 'present', 'latest']);
});

test('a longer abandoned history is refused even without the start of the new one', async () => {
  const store = new ReadableBackups();
  await rolledBack(store, 30, 1);
  for (const name of store.names('.log').slice(-2)) store.files.delete(name);
  await expect(previewRestore(store, { until: 8 })).rejects.toThrow('two histories');
});

test('a clock that is behind for a while costs no log file', async () => {
  const { call, restart, store, world } = await archiving({ keep: 4 });
  await call('note', 'before');
  await restart(() => world.clockOffsets.set('a', -1000 * HOUR_MS));
  await call('note', 'behind');
  await restart(() => world.clockOffsets.set('a', 0));
  await call('note', 'after');
  await restart(() => world.clockOffsets.set('a', HOUR_MS));
  const records = await historyOf(store, { command: 'note' });
  expect(records.map(({ input }) => input)).toEqual(['before', 'behind', 'after']);
});

test('log files that are dated before the start of their archive are one history', async () => {
  const { call, nextIndex, store } = await archiving();
  for (const id of 'xy') await call('note', id);
  const [first] = store.names('.log');
  const ahead = first.replace(/_2020(\d{4}T)/, '_2030$1').replace(/(\.start)?\.log$/, '.start.log');
  store.files.set(ahead, store.files.get(first)).delete(first);
  expect((await previewRestore(store)).last.index).toBe(nextIndex() - 1);
});

test('a backup at the first entry of a term does not pass for an earlier one', async () => {
  const { call, clock, restart, store, world } = await archiving({ everyMs: 60_000 });
  world.clockOffsets.set('a', 45_000);
  await call('note', 'right');
  const untilMs = Math.floor(clock.wallMs()) + 44_000;
  await call('note', 'wrong');
  await restart(() => clock.advance(15_000));
  await call('note', 'later');
  expect(store.names('.backup')).toHaveLength(2);
  expect(await restored(store, { untilMs }, machines, idsIn)).toEqual(['right']);
});

test.each(['.backup', '.log'])('a store that loses a %s file gets one new backup', async (end) => {
  const { call, clock, lines, store } = await archiving({ keep: 9 });
  await call('note', 'first');
  store.files.delete(store.names(end).at(-1));
  const count = store.names('.backup').length;
  await call('note', 'second');
  await clock.advance(700_000);
  expect(lines.filter((line) => line.includes('has lost files'))).toHaveLength(1);
  expect(store.names('.backup')).toHaveLength(count + 1);
  expect(await restored(store, {}, machines, idsIn)).toEqual(['first', 'second']);
});

test('a slow upload is given up after a minute, and its retry gets more time', async () => {
  const { call, clock, lines, store } = await archiving();
  const put = store.put.bind(store);
  store.put = async (name, content, signal) => {
    await new Promise((resolve) => clock.after(90_000, resolve));
    if (!signal.aborted) await put(name, content);
  };
  await call('note', 'slow');
  await clock.advance(160_000);
  store.put = put;
  expect(lines.join()).toContain('took over 60000 ms');
  expect(await historyOf(store, { command: 'note' })).toHaveLength(1);
});

test('an unreadable newest backup is refused, and an older one is named', async () => {
  const { backups, call, clock, restart, store } = await archiving({ everyMs: 10_000, keep: 9 });
  await restart(() => Object.assign(backups, { logEveryMs: undefined }));
  await call('note', 'only in a backup');
  await clock.advance(10_000);
  const [oldest, newest] = [0, -1].map((at) => store.names('.backup').at(at));
  const sound = store.files.get(oldest);
  store.files.set(oldest, Buffer.of());
  expect((await previewRestore(store)).passedOver).toEqual([expect.stringContaining(oldest)]);
  store.files.set(oldest, sound).set(newest, Buffer.of());
  await expect(previewRestore(store)).rejects.toThrow(`${newest} is damaged`);
});

test("a restore fetches one copy of what it needs, or another member's copy", async () => {
  const { call, nextIndex, store } = await archiving({ size: 3 });
  for (const id of 'xy') await call('note', id);
  const until = nextIndex();
  for (let id = 0; id < 6; id++) await call('note', id);
  expect(await restored(store, { until }, machines, idsIn)).toEqual([...'xy']);
  const ofSecondNote = store.fetched.filter((name) => name.endsWith(`-${until - 1}.log`));
  const later = store.fetched.filter((name) => Number(/_(\d+)-/.exec(name)?.[1]) > until);
  // The last file of each member shows whether there is a second history, or a purge.
  expect([ofSecondNote.length, later.length]).toEqual([1, 3]);
  const folder = store.folder();
  for (const name of store.names('').filter((each) => each.startsWith('a_'))) {
    rmSync(join(folder, name));
    symlinkSync(name, join(folder, name));
  }
  expect(await restored(folder, {}, machines, idsIn)).toHaveLength(8);
  expect((await verify(folder)).findings[0].problem).toContain('ELOOP');
});

test.each([1000, undefined])('a purge in a gap is found with logEveryMs %s', async (logEveryMs) => {
  const { clock, member, run, store } = await archiving({ everyMs: 10_000, keep: 9, logEveryMs });
  const until = (await previewRestore(store)).last.index + 1;
  store.isDown = true;
  const { index } = await run(purge(member()));
  store.isDown = false;
  await clock.advance(12_000);
  expect(await previewRestore(store.folder(), { until })).toMatchObject({ purgedAt: index });
  expect(await previewRestore(store)).toMatchObject({ purgedAt: undefined });
});

test('the date of a purge covers a backup that is dated ahead', async () => {
  const { clock, member, restart, run, store, world } = await archiving({ everyMs: 10_000 });
  await restart(() => world.clockOffsets.set('a', 100 * HOUR_MS));
  await restart(() => world.clockOffsets.set('a', 0));
  const before = [...store.names('.backup'), ...store.names('.log')];
  const { backupsUntilMs } = await run(purge(member()));
  await clock.advance(Math.min(HOUR_MS, backupsUntilMs - clock.wallMs()));
  expect(before.filter((name) => store.files.has(name))).toEqual([]);
});

test('a purge with keys removes the earlier errors of jobs', async () => {
  const { clock, member, run, store } = await archiving({ everyMs: 10_000 });
  const errors = [new Error('ann@example.com')];
  member().every('mail', 3000, () => errors.length > 0 && Promise.reject(errors.pop()));
  await run(member().keys('users').set('bob', 1));
  const isBackedUp = async () => {
    await clock.advance(10_000);
    return store.files.get(store.names('.backup').at(-1)).includes('ann@example.com');
  };
  expect(await isBackedUp()).toBe(true);
  await run(purge(member(), { keys: ['users'] }));
  expect(await isBackedUp()).toBe(false);
});

test('context.index repeats after no restore, even in a timer that is due at once', async () => {
  const { call, member, nextIndex, run, store } = await archiving();
  await call('later', 'timer');
  const until = nextIndex();
  for (let id = 0; id < 20; id++) await call('note', 'last');
  const read = async ({ machines: { wallet } }) => {
    await wallet.note('last');
    return wallet.all();
  };
  const old = await run(read(member()));
  const first = await restored(store, { until }, machines, read);
  const second = await restored(store, { until }, machines, read);
  expect(first.timer).toBeGreaterThan(old.last);
  expect(second.timer).toBeGreaterThan(first.last);
});

test('a preview and a restore count the messages that are running too', async () => {
  const code = { wallet: defineMachine(NOTES) };
  const { call, member, nextIndex, store } = await archiving({ code });
  let finish = () => undefined;
  const hang = () =>
    new Promise((resolve) => {
      finish = resolve;
    });
  member().consume('wallet', 'mail', (id) => (id === 'running' ? hang() : undefined));
  await call('send', 'before');
  const until = nextIndex();
  for (const id of ['one', 'two', 'running']) await call('send', id);
  const { messagesHandedOut } = await previewRestore(store.folder(), { until });
  const target = { cluster: 'new', id: 'n', address: '127.0.0.1:1', until };
  const real = await recover(store.folder(), tempFolder(), target);
  finish();
  expect([messagesHandedOut, real.restored.messagesHandedOut]).toEqual([3, 3]);
});

test('verify and dump read an archive whose newest backup is damaged', async () => {
  const { call, clock, store } = await archiving({ everyMs: 10_000, keep: 9 });
  await call('note', 'first');
  await clock.advance(20_000);
  const [oldest, newest] = [0, -1].map((at) => store.names('.backup').at(at));
  store.files.set(newest, Buffer.of());
  const dumped = [];
  for await (const entry of dump(store.folder())) dumped.push(entry);
  expect(dumped).not.toEqual([]);
  store.files.set(oldest, Buffer.of());
  expect(JSON.stringify(await verify(store))).toContain(oldest);
});

test('verify names every damaged file, even if nothing can be restored', async () => {
  const { call, store } = await archiving();
  await call('note', 'first');
  const names = [...store.names('.backup'), store.names('.log').at(-1)];
  for (const name of names) store.files.set(name, Buffer.of());
  const problems = (await verify(store)).findings.map(({ problem }) => problem);
  expect(problems).toEqual(names.map((name) => expect.stringContaining(name)));
});

test('verify does not blame the disk for an archive without a backup', async () => {
  const { call, store } = await archiving();
  await call('note', 'first');
  for (const name of store.names('.backup')) store.files.delete(name);
  const advice = expect.stringContaining('Make a new backup');
  expect((await verify(store)).findings).toMatchObject([{ code: 'ERR_COMPACTED', advice }]);
});

test('a history does not begin late in silence because its oldest backup is damaged', async () => {
  const { call, clock, store } = await archiving({ everyMs: 10_000, keep: 9 });
  await call('note', 'first');
  await clock.advance(10_000);
  await call('note', 'second');
  const [oldest] = store.names('.backup');
  for (const bytes of [store.files.get(oldest).subarray(0, -9), Buffer.of()]) {
    store.files.set(oldest, bytes);
    const { message = '' } = await historyOf(store).catch((error) => error);
    expect(message).toContain(`${oldest} is damaged`);
    const from = Number(/--from (\d+)/.exec(message)[1]);
    expect(await historyOf(store, { from })).toMatchObject([{ input: 'second' }]);
  }
});

test('a response that breaks off before its first byte is requested again', async () => {
  const { call, store } = await archiving();
  await call('note', 'first');
  const [expected, openObject] = [await previewRestore(store), store.openObject.bind(store)];
  const seen = new Set();
  const next = () => Promise.reject(new Error('aborted'));
  const broken = { bytes: 1, content: { [Symbol.asyncIterator]: () => ({ next }) } };
  store.openObject = async (name, signal, maxBytes) => {
    if (seen.has(name + maxBytes)) return openObject(name, signal, maxBytes);
    seen.add(name + maxBytes);
    return broken;
  };
  expect(await previewRestore(store)).toEqual(expected);
  store.openObject = async () => broken;
  await expect(previewRestore(store)).rejects.toThrow('aborted');
});

test('the archive has no gap at the moment when a backup appears', async () => {
  const { call, clock, store } = await archiving({ everyMs: 10_000, logEveryMs: 60_000 });
  const [put, folders] = [store.put.bind(store), []];
  store.put = async (name, content) => {
    await put(name, content);
    if (name.endsWith('.backup')) folders.push(store.folder());
  };
  await call('note', 'first');
  await clock.advance(10_000);
  expect((await verify(folders[0])).findings).toEqual([]);
  expect(await historyOf(folders[0], { command: 'note' })).toHaveLength(1);
});

test.each([
  ['fails', () => Promise.reject(new Error('refused'))],
  ['hangs', () => new Promise(() => undefined)],
])('backups go on while each upload of the log %s', async (_, putLog) => {
  const { call, clock, store } = await archiving({ everyMs: 10_000, timeoutMs: 4000 });
  const put = store.put.bind(store);
  store.put = (name, content) => (name.endsWith('.log') ? putLog() : put(name, content));
  for (const id of 'xy') {
    await call('note', id);
    await clock.advance(12_000);
  }
  expect(await restored(store, {}, machines, idsIn)).toEqual([...'xy']);
});

test.each(['log', 'snapshots'])('a backup directory may contain a directory %s', async (name) => {
  const { store } = await archiving();
  const folder = store.folder();
  mkdirSync(join(folder, name));
  await expect(previewRestore(folder)).resolves.toMatchObject({ passedOver: [] });
  await expect(convert(folder)).rejects.toThrow('scheduled backups');
});

test('a history that ends before the oldest backup is refused', async () => {
  const { call, clock, nextIndex, store } = await archiving({ everyMs: 10_000 });
  await call('note', 'expired');
  const ends = [{ until: nextIndex() }, { untilMs: Math.floor(clock.wallMs()) }];
  await clock.advance(30_000);
  await call('note', 'kept');
  for (const end of ends) {
    await expect(historyOf(store, end)).rejects.toMatchObject({ code: 'ERR_COMPACTED' });
  }
  expect(await historyOf(store, { until: nextIndex() })).toHaveLength(1);
});

test('the ID of a timer that a restore has discarded is given out again', async () => {
  const { call, member, nextIndex, run, store } = await archiving();
  await call('note', 'first');
  const until = nextIndex();
  const setTimer = (cluster) => cluster.machines.wallet.later('timer');
  expect(await run(setTimer(member()))).toBe(1);
  expect(await restored(store, { until }, machines, setTimer)).toBe(1);
});

test('verify does not report files that expire while it reads', async () => {
  const { call, clock, store } = await archiving({ everyMs: 10_000 });
  for (const id of 'uvwxyz') await call('note', id);
  const before = new Map(store.files);
  await clock.advance(10_000);
  expect(store.names('')).not.toEqual(expect.arrayContaining([...before.keys()]));
  for (let requests = 1, left = 0; left <= 0; requests++) {
    const old = Object.assign(new ReadableBackups(), { files: before });
    left = requests;
    const now = () => (left-- > 0 ? old : store);
    const live = { list: () => now().list(), openObject: (...args) => now().openObject(...args) };
    expect((await verify(live)).findings).toEqual([]);
  }
});

/** Like a member with a low disk, this one keeps no entries for its archive. */
async function withRepeatedGaps() {
  const snapshot = { everyEntries: 1, expansionFactor: 0, keepEntries: 0, maxHeldBytes: 0 };
  const cluster = await archiving({ keep: 3, node: { snapshot } });
  const { call, clock, store } = cluster;
  const [put, uploads] = [store.put.bind(store), store.names('.backup')];
  store.put = (name, content) => {
    if (name.endsWith('.backup')) uploads.push(name);
    return put(name, content);
  };
  for (let id = 0; id < 30; id++) await call('note', `${id}`);
  await clock.advance(300_000);
  return { ...cluster, uploads };
}

test('repeated gaps cause few backups, and the last gap gets one too', async () => {
  const { store, uploads } = await withRepeatedGaps();
  expect(uploads.length).toBeLessThan(12);
  expect(await restored(store, {}, machines, idsIn)).toHaveLength(30);
});

test('the backups after repeated gaps replace each other, and not the oldest one', async () => {
  const { store, uploads } = await withRepeatedGaps();
  expect(uploads.length).toBeGreaterThan(3);
  expect(store.names('.backup')).toEqual([uploads[0], ...uploads.slice(-2)]);
});

test('the history of an idle cluster begins at the oldest of its equal backups', async () => {
  const { call, clock, store } = await archiving({ everyMs: 10_000, keep: 4 });
  await call('note', 'expired');
  await clock.advance(200_000);
  expect(await historyOf(store, { untilMs: Math.floor(clock.wallMs()) - 15_000 })).toEqual([]);
});

test('a gap after the files of a replaced disk is reported with their prefix', async () => {
  const { call, clock, store } = await archiving({ everyMs: 10_000 });
  const left = [...store.files];
  for (const id of 'xyz') await call('note', id).then(() => clock.advance(10_000));
  for (const [name, bytes] of left) store.files.set(name.replace(/^a_[^_]+/, 'lost'), bytes);
  const advice = 'The files of lost end before this gap';
  await expect(historyOf(store)).rejects.toThrow(advice);
  expect(JSON.stringify(await verify(store))).toContain(advice);
});

test('a download that keeps breaking off causes no advice to restore less', async () => {
  const { call, store } = await archiving();
  for (const id of 'xyz') await call('note', id);
  const openObject = store.openObject.bind(store);
  const next = () => Promise.reject(new Error('aborted'));
  const broken = { bytes: 1, content: { [Symbol.asyncIterator]: () => ({ next }) } };
  store.openObject = async (name) =>
    name === store.names('.log').at(-2) ? broken : openObject(name);
  await expect(previewRestore(store)).rejects.toThrow(/aborted$/);
});

test('a member has a reading for every ready-made rule but those of sites and jobs', async () => {
  const { call, world } = await archiving({ size: 3 });
  await call('note', 'first');
  const readings = [...world.running.values()].flatMap(({ cluster }) => [
    ...nodeReadings(cluster.node).read(),
  ]);
  const unread = alertRules().filter(({ metric }) => !readings.some(([name]) => name === metric));
  expect(unread.filter(({ name }) => !/^(sync|job)-/.test(name))).toEqual([]);
  expect(readings).toContainEqual(['backup_log_overdue', 0, 'a']);
});

test('a store that refuses the log files raises an alert', async () => {
  const { call, clock, member, store } = await archiving();
  store.isDown = true;
  await call('note', 'first');
  await clock.advance(70_000);
  await expectAlert('backup-log-overdue', metricsPage(member()));
});
