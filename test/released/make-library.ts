// Writes what 0.4.0 added to the formats, with the build of a release:
// - `three`: three members after a migration and a purge. `c` has healed, and has a `damaged-TIME`
// - `backups`: the log archive of `a`, with change sets, version chunks and the purge
// - `killed`: a member that has all its calls only in the log
// - `eu` and `us`: two sites that have edited a list with a TTL while they were apart
// tsx --tsconfig tsconfig.dev.json test/released/make-library.ts BUILD FOLDER
// The archives library-*.tar.gz have them without the files `spare`.
import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { findAddresses } from '../../bench/processes/addresses.ts';
import { importFrom } from '../../tools/upgrade/builds.ts';
import {
  ARRAYS,
  contentsOf,
  jumpingClock,
  type Library,
  messageIdsOf,
  NAMES,
  releasesOf,
} from './library.ts';
import { MONTH_MS } from './stores.ts';
import { machineData, siteOptions, TOKEN } from './theatre.ts';

const [, script = '', build = '', root = '', role] = process.argv;
const main = await importFrom<typeof import('coxswain')>(build, '.');
const { openCluster, purge } = await importFrom<typeof import('coxswain/cluster')>(
  build,
  'cluster',
);
const { defaultMerge } = await importFrom<typeof import('coxswain/conflicts')>(build, 'conflicts');
const { recover } = await importFrom<typeof import('coxswain/maintenance')>(build, 'maintenance');
const { first, second } = releasesOf(main);
const [http = '', otherHttp = '', ...addresses] = await findAddresses(5);
const members = addresses.map((address, at) => ({ id: 'abc'.charAt(at), address }));
const alone = {
  name: 'library',
  members: members.slice(0, 1),
  http,
  token: TOKEN,
  machines: second,
};
const backups = { folder: join(root, 'backups'), everyMs: MONTH_MS, keep: 9, logEveryMs: 1000 };

const save = (name: string, data: object) =>
  writeFileSync(join(root, `${name}.json`), JSON.stringify({ madeMs: Date.now(), ...data }));

async function record(name: string, cluster: Library): Promise<void> {
  const contents = await contentsOf(cluster, http);
  // A restore ends before the entry that `until` names.
  await cluster.keys('shop').set('recorded', name);
  save(name, { contents, index: cluster.node?.status().commit });
}

async function until(
  path: string,
  isMet: (data: Awaited<ReturnType<typeof machineData>>) => boolean,
): Promise<void> {
  for (const name of NAMES) {
    while (!isMet(await machineData(http, path, undefined, name))) await setTimeout(20);
  }
}

/** Each round leaves timers, pending mails, a dead letter with its result, and a guarded patch. */
async function lend(cluster: Library, round: number): Promise<void> {
  for (const name of NAMES) {
    await Promise.all([0, 1, 2, 3].map((at) => cluster.machines[name].lend(10 * round + at)));
  }
  const consumers = NAMES.map((name) => cluster.consume(name, 'charge', () => 'paid'));
  await until('messages', ({ entries }) =>
    entries.every(({ name, state }) => name === 'mail' || state === 'dead'),
  );
  await Promise.all(consumers.map((consumer) => consumer.stop()));
  for (const name of NAMES) {
    const path = `notes/${round}/text`;
    const { guard, value: old } = await machineData(http, `state?path=${path}`, undefined, name);
    await machineData(
      http,
      'patches',
      { path, guard, old, value: 'waived', reason: 'asked' },
      name,
    );
  }
}

if (role === 'killed') {
  const cluster = await openCluster({ ...alone, data: join(root, 'killed') });
  for (const name of NAMES) await cluster.machines[name].all();
  await until('patches', ({ version }) => version === 2);
  for (const round of [1, 2]) await lend(cluster, round);
  await record('killed', cluster);
  process.kill(process.pid, 'SIGKILL');
}

mkdirSync(backups.folder, { recursive: true });
spawnSync(process.execPath, [...process.execArgv, script, build, root, 'killed'], {
  stdio: 'inherit',
});

async function runThree(machines: typeof first, work: (a: Library) => Promise<void>) {
  const all = await Promise.all(
    members.map(({ id }, at) => {
      const own = { id, data: join(root, 'three', id), snapshotParts: 1 + 2 * at };
      const served = at === 0 && { http, token: TOKEN, backups };
      return openCluster({ name: 'library', members, ...own, ...served, machines });
    }),
  );
  await Promise.all(all.map((cluster) => cluster.ready({ timeoutMs: 120_000 })));
  await work(all[0] as Library);
  await Promise.all(all.map(({ node }) => node?.takeSnapshot()));
  await Promise.all(all.map((cluster) => cluster.close()));
}

await runThree(first, async (a) => {
  while (!readdirSync(backups.folder).some((name) => name.endsWith('.backup')))
    await setTimeout(20);
  await lend(a, 1);
});
await runThree(second, async (a) => {
  await until('patches', ({ version }) => version === 2);
  await record('before-purge', a);
  await purge(a);
});
const snapshots = join(root, 'three/c/snapshots');
for (const name of readdirSync(snapshots)) {
  const bytes = readFileSync(join(snapshots, name));
  bytes[bytes.length >> 1] ^= 1;
  writeFileSync(join(snapshots, name), bytes);
}
await runThree(second, async (a) => {
  await lend(a, 2);
  await record('three', a);
});

const data = join(root, 'later');
await recover(join(root, 'three/b'), data, { cluster: 'new', ...members[0] });
const { clock, jump } = jumpingClock(main.systemClock);
const later = await openCluster({ ...alone, name: 'new', data, clock });
await later.ready();
jump();
await later.keys('shop').set('time', 'has passed');
await until('timers', ({ entries }) => entries.length === 0);
save('after-timers', { ids: await messageIdsOf(http) });
await later.close();
rmSync(data, { recursive: true });

const sites = siteOptions(root, [http, otherHttp, ...addresses]);
const openSite = (site: 'eu' | 'us') =>
  openCluster({ ...sites[site], resolver: defaultMerge(ARRAYS) });
const tag = (site, ...tags: string[]) =>
  site.keys('shop').set('book', { tags }, { ttlMs: MONTH_MS / 2 });
async function editApart(atEu: string[], atUs: string[]): Promise<void> {
  for (const [name, tags] of [
    ['eu', atEu],
    ['us', atUs],
  ] as const) {
    const site = await openSite(name);
    await tag(site, ...tags);
    await site.close();
  }
}
await editApart(['kept'], ['removed']);
const both = await Promise.all([openSite('eu'), openSite('us')]);
for (const site of [...both, ...both]) await site.sync?.waitForAll();
await Promise.all(both.map((site) => site.close()));
await editApart(['kept', 'eu'], ['kept', 'removed', 'us']);
save('sites', {});
