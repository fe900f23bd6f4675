// A purge, on members with real data directories.

import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createMemoryCluster, defineMachine } from 'coxswain';
import { purge } from 'coxswain/cluster';
import { KvMachine } from 'coxswain/kv';
import { previewRestore, recover, verify } from 'coxswain/maintenance';
import { createTestCluster, ManualClock } from 'coxswain/testkit';
import { describe, expect, onTestFinished, test } from 'vitest';
import { runCli } from '../../src/cli/run.ts';
import { damageable } from '../support/cluster/damageable.ts';
import { filesWith } from '../support/disk/files-with.ts';
import { historyOf, MemoryBackups, restored } from '../support/maintenance/archive.ts';
import {
  allReady,
  freeAddress,
  listOf,
  open,
  PATIENTLY,
  recordingLogger,
  tempFolder,
} from '../support/open-cluster/members.ts';
import { PREPAID, Prepaid } from '../support/open-cluster/prepaid.ts';

const SECRET = 'elm-street-12';
const ADMIN = 'admin-token-0123456789';
const WRITER = 'writer-token-0123456789';
const DAY_MS = 86_400_000;
/** Backup periods count from 1970, so a daily one would add a backup at midnight UTC. */
const PERIOD_MS = 36_500 * DAY_MS;

async function members(ids, more = {}) {
  const listed = await listOf(ids);
  const http = await freeAddress();
  const tokens = [
    { name: 'anna', token: ADMIN, may: 'admin' },
    { name: 'shop', token: WRITER, may: 'write' },
  ];
  const optionsOf = (id) => ({
    ...listed(id),
    machines: { wallet: Prepaid },
    ...(id === 'a' && { http, tokens }),
    ...more,
  });
  const all = await Promise.all([...ids].map((id) => open(optionsOf(id))));
  await allReady(all);
  const { wallet } = all[0].machines;
  await wallet.open({ name: 'ann', address: 'kept-road', cents: 1 });
  await wallet.open({ name: 'dee', address: SECRET, cents: 1 });
  const url = `http://${http}`;
  const request = async (path, body, token = ADMIN) => {
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
    const init = body && { method: 'POST', body: JSON.stringify(body) };
    const response = await fetch(`${url}/v1/${path}`, { headers, ...init });
    return { status: response.status, body: await response.json() };
  };
  return { all, a: all[0], wallet, optionsOf, dataOf: (id) => listed(id).data, url, request };
}

async function cli(...args) {
  let text = '';
  const write = (more) => {
    text += more;
  };
  const code = await runCli(args, { env: {}, print: write, complain: write, progress() {} });
  return { code, text };
}

function plant(folder, ...names) {
  for (const name of names) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), SECRET);
  }
}

const PATCHES = 'machine-data/wallet/patches';
const PATCH = { path: 'accounts/dee/address', old: SECRET, value: 'moved', reason: SECRET };

describe('a purge', () => {
  test.each([
    ['a transactional machine', Prepaid],
    ['a machine that logs commands', defineMachine(PREPAID)],
  ])('removes the log, snapshots, results, patches and history, with %s', async (_, machine) => {
    const { a, dataOf, optionsOf, request, wallet } = await members('a', {
      machines: { wallet: machine },
    });
    const users = a.keys('users');
    await users.set(SECRET, 'deleted');
    await users.set('bob', SECRET);
    await a.node.takeSnapshot();
    await users.set('bob', 'overwritten');
    await users.delete(SECRET);
    expect((await request(PATCHES, PATCH)).status).toBe(200);
    await wallet.open({ name: 'eve', address: SECRET, cents: 1 });
    // The session keeps this last result.
    expect((await wallet.erase('eve')).address).toBe(SECRET);
    await a.node.takeSnapshot();

    expect(await purge(a, { keys: ['users'] })).toMatchObject({ members: ['a'], directories: [] });
    expect(filesWith(SECRET, dataOf('a'))).toEqual([]);
    await a.close();
    expect((await verify(dataOf('a'))).findings).toEqual([]);
    const again = await open(optionsOf('a'));
    await again.ready();
    expect((await again.machines.wallet.all()).accounts.dee.address).toBe('moved');
    expect((await again.keys('users').get('bob')).content).toBe('overwritten');
    expect((await request(PATCHES)).body.entries).toMatchObject([{ id: 1, by: 'anna', path: '' }]);
    const undo = await request(PATCHES, { undo: 1, reason: 'back' });
    expect(JSON.stringify(undo.body)).toContain('a purge has removed the values of patch 1');
  });

  test("removes the earlier versions of the library's own records, and nobody's undo", async () => {
    const { a, dataOf, wallet } = await members('a');
    await wallet.erase('dee');
    const { revision } = await a.keys('flags').set('beta', 1);
    await a.keys('flags').set('beta', 2);
    for (const namespace of ['.cluster', '.jobs', '.sync', '.tables']) {
      for (const text of [SECRET, 'later']) await a.keys(namespace).set('record', text);
    }
    await purge(a);
    expect(filesWith(SECRET, dataOf('a'))).toEqual([]);
    expect((await a.keys('flags').get('beta', { revision })).content).toBe(1);
  });

  test('removes the error of the last run of a job, also of a retired one', async () => {
    const { a, dataOf, url, wallet } = await members('a');
    await wallet.erase('dee');
    const jobs = ['mail', 'retired'].map((name) =>
      a.every(name, 100, () => Promise.reject(new Error(`550 ${SECRET}`))),
    );
    const errors = async () => (await a.jobs()).map(({ lastRun }) => lastRun?.error);
    await expect.poll(errors, PATIENTLY).toEqual([`550 ${SECRET}`, `550 ${SECRET}`]);
    await Promise.all(jobs.map((job) => job.stop()));
    const flags = ['--url', url, '--token', ADMIN];
    expect((await cli('delete', '.cluster/schedules/retired', ...flags)).code).toBe(0);
    expect((await cli('purge', ...flags)).code).toBe(0);
    expect(filesWith(SECRET, dataOf('a'))).toEqual([]);
    const lastRun = { result: 'failed', error: 'a purge has removed the text of this error' };
    expect(await a.jobs()).toMatchObject([{ name: 'mail', lastRun }]);
  });

  test('removes the name of an emptied namespace', async () => {
    const { a, dataOf, wallet } = await members('a');
    await wallet.erase('dee');
    await a.keys(`customer.${SECRET}`).set('address', 1);
    await a.keys(`customer.${SECRET}`).delete('address');
    await purge(a);
    expect(filesWith(SECRET, dataOf('a'))).toEqual([]);
  });

  test('answers the retry of an earlier command with ERR_RESULT_LOST', async () => {
    const { a } = await members('a');
    const name = { session: await a.node.relay.open({}), sequence: 1, floor: 0 };
    const writes = [{ namespace: 'n', key: 'k', content: Uint8Array.of(49) }];
    const send = () => a.node.relay.propose(name, { type: 'write', writes }, {});
    const { index } = await send();
    await purge(a);
    const lost = { code: 'ERR_RESULT_LOST', outcome: 'applied', index };
    await expect(send()).rejects.toMatchObject(lost);
    expect((await a.keys('n').get('k')).version).toBe(1);
  });

  test('deletes the copies beside the store, and no file of the user', async () => {
    const { a, dataOf } = await members('a');
    const data = dataOf('a');
    const copies = ['before-replay', 'damaged-20300131T140512345Z', 'log', 'lost'];
    plant(data, ...copies.map((name) => `${name}/CURRENT`), 'snapshots/1-1-x.part');
    const own = ['damaged-notes/a', 'lost+found/a'];
    plant(data, ...own);
    const paths = ({ directories }) => directories.map(({ path }) => path).sort();
    const wanted = copies.map((name) => join(data, name));
    expect(paths(await purge(a, { dryRun: true }))).toEqual(wanted);
    expect(wanted.filter(existsSync)).toEqual(wanted);
    expect(paths(await purge(a))).toEqual(wanted);
    expect([...wanted, join(data, 'snapshots/1-1-x.part')].filter(existsSync)).toEqual([]);
    plant(data, 'log/app.log');
    expect(paths(await purge(a))).toEqual([]);
    for (const name of [...own, 'log/app.log']) expect(existsSync(join(data, name))).toBe(true);
  });

  test('names a member that is down, which finishes when it starts again', async () => {
    const { a, all, dataOf, optionsOf, wallet } = await members('abc');
    await all[2].machines.wallet.all();
    await all[2].close();
    await wallet.erase('dee');
    const stop = new AbortController();
    const waiting = purge(a, { signal: stop.signal });
    for (const id of 'ab') {
      await expect.poll(() => filesWith(SECRET, dataOf(id)), PATIENTLY).toEqual([]);
    }
    stop.abort();
    await expect(waiting).rejects.toMatchObject({ code: 'ERR_ABORTED', outcome: 'unknown' });
    const late = () => purge(a, { timeoutMs: 1000 }).catch(({ code, message }) => code + message);
    await expect.poll(late, PATIENTLY).toMatch(/^ERR_TIMEOUT.* waits for c\./);
    expect(filesWith(SECRET, dataOf('c'))).not.toEqual([]);
    await open(optionsOf('c'));
    await expect.poll(() => filesWith(SECRET, dataOf('c')), PATIENTLY).toEqual([]);
  });

  test('is refused while a machine cannot be saved, and removes nothing', async () => {
    const { machine: wallet, state } = damageable(defineMachine(PREPAID));
    const { a, dataOf } = await members('a', { machines: { wallet } });
    plant(dataOf('a'), 'lost/wallet.first');
    await a.ready();
    state().callback = () => undefined;
    await expect(a.node.takeSnapshot()).rejects.toThrow('cannot be saved');
    await expect(purge(a)).rejects.toMatchObject({ code: 'ERR_CONDITION', outcome: 'not-applied' });
    expect(existsSync(join(dataOf('a'), 'lost'))).toBe(true);
  });

  test('checks its options, and counts the pinned versions', async () => {
    const { a } = await members('a');
    await a.keys('users').set('ann', 1);
    await a.proposer.propose({ type: 'pin', namespace: 'users', key: 'ann', version: 1, tag: 't' });
    await a.keys('users').set('ann', 2);
    for (const keys of ['users', ['.cluster'], ['a/b'], ['users', 'usres']]) {
      await expect(purge(a, { keys })).rejects.toMatchObject({ code: 'ERR_INVALID_OPTION' });
    }
    await expect(purge(a, { keys: ['.cluster'] })).rejects.toThrow("'.cluster' is internal");
    await expect(purge(a, { key: 'users' })).rejects.toMatchObject({ code: 'ERR_INVALID_OPTION' });
    expect(await purge(a, { keys: ['users'] })).toMatchObject({ pinnedVersions: 1 });
  });

  test('is refused by a member that does not know it', async () => {
    const bare = await createMemoryCluster({ size: 1, stateMachine: () => KvMachine.create() });
    onTestFinished(() => bare.close());
    const refused = purge({ proposer: await bare.leader() });
    await expect(refused).rejects.toMatchObject({ code: 'ERR_VERSION_UNSUPPORTED' });
  });

  test('outlasts a crash of the leader, on the clock of a test cluster', async () => {
    const clock = new ManualClock();
    const { logger } = recordingLogger();
    const machines = { wallet: Prepaid };
    const cluster = await createTestCluster({ workers: 1, machines, clock, logger });
    onTestFinished(() => clock.run(cluster.close()));
    const leader = await clock.run(cluster.leader());
    await clock.run(cluster.crash(leader));
    let result: unknown;
    const purging = purge(cluster.workers[0]).then((done) => {
      result = done;
    });
    await clock.advance(20_000);
    expect(result).toBeUndefined();
    await clock.run(cluster.start(leader));
    await clock.run(purging);
    expect(result).toMatchObject({ members: ['a', 'b', 'c'] });
  });

  test('needs an admin, as a command, over HTTP and in a worker', async () => {
    const { dataOf, request, url, wallet } = await members('a');
    await wallet.erase('dee');
    const worker = await open({ urls: [url], token: WRITER });
    const denied = { code: 'ERR_ACCESS_DENIED' };
    await expect(purge(worker)).rejects.toMatchObject(denied);
    await expect(worker.proposer.propose({ type: 'purge' })).rejects.toMatchObject(denied);
    expect((await request('purge', {}, WRITER)).status).toBe(403);
    expect((await request('purge', { keys: 'users' })).status).toBe(400);
    const flags = ['--url', url, '--token', ADMIN];
    expect((await cli('purge', '--dry-run', ...flags)).text).toContain('would remove from a');
    expect(filesWith(SECRET, dataOf('a'))).not.toEqual([]);
    expect(await request('purge', {})).toMatchObject({ status: 200, body: { members: ['a'] } });
    expect(filesWith(SECRET, dataOf('a'))).toEqual([]);
    const text = expect.stringContaining('has removed from a');
    expect(await cli('purge', ...flags)).toEqual({ code: 0, text });
  });
});

describe('a purge and the log archive', () => {
  async function archived() {
    const to = new MemoryBackups();
    const { lines, logger } = recordingLogger();
    const backups = { to, everyMs: PERIOD_MS, keep: 2, logEveryMs: DAY_MS };
    const started = await members('a', { name: 'shop', backups, logger });
    await expect.poll(() => to.names('.backup'), PATIENTLY).toHaveLength(1);
    return { ...started, to, lines };
  }

  test('the archive has no gap, its history follows the purge, and a restore warns', async () => {
    const { a, request, to, wallet } = await archived();
    expect((await request(PATCHES, PATCH)).status).toBe(200);
    const startMs = Date.now();
    const { backupsUntilMs, index } = await purge(a);
    expect(backupsUntilMs).toBeGreaterThanOrEqual(startMs + 3 * PERIOD_MS);
    // The member that is asked refuses this undo, but it may have been on its way to the log.
    const undo = { type: 'patch', by: 'anna', reason: 'back', version: 1, undo: 1 };
    await a.proposer.propose({ type: 'machine', machine: 'wallet', call: ['', 1, undo] });
    await wallet.erase('dee');
    await a.close();
    const folder = to.folder();
    expect((await verify(folder)).findings).toEqual([]);
    const [patch, erase] = (await historyOf(folder, { path: 'accounts/dee' })).slice(-2);
    expect([patch.kind, erase.changes[0].old.address]).toEqual(['patch', 'moved']);
    const read = (cluster) => cluster.machines.wallet.all();
    const { accounts } = await restored(folder, { until: patch.index }, { wallet: Prepaid }, read);
    expect(accounts.dee.address).toBe(SECRET);
    const { text } = await cli('restore', folder, '--until', `${index}`, '--dry-run');
    expect(text).toContain(`Warning: entry ${index} is a purge`);
    expect((await previewRestore(folder, { until: index + 1 })).purgedAt).toBeUndefined();
  });

  test('a cluster that is restored to a later point repeats the purge', async () => {
    const { a, to, wallet } = await archived();
    await wallet.erase('dee');
    await purge(a);
    await a.close();
    const options = { ...(await listOf('a'))('a'), name: 'new', machines: { wallet: Prepaid } };
    await recover(to.folder(), options.data, { cluster: 'new', ...options.members[0] });
    expect(filesWith(SECRET, options.data)).not.toEqual([]);
    await open(options);
    await expect.poll(() => filesWith(SECRET, options.data), PATIENTLY).toEqual([]);
  });

  test('a cluster that gets its old name back in a second restore repeats the purge', async () => {
    const { a, optionsOf, to, wallet } = await archived();
    await wallet.erase('dee');
    await purge(a);
    await a.close();
    const options = { ...optionsOf('a'), data: tempFolder(), backups: undefined };
    const between = tempFolder();
    await recover(to.folder(), between, { cluster: 'between', ...options.members[0] });
    await recover(between, options.data, { cluster: options.name, ...options.members[0] });
    expect(filesWith(SECRET, options.data)).not.toEqual([]);
    await open(options);
    await expect.poll(() => filesWith(SECRET, options.data), PATIENTLY).toEqual([]);
  });

  test('a second purge is refused while the first waits for the store', async () => {
    const { a, to } = await archived();
    const put = to.put.bind(to);
    let goOn: (() => void) | undefined;
    to.put = async (...args) => {
      to.put = put;
      await new Promise<void>((resolve) => {
        goOn = resolve;
      });
      return put(...args);
    };
    const first = purge(a);
    await expect.poll(() => goOn, PATIENTLY).toBeDefined();
    await expect(purge(a)).rejects.toMatchObject({ code: 'ERR_QUEUE_FULL', retryable: true });
    goOn();
    expect(await first).toMatchObject({ members: ['a'] });
  });

  test('a failing store does not stop the purge', async () => {
    const { a, dataOf, lines, to, wallet } = await archived();
    to.isDown = true;
    await wallet.erase('dee');
    await purge(a);
    expect(filesWith(SECRET, dataOf('a'))).toEqual([]);
    expect(lines.join()).toContain('the log could not be archived');
  });
});
