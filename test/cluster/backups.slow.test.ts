import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { systemClock } from 'coxswain';
import { openCluster } from 'coxswain/cluster';
import { backupFolder, recover, verify } from 'coxswain/maintenance';
import { expect, onTestFinished, test, vi } from 'vitest';
import { fetchSigned } from '../support/http/own-token.ts';
import {
  allReady,
  freeAddress,
  listOf,
  open,
  PATIENTLY,
  recordingLogger,
  tempFolder,
} from '../support/open-cluster/members.ts';
import { expectAlert } from '../support/scrapes.ts';

const DAY_MS = 86_400_000;
const onDay = (day: number) => ({
  ...systemClock,
  wallMs: () => day * DAY_MS + (systemClock.now() % 1e7),
});

test('old backups are removed, but those from before a lost disk can be recovered', async () => {
  const [member, folder] = [(await listOf('a'))('a'), tempFolder()];
  const backups = { folder, everyMs: DAY_MS, keep: 2 };
  const names = () =>
    readdirSync(folder)
      .filter((name) => !name.startsWith('.'))
      .map((name) => name.replace(/^a_.*_|T[\d.]+Z\.backup$/g, ''))
      .sort();
  const run = async (day: number, expected: string[]) => {
    const cluster = await open({ ...member, backups, clock: onDay(day) });
    await expect.poll(names, PATIENTLY).toEqual([...expected, 'notes']);
    await cluster.keys('flags').set('day', day);
    await cluster.close();
  };
  mkdirSync(join(folder, 'notes'));
  await run(1, ['19700102']);
  await run(2, ['19700102', '19700103']);
  await run(3, ['19700103', '19700104']);
  rmSync(member.data, { recursive: true });
  await run(4, ['19700103', '19700104', '19700105']);
  await run(5, ['19700103', '19700104', '19700105', '19700106']);

  const last = join(folder, readdirSync(folder).find((name) => name.includes('19700104')) ?? '');
  const data = join(tempFolder(), 'a');
  await recover(last, data, { cluster: 'again', ...member.members[0] });
  const again = await open({ ...member, data, name: 'again' });
  expect((await again.keys('flags').get('day'))?.content).toBe(2);
});

test('a restored cluster with the same name removes no backup of its ancestor', async () => {
  const [member, folder] = [(await listOf('a'))('a'), tempFolder()];
  const backups = { folder, everyMs: DAY_MS, keep: 1 };
  const names = () => readdirSync(folder).filter((name) => name.endsWith('.backup'));
  const run = async (day: number, options: object) => {
    const cluster = await open({ ...member, ...options, backups, clock: onDay(day) });
    await expect.poll(() => names().join(), PATIENTLY).toContain(`1970010${day + 1}`);
    return cluster;
  };
  const restore = async (name: string, from: string) => {
    const data = join(tempFolder(), 'a');
    await recover(join(folder, from), data, { cluster: name, ...member.members[0] });
    return { data, name };
  };
  await (await run(1, {})).close();
  const [first = ''] = names();
  const [one, other] = [await restore('again', first), await restore('again', first)];
  await (await run(2, one)).close();
  const earlier = names();
  await (await run(3, other)).close();
  await run(4, other);
  // A member removes its own old backup last.
  await expect.poll(() => names().join(), PATIENTLY).not.toContain('19700104');
  expect(names()).toEqual(expect.arrayContaining(earlier));
});

test('the files of a lost disk expire, and leave no gap', async () => {
  const [member, folder] = [await listOf('abc'), tempFolder()];
  const backups = { folder, everyMs: 1000, keep: 2, logEveryMs: 1000 };
  const start = (id: string) => open({ ...member(id), backups, replaceAfterMs: 1000 });
  const [a, b, c] = await Promise.all([start('a'), start('b'), start('c')]);
  await c.ready();
  const prefix = `c_${c.node.owner.stores().get('c')}`;
  const left = () => readdirSync(folder).filter((name) => name.includes(prefix));
  await expect.poll(() => left().join(), PATIENTLY).toContain('.backup');
  await c.close();
  rmSync(member('c').data, { recursive: true });
  const next = await start('c');
  await expect.poll(left, PATIENTLY).toEqual([]);
  await Promise.all([a, b, next].map((each) => each.close()));
  expect((await verify(folder)).findings).toEqual([]);
});

test('after a restart, no backup goes to the mount point of a missing share', async () => {
  const [member, folder, share] = [
    (await listOf('a'))('a'),
    tempFolder(),
    join(tempFolder(), 'share'),
  ];
  const [{ lines, logger }, http] = [recordingLogger(), await freeAddress()];
  const options = { ...member, backups: { folder, everyMs: 1000, keep: 2 }, logger, http };
  const before = await open(options);
  await expect.poll(() => existsSync(join(member.data, 'backups.json')), PATIENTLY).toBe(true);
  await before.close();
  renameSync(folder, share);
  mkdirSync(folder);
  const cluster = await open(options);
  await expect.poll(() => lines.join(), PATIENTLY).toContain('a backup failed');
  await cluster.keys('flags').set('beta', true);
  expect(readdirSync(folder)).toEqual([]);
  await expectAlert('backup-overdue', await (await fetchSigned(`http://${http}/metrics`)).text());
  renameSync(share, folder);
  const earlier = readdirSync(folder);
  const added = () => readdirSync(folder).filter((name) => !earlier.includes(name));
  await expect.poll(() => added().join(), PATIENTLY).toContain('.backup');
});

/** Three members make backups for some periods. Then c loses its disk. */
async function afterLossOfC(folderOf: (id: string) => string) {
  const listed = await listOf('abc');
  const optionsOf = (id: string, folder = folderOf(id)) => {
    return { ...listed(id), replaceAfterMs: 1000, backups: { folder, everyMs: 1000, keep: 9 } };
  };
  const running = await Promise.all([...'abc'].map((id) => open(optionsOf(id))));
  await allReady(running);
  const fewest = () => Math.min(...[...'abc'].map((id) => backupsOf(id, folderOf(id)).length));
  await expect.poll(fewest, PATIENTLY).toBeGreaterThan(2);
  await running[2].close();
  rmSync(listed('c').data, { recursive: true });
  return optionsOf;
}

function backupsOf(id: string, folder: string): string[] {
  const names = existsSync(folder) ? readdirSync(folder) : [];
  return names.filter((name) => name.startsWith(id) && name.endsWith('.backup'));
}

test('a member with a new disk makes no backup in place of a missing share', async () => {
  const [folder, share] = [join(tempFolder(), 'shop'), join(tempFolder(), 'share')];
  const optionsOf = await afterLossOfC(() => folder);
  renameSync(folder, share);
  const { lines, logger } = recordingLogger();
  const c = await open({ ...optionsOf('c'), logger });
  await expect.poll(() => lines.join(), PATIENTLY).toContain('mount that share');
  expect(existsSync(folder)).toBe(false);
  await c.close();
  const another = join(tempFolder(), 'new');
  await open(optionsOf('c', another));
  await expect.poll(() => backupsOf('c', another), PATIENTLY).not.toEqual([]);
});

test('a new host creates the directory that its member has not shared with all', async () => {
  const root = tempFolder();
  const optionsOf = await afterLossOfC((id) => join(root, id === 'a' ? 'one' : 'two'));
  renameSync(join(root, 'two'), join(root, 'lost'));
  await open(optionsOf('c'));
  await expect.poll(() => backupsOf('c', join(root, 'two')), PATIENTLY).not.toEqual([]);
});

test('a backup that fails is logged and shows in /metrics, and writes go on', async () => {
  const folder = join(tempFolder(), 'file');
  writeFileSync(folder, '');
  const { lines, logger } = recordingLogger();
  const backups = { folder, everyMs: DAY_MS, keep: 1 };
  const http = await freeAddress();
  const cluster = await open({ ...(await listOf('a'))('a'), backups, logger, http });
  await expect.poll(() => lines.join(), PATIENTLY).toContain('a backup failed');
  await expect(cluster.keys('flags').set('beta', true)).resolves.toBeDefined();
  const metrics = await (await fetchSigned(`http://${http}/metrics`)).text();
  expect(metrics).toMatch(/^coxswain_backup_age_seconds\{.*member="a"\} \d{10}/m);
  expect(metrics).toMatch(/^coxswain_backup_period_seconds\{.*\} 86400$/m);
  await expectAlert('backup-overdue', metrics);
});

test('openCluster refuses wrong backups, and creates nothing', async () => {
  const data = join(tempFolder(), 'a');
  const good = { folder: `${data}-backups`, everyMs: DAY_MS, keep: 7 };
  const wrong = [{ keep: 0 }, { keep: undefined }, { everyMs: '1d' }, { every: 1 }, { folder: '' }];
  for (const change of [...wrong, { folder: join(data, 'backups') }, { to: backupFolder('x') }]) {
    const backups = { ...good, ...change };
    await expect(openCluster({ data, backups })).rejects.toThrow(/^backups/);
  }
  await expect(openCluster({ data: ':memory:', backups: good })).rejects.toThrow('none, without');
  expect(existsSync(data)).toBe(false);
});

test('variables complete the option backups, and an error names a wrong one', async () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  const [member, ignored, folder] = [(await listOf('a'))('a'), tempFolder(), tempFolder()];
  vi.stubEnv('COXSWAIN_BACKUP_FOLDER', ignored);
  await expect(openCluster(member)).rejects.toThrow('set COXSWAIN_BACKUP_EVERY_MS');
  vi.stubEnv('COXSWAIN_BACKUP_EVERY_MS', '1d');
  await expect(openCluster(member)).rejects.toThrow('COXSWAIN_BACKUP_EVERY_MS is "1d"');
  vi.stubEnv('COXSWAIN_BACKUP_EVERY_MS', `${DAY_MS}`);
  vi.stubEnv('COXSWAIN_BACKUP_KEEP', '7');
  await open({ ...member, backups: { to: backupFolder(folder) } });
  await expect.poll(() => readdirSync(folder).join(), PATIENTLY).toMatch(/\.backup$/);
  expect(readdirSync(ignored)).toEqual([]);
});
