// Schedules on a manual clock, with a store in memory that can misbehave.
import { rmSync } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { CoxswainError, MemoryStorage, type SnapshotStore } from 'coxswain';
import {
  type BackupScheduleOptions,
  type BackupStore,
  backupFolder,
  scheduleBackups,
} from 'coxswain/maintenance';
import { AlertManager, alertRules } from 'coxswain/monitor';
import { ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { World } from '../../support/cluster/nodes.ts';
import { PATIENTLY, tempFolder } from '../../support/open-cluster/members.ts';

const [MINUTE_MS, HOUR_MS] = [60_000, 3_600_000];
const named = (time: string, prefix = 'shop') => `${prefix}_${time}00.000Z.backup`;

async function setUp(present: readonly string[] = [], more: Partial<BackupScheduleOptions> = {}) {
  const [world, storage] = [new World('a'), new MemoryStorage()];
  await world.open('a', { storage });
  const node = await world.elect('a');
  await world.value(node.propose('one'));
  await world.value(node.takeSnapshot());
  onTestFinished(() => world.close());
  const objects = new Map(present.map((name) => [name, Buffer.of()]));
  const to: BackupStore = {
    put: async (name, content) => objects.set(name, await buffer(content)),
    list: async () => [...objects.keys()],
    remove: async (name) => objects.delete(name),
  };
  const errors: string[] = [];
  const quiet = () => undefined;
  const error = ({ err }: { err?: Error }, text: string) => errors.push(`${text}: ${err?.message}`);
  const logger = { debug: quiet, info: quiet, warn: quiet, error };
  // It begins at midnight on 2020-01-01, and is not the node's, so hours pass quickly.
  const clock = new ManualClock();
  const options = { node, to, everyMs: HOUR_MS, keep: 2, prefix: 'shop', clock, logger, ...more };
  const pass = async (minutes = 0) => {
    for (let minute = 0; minute <= minutes; minute++) {
      if (minute > 0) await clock.advance(MINUTE_MS);
      await world.clock.settle();
    }
  };
  const start = () => {
    const [backups, stop] = [scheduleBackups(options), new AbortController()];
    const running = backups.run(stop);
    const end = () => Promise.all([stop.abort(), running]);
    onTestFinished(async () => void (await end()));
    return { backups, end };
  };
  const names = () => [...objects.keys()].sort();
  return { clock, errors, names, node, objects, options, pass, start, storage, to, world };
}

test('a schedule makes one backup in each period, and removes only its own oldest', async () => {
  const foreign = [
    'notes.txt',
    `${named('20190101T0000')}.gpg`,
    named('20190101T0000', 'shop_2'),
    named('20199999T0000'),
  ];
  const { errors, names, pass, start } = await setUp([...foreign, named('20191231T2359')]);
  start();
  await pass(150);
  expect(names()).toEqual([...foreign, named('20200101T0100'), named('20200101T0200')].sort());
  expect(errors).toEqual([]);
});

test('restarts every 25 minutes neither put backups off nor add any', async () => {
  const { names, pass, start } = await setUp([], { keep: 9 });
  for (let run = 0; run < 5; run++) {
    const { end } = start();
    await pass(25);
    await end();
  }
  expect(names()).toEqual(['0000', '0100', '0200'].map((time) => named(`20200101T${time}`)));
});

test.each([
  ['is set after a minute', 1, []],
  ['stays behind', 99, [named('=1_20191231T0002')]],
])('a host boots with a clock that %s', async (_, wrongMinutes, added) => {
  const present = [named('20191231T2300'), named('20200101T0000')];
  const { clock, names, options, pass, start } = await setUp(present);
  const setAtMs = clock.now() + wrongMinutes * MINUTE_MS;
  options.clock = {
    now: () => clock.now(),
    wallMs: () => clock.wallMs() - (clock.now() < setAtMs ? 24 * HOUR_MS : 0),
    after: (...all) => clock.after(...all),
    soon: (callback) => clock.soon(callback),
  };
  start();
  await pass(10);
  expect(names()).toEqual([...present, ...added].slice(-2));
});

/** Five hourly backups with `keep: 5`, on a host whose clock is wrong after each boot. */
async function setUpBoots() {
  const older = ['20', '21', '22', '23'].map((hour) => named(`20191231T${hour}00`));
  const { clock, names, options, pass, start } = await setUp(older, { keep: 5 });
  let offsetMs = 0;
  options.clock = {
    now: () => clock.now(),
    wallMs: () => clock.wallMs() + offsetMs,
    after: (...all) => clock.after(...all),
    soon: (callback) => clock.soon(callback),
  };
  let running = start();
  await pass(1);
  const boot = async (wrongMs: (trueMs: number) => number, wrongMinutes: number) => {
    await running.end();
    offsetMs = wrongMs(clock.wallMs()) - clock.wallMs();
    running = start();
    await pass(wrongMinutes);
    offsetMs = 0;
  };
  return { before: names(), boot, names, pass };
}

// Until the clock returns, its backup takes a place. So the oldest backup may go a period early.
test.each([
  ['in 1970', () => 0],
  ['a day behind', (ms) => ms - 24 * HOUR_MS],
  ['two hours behind', (ms) => ms - 2 * HOUR_MS],
  ['eight hours ahead', (ms) => ms + 8 * HOUR_MS],
])('despite boots with a clock %s, one older backup expires per period', async (_, wrong) => {
  const { before, boot, names, pass } = await setUpBoots();
  for (let hour = 0; hour <= 5; hour++) {
    for (let boots = 0; boots < 3; boots++) {
      await boot(wrong, 5);
      await pass(5);
    }
    const left = before.filter((name) => names().includes(name));
    expect([before.slice(hour), before.slice(hour + 1)]).toContainEqual(left);
    expect(names().length).toBeLessThanOrEqual(4 * 5);
    await pass(30);
  }
  await pass(4 * 60);
  expect(names()).toHaveLength(5);
});

test('backups expire by the date of a purge if the clock stays wrong after boots', async () => {
  const { before, boot, names, pass } = await setUpBoots();
  await pass(54);
  for (let hour = 0; hour < 3; hour++) {
    await boot(() => 0, 10);
    await pass(50);
  }
  await boot(() => 0, 125);
  expect(before.filter((name) => names().includes(name))).toEqual([]);
});

test('a failed upload that left a part behind does not count, and removes nothing', async () => {
  const old = named('20190101T0000');
  const { errors, names, objects, pass, start, to } = await setUp([old], { keep: 1 });
  const { put } = to;
  to.put = async (name, content) => {
    objects.set(name, (await buffer(content)).subarray(0, 9));
    throw new Error('the quota is used up');
  };
  const { backups } = start();
  await pass(1);
  expect(errors).toEqual(Array(2).fill(expect.stringContaining('the quota is used up')));
  expect(names()).toContain(old);
  expect(backups.lastBackupAt).toBe(Date.UTC(2019, 0, 1));
  to.put = put;
  await pass(1);
  expect(names()).toEqual([named('20200101T0002')]);
});

test('the end of an outage is logged once, even if no upload is due', async () => {
  const lines = [];
  const log = ({ recovered }) => lines.push(recovered);
  const logger = { debug() {}, info: log, warn: log, error: log };
  const { pass, start, to } = await setUp([named('20200101T0000')], { logger });
  const { list } = to;
  to.list = () => Promise.reject(new Error('503'));
  start();
  await pass();
  to.list = list;
  await pass(30);
  expect(lines).toEqual([undefined, true]);
});

test('a put that resolves without reading the backup does not count', async () => {
  const { errors, objects, pass, start, to } = await setUp();
  to.put = async (name) => objects.set(name, Buffer.of());
  const { backups } = start();
  await pass(1);
  expect(errors[0]).toContain('put resolved before it had read the whole backup');
  expect(backups.lastBackupAt).toBeUndefined();
});

test('a damaged snapshot never becomes a backup', async () => {
  const { errors, names, pass, start, storage } = await setUp();
  const read = storage.snapshots.read.bind(storage.snapshots);
  storage.snapshots.read = async function* (id) {
    const bytes = await buffer(read(id));
    yield bytes.with(-20, (bytes.at(-20) ?? 0) ^ 1);
  } satisfies SnapshotStore['read'];
  start();
  await pass();
  expect(errors).toEqual([expect.stringMatching(/a backup failed.*(damaged|checksum)/)]);
  expect(names()).toEqual([]);
});

test('a backup whose snapshot was replaced on the way is repeated at once', async () => {
  const { errors, names, pass, start, storage } = await setUp();
  const { read } = storage.snapshots;
  storage.snapshots.read = () => {
    storage.snapshots.read = read;
    throw new CoxswainError('ERR_COMPACTED', 'the snapshot is gone');
  };
  start();
  await pass();
  expect([errors, names()]).toEqual([[], ['shop_20200101T000000.001Z.backup']]);
});

test('a list that returns other names is reported, and causes no further uploads', async () => {
  const { errors, names, pass, start, to } = await setUp();
  to.list = async () => names().map((name) => `backups/${name}`);
  const { backups } = start();
  await pass(30);
  expect(errors).toEqual([expect.stringContaining('list does not return its name')]);
  expect([names().length, backups.lastBackupAt]).toEqual([1, undefined]);
});

test('a store that cannot remove still gets new backups', async () => {
  const { errors, names, pass, start, to } = await setUp([], { keep: 1 });
  to.remove = () => Promise.reject(new Error('access denied'));
  start();
  await pass(61);
  expect(names()).toHaveLength(2);
  expect(errors).toEqual([expect.stringMatching(/could not be removed: access denied/)]);
});

test('backup-overdue fires when there is no backup, and when the last is too old', async () => {
  const { clock, pass, start, to } = await setUp();
  const { put } = to;
  const refuse = () => Promise.reject(new Error('access denied'));
  to.put = refuse;
  const { backups, end } = start();
  const sources = [backups];
  await using alerts = new AlertManager({ clock, rules: alertRules(), sources, everyMs: 60_000 });
  const after = async (minutes: number) => {
    await pass(minutes);
    return alerts.active().map(({ rule }) => rule.name);
  };
  expect(await after(12)).toEqual(['backup-overdue']);
  to.put = put;
  expect(await after(4)).toEqual([]);
  to.put = refuse;
  expect(await after(90)).toEqual([]);
  expect(await after(10)).toEqual(['backup-overdue']);
  await end();
  expect(await after(3)).toEqual([]);
  expect(backups.collect()).toEqual([]);
});

test('whileLeader runs a schedule, whose names begin with the id of the cluster', async () => {
  const { names, node, options, world } = await setUp([], { prefix: undefined });
  const backups = scheduleBackups(options);
  const ended = node.whileLeader((leadership) => backups.run(leadership)).catch(({ code }) => code);
  await world.clock.until(() => backups.lastBackupAt !== undefined);
  const prefix = `${node.status().cluster}-a-${node.owner.stores().get('a')}`;
  expect(names()).toEqual([named('20200101T0000', prefix)]);
  await expect(backups.run(new AbortController())).rejects.toThrow('running already');
  await world.close();
  expect(await ended).toBe('ERR_CLOSED');
});

test('a cluster that starts again on an empty disk removes no backup of the lost one', async () => {
  const lost = await setUp([], { prefix: undefined });
  lost.start();
  await lost.pass(61);
  const { names, node, pass, start } = await setUp(lost.names(), { prefix: undefined });
  expect(node.status().cluster).toBe(lost.node.status().cluster);
  start();
  await pass(241);
  expect(names()).toEqual(expect.arrayContaining(lost.names()));
  expect(names()).toHaveLength(4);
});

test('a directory that vanishes makes its backups overdue at once', async () => {
  const folder = tempFolder();
  const { clock, errors, start } = await setUp([], { to: backupFolder(folder) });
  const { backups } = start();
  await expect.poll(() => backups.lastBackupAt, PATIENTLY).toBeDefined();
  rmSync(folder, { recursive: true });
  await expect
    .poll(() => clock.advance(10_000).then(() => errors.join()), PATIENTLY)
    .toContain('has vanished');
  expect(backups.lastBackupAt).toBeUndefined();
});

test('scheduleBackups names the option that is wrong', async () => {
  const { options } = await setUp();
  const wrong = {
    keep: 0,
    everyMs: '1h',
    to: '/mnt/backups',
    node: undefined,
    prefix: '',
    evry: 1,
  };
  for (const [name, value] of Object.entries(wrong)) {
    expect(() => scheduleBackups({ ...options, [name]: value })).toThrow(name);
  }
  await expect(scheduleBackups(options).run(undefined as never)).rejects.toThrow('run: signal');
});

test('a backup that a wrong clock has dated ahead does not stand for its period', async () => {
  const { names, objects, pass, start } = await setUp([
    named('20200101T0130'),
    named('20200101T0200'),
  ]);
  start();
  await pass(1);
  for (const hour of ['01', '02']) {
    await pass(60);
    const made = names().filter((name) => objects.get(name)?.length !== 0);
    expect(made.at(-1)).toContain(`T${hour}`);
  }
});

test('a backup that a wrong clock has dated ahead pushes out no other, and expires', async () => {
  const { names, pass, start } = await setUp([named('20200101T0130')]);
  start();
  await pass(61);
  expect(names()).toContain(named('20200101T0000', 'shop_=1'));
  await pass(60);
  expect(names()).toEqual(['0100', '0200'].map((time) => named(`20200101T${time}`, 'shop_=1')));
});

test('a backup that the schedule has only found does not push out the last other one', async () => {
  const found = [named('20191231T2300'), named('20200101T0030')];
  const { names, pass, start } = await setUp(found, { keep: 1 });
  await pass(40);
  start();
  await pass(1);
  expect(names()).toEqual(found);
  await pass(20);
  expect(names()).toEqual([named('20200101T0100')]);
});

test('a listing that fails after the upload does not put off the removal', async () => {
  const { errors, names, pass, start, to } = await setUp([named('20191231T2300')], { keep: 1 });
  to.list = async () => {
    if (names().length === 2 && errors.length === 0) throw new Error('the store is busy');
    return names();
  };
  start();
  await pass(2);
  expect([errors.length, names()]).toEqual([1, [named('20200101T0000')]]);
});

test('a schedule that starts removes the surplus that an interrupted one has left', async () => {
  const found = ['20191231T2200', '20191231T2300', '20200101T0000'].map((time) => named(time));
  const { names, pass, start } = await setUp(found);
  start();
  await pass(1);
  expect(names()).toEqual(found.slice(1));
});

test.each([1, 2])('a failed removal does not fill a store for good, with keep %i', async (keep) => {
  const { errors, names, objects, pass, start, to } = await setUp([], { keep });
  const { put, remove } = to;
  to.put = (...all) => (objects.size > keep ? Promise.reject(new Error('no room')) : put(...all));
  to.remove = (...all) => (errors.length > 0 ? remove(...all) : Promise.reject(new Error('busy')));
  start();
  await pass(241);
  expect([errors.length, names().length, names().at(-1)]).toEqual([
    2,
    keep,
    named('20200101T0400'),
  ]);
});

test('backups that 0.5 has dated ahead displace no other backup or log file', async () => {
  const ahead = [named('20300101T0000'), named('20300101T0100')];
  const timely = [named('20191231T2300'), 'shop_20191231T230010.000Z_8-9.log'];
  const { names, pass, start } = await setUp([...ahead, named('20191231T2200'), ...timely]);
  const { end } = start();
  await pass(1);
  await end();
  start();
  await pass(1);
  expect(names()).toEqual([...timely, ...ahead, named('20200101T0000', 'shop_=1')]);
  await pass(60);
  expect(names()).toEqual(['0000', '0100'].map((time) => named(`20200101T${time}`, 'shop_=1')));
});

test.each([
  ['refuses everything', () => undefined],
  ['keeps a part of each upload', (objects, name) => objects.set(name, Buffer.of())],
])('after a restart, the last confirmed backup stays in a store that %s', async (_, store) => {
  const [confirmed, ...failed] = ['2200', '2300', '2301'].map((time) => named(`20191231T${time}`));
  const { names, objects, pass, start, to } = await setUp([confirmed, ...failed], { keep: 1 });
  to.put = async (name) => {
    store(objects, name);
    throw new Error('504');
  };
  start();
  await pass(35);
  expect(names()).toContain(confirmed);
  expect(names().length).toBeLessThan(5);
});

test('uploads whose answers were lost push out one older backup at most', async () => {
  const older = ['2100', '2200', '2300'].map((time) => named(`20191231T${time}`));
  const { names, pass, start, to } = await setUp(older, { keep: 3 });
  const { put } = to;
  to.put = (...all) => put(...all).then(() => Promise.reject(new Error('504')));
  const { end } = start();
  await pass(5);
  await end();
  start();
  await pass(1);
  expect(names()).toEqual([...older.slice(1), named('20200101T0005')]);
});

test('the checks within a period list only the files since the last backup', async () => {
  const { errors, names, pass, start, to } = await setUp([named('20191231T2300')]);
  start();
  await pass(1);
  const listed = [];
  to.listPrefix = async (prefix) => {
    listed.push(names().filter((name) => name.startsWith(prefix)));
    return listed.at(-1);
  };
  await pass(5);
  expect([errors, listed]).toEqual([[], [[named('20200101T0000')]]]);
});
