// Three processes under load: a wrong command, a crash of the leader, the history of the affected
// rows, a restore to the second before the command, and a purge.
import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { purge } from 'coxswain/cluster';
import { previewRestore } from 'coxswain/maintenance';
import { expect, onTestFinished, test } from 'vitest';
import { bundle } from '../support/bundle.ts';
import { filesWith } from '../support/disk/files-with.ts';
import { historyOf, restored } from '../support/maintenance/archive.ts';
import { Fleet } from '../support/open-cluster/fleet.ts';
import { open } from '../support/open-cluster/members.ts';
import { Prepaid } from '../support/open-cluster/prepaid.ts';

const SOURCE = 'test/support/open-cluster/prepaid-process';
const program = join(await bundle([`${SOURCE}.ts`]), `${SOURCE}.mjs`);
const LONG = { timeout: 60_000, interval: 100 };
const WAIT = { timeoutMs: 60_000 };
const ERASED = '12 Elm Street';
const machines = { wallet: Prepaid };
const sumOf = ({ accounts }) => Object.values(accounts).reduce((sum, { cents }) => sum + cents, 0);

test('a mistake is found and undone, and an erased address leaves every member', async () => {
  const fleet = new Fleet(program);
  const backups = join(fleet.root, 'backups');
  mkdirSync(backups);
  fleet.env = {
    COXSWAIN_BACKUP_FOLDER: backups,
    COXSWAIN_BACKUP_EVERY_MS: '86400000',
    COXSWAIN_BACKUP_KEEP: '7',
    COXSWAIN_BACKUP_LOG_EVERY_MS: '1000',
  };
  await fleet.list('abc');
  fleet.spawn('abc');
  for (const id of 'abc') fleet.serving.add(id);
  const worker = await open({ urls: [...'abc'].map((id) => fleet.url(id, 'http')), machines });
  const { wallet } = worker.machines;
  const plans = { ann: 'free', bob: 'paid', cy: 'free', dee: 'paid' };
  for (const [name, plan] of Object.entries(plans)) {
    const address = name === 'dee' ? ERASED : `the house of ${name}`;
    await wallet.open({ name, plan, address, cents: 10_000 }, WAIT);
  }
  await worker.keys('addresses').set('dee', ERASED);
  const countBackups = () => readdirSync(backups).filter((name) => /\.backup$/.test(name)).length;
  await expect.poll(countBackups, LONG).toBeGreaterThanOrEqual(3);

  const transfers = [];
  let isOn = true;
  onTestFinished(() => {
    isOn = false;
  });
  const names = ['ann', 'bob', 'cy'];
  const load = Promise.all(
    names.map(async (from, at) => {
      for (let count = 0; isOn; count++) {
        const [id, sentMs] = [`${from}-${count}`, Date.now()];
        await wallet.transfer({ from, to: names[(at + 1) % 3], id }, WAIT).catch((error) => {
          if (error.code !== 'ERR_RESULT_LOST') throw error;
        });
        transfers.push({ id, sentMs, confirmedMs: Date.now() });
        // Without a pause, the load would take a whole core from the members.
        await pause(10);
      }
    }),
  );
  const goesOn = async (ms = 0) => {
    const wanted = transfers.length + 30;
    await expect.poll(() => transfers.length, LONG).toBeGreaterThan(wanted);
    const fromMs = Date.now() + ms;
    await expect.poll(() => transfers.at(-1).sentMs, LONG).toBeGreaterThan(fromMs);
  };

  await goesOn(1200);
  await wallet.chargeFee('free', WAIT);
  const leader = await fleet.leaderOf(3);
  await fleet.stop(leader, 'SIGKILL');
  await goesOn();
  fleet.spawn(leader);

  const fees = () => historyOf(backups, { command: 'chargeFee' });
  await expect.poll(fees, LONG).toHaveLength(1);
  const [{ atMs, changes, input }] = await fees();
  expect(input).toBe('free');
  expect(changes.map(({ old, path, value }) => [path, old.cents - value.cents])).toEqual([
    ['accounts/ann', 500],
    ['accounts/cy', 500],
  ]);

  const untilMs = atMs - 1000;
  const read = (cluster) => cluster.machines.wallet.all(undefined, WAIT);
  const before = await restored(backups, { untilMs }, machines, read);
  const idsOf = (isWanted) => transfers.filter(isWanted).map(({ id }) => id);
  // Log time and the clock of this process may differ a little.
  const earlier = idsOf(({ confirmedMs }) => confirmedMs < untilMs - 100);
  expect(sumOf(before)).toBe(40_000);
  expect(earlier.length).toBeGreaterThan(30);
  expect(before.ids).toEqual(expect.arrayContaining(earlier));
  expect(idsOf(({ id, sentMs }) => sentMs > untilMs + 100 && before.ids.includes(id))).toEqual([]);

  await wallet.erase('dee', WAIT);
  await worker.keys('addresses').delete('dee');
  for (const id of 'abc') expect(filesWith(ERASED, fleet.folder(id)), id).not.toEqual([]);
  const { index, members } = await purge(worker, { keys: ['addresses'], timeoutMs: 120_000 });
  expect(members).toEqual(['a', 'b', 'c']);
  for (const id of 'abc') {
    expect(filesWith(ERASED, fleet.folder(id))).toEqual([]);
    expect(filesWith('the house of ann', fleet.folder(id))).not.toEqual([]);
  }

  await goesOn();
  isOn = false;
  await load;
  const after = await read(worker);
  expect(sumOf(after)).toBe(30_000 - 2 * 500);
  expect(after.ids.sort()).toEqual(idsOf(() => true).sort());
  expect((await previewRestore(backups, { untilMs })).purgedAt).toBe(index);
});
