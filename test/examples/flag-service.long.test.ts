// The example flag service through its whole life, in real processes and under load. Between the
// stages nothing changes but environment variables, and once the release of the service.
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, expect, test } from 'vitest';
import { bundle } from '../support/bundle.ts';
import { Fleet, Load } from '../support/open-cluster/fleet.ts';
import { PATIENTLY } from '../support/open-cluster/members.ts';
import { prepareExample } from '../support/run-example.ts';

const EXAMPLE = 'examples/18-flag-service';
const built = await bundle([`${EXAMPLE}/server.ts`, 'src/cli/main.ts']);
const earlier = await bundleEarlierRelease();
const runExample = await prepareExample('18-flag-service');

/** The example without the command `discontinue`. */
async function bundleEarlierRelease() {
  const folder = mkdtempSync(join(tmpdir(), 'coxswain-earlier-'));
  afterAll(() => rmSync(folder, { recursive: true }));
  for (const name of ['app.ts', 'error-response.ts', 'server.ts']) {
    const source = readFileSync(join(EXAMPLE, name), 'utf8');
    writeFileSync(join(folder, name), source.replace(/^.*discontinue.*\n/gm, ''));
  }
  return join(await bundle(['server.ts'], folder), 'server.mjs');
}

const coxswain = (...args: string[]) =>
  promisify(execFile)(process.execPath, [join(built, 'src/cli/main.mjs'), ...args]);

async function expectFlags(fleet: Fleet, id: string, names: readonly string[]) {
  const missing = async () => {
    const { body } = await fleet.call(id, 'GET', '/flags');
    return names.filter((name) => body[name] === undefined);
  };
  // A site whose peer was down for all of its retries tries again only after a minute.
  await expect.poll(missing, { timeout: 120_000, interval: 100 }).toEqual([]);
}

async function expectNothingLost(fleet: Fleet, load: Load) {
  const [flags, items] = [[...load.flags], [...load.items]];
  for (const id of fleet.serving) {
    await expectFlags(fleet, id, flags);
    const { body } = await fleet.call(id, 'GET', '/stock');
    expect(items.filter((name) => body[name] !== 1)).toEqual([]);
  }
}

/** How often the report of each second since `fromMs` was written, for those that exist. */
async function reportVersions(fleet: Fleet, id: string, fromMs: number) {
  const versions = [];
  for (let ms = fromMs - (fromMs % 1000), untilMs = Date.now(); ms <= untilMs; ms += 1000) {
    const { body, status } = await fleet.call(id, 'GET', `/reports/${new Date(ms).toISOString()}`);
    if (status !== 404) versions.push(body.version);
  }
  return versions;
}

test('the flag service loses no write and repeats no report in its whole life', async () => {
  const [main, load, beganMs] = [new Fleet(earlier), new Load(), Date.now()];
  const stage = async (name: string) => {
    main.log += `--- ${name} is done after ${Date.now() - beganMs} ms\n`;
    await load.goesOn();
    await expectNothingLost(main, load);
  };

  await main.list('a');
  await main.start('a');
  load.start(main);
  await stage('one process');

  await main.list('abc');
  main.spawn('bc');
  await main.roll('a');
  await main.ready('bc');
  await main.leaderOf(3);
  await stage('three');

  await main.list('abcde');
  main.spawn('de');
  await main.roll('abc');
  await main.ready('de');
  const leader = await main.leaderOf(5);
  await stage('five');

  await main.stop(leader, 'SIGKILL');
  await load.goesOn();
  await main.start(leader);
  await stage('kill -9 of the leader');

  const unlucky = await main.leaderOf(5);
  await main.stop(unlucky, 'SIGKILL');
  rmSync(main.folder(unlucky), { recursive: true });
  await main.start(unlucky);
  await main.leaderOf(5);
  await stage('a lost disk');

  main.program = join(built, EXAMPLE, 'server.mjs');
  await main.call('a', 'POST', '/stock/tea', 5);
  await main.roll('abcde');
  const discontinue = () => main.call('a', 'DELETE', '/stock/tea');
  await expect.poll(discontinue, PATIENTLY).toEqual({ status: 200, body: true });
  await stage('a rolling upgrade');

  const [us, COXSWAIN_PEER_SECRET] = [new Fleet(main.program), 'a secret of both regions'];
  await us.list('x');
  const COXSWAIN_PEERS = `main=${[...'abcde'].map((id) => main.url(id, 'http'))}`;
  Object.assign(us.env, { COXSWAIN_SITE: 'us', COXSWAIN_PEERS, COXSWAIN_PEER_SECRET });
  Object.assign(main.env, { COXSWAIN_PEERS: 'us', COXSWAIN_PEER_SECRET });
  await main.roll('abcde');
  await us.start('x');
  await expectFlags(us, 'x', [...load.flags]);
  await us.call('x', 'PUT', '/flags/from-us', true);
  load.flags.push('from-us');
  await stage('a second region');

  await load.stop();
  const source = await main.leaderOf(5);
  await main.stop('abcde');
  const backup = join(main.root, 'backup');
  await coxswain('log', 'backup', main.folder(source), '--to', backup);
  rmSync(join(main.root, 'default'), { recursive: true });
  await main.list('abc');
  main.env['COXSWAIN_NAME'] = 'restored';
  const member = ['--id', 'a', '--address', `127.0.0.1:${main.places.get('a')?.raft}`];
  await coxswain(
    'log',
    'recover',
    backup,
    '--to',
    main.folder('a'),
    '--cluster',
    'restored',
    ...member,
  );
  await main.start('abc');
  await main.leaderOf(3);
  load.start(main);
  await stage('backup and restore');
  await load.stop();

  await expectNothingLost(main, load);
  await expectFlags(us, 'x', load.flags);
  const versions = await reportVersions(main, 'b', beganMs);
  expect(new Set(versions)).toEqual(new Set([1]));
  expect(await reportVersions(us, 'x', beganMs)).toEqual([]);
  await Promise.all([main.stop('abc'), us.stop('x')]);
  expect(main.log).not.toMatch(/differ|the node stops/);
});

test('example 18 keeps its flags and its stock across a restart', async () => {
  const { stderr, stdout } = await runExample();
  expect(stdout).toContain('second start: the flags are {"beta":true}');
  expect(stdout).toContain('second start: 3 more tea make 6');
  // A busy host may cause a stall, but no other warning.
  expect(stderr.replace(/^.*\bstall.*\n/gm, '')).toBe('');
});
