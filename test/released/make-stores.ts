// Writes folders with the build of a release: three members that were closed, one that was killed,
// a shared folder, a backup, and the clusters that were restored and recovered from the three.
// tsx --tsconfig tsconfig.dev.json test/released/make-stores.ts BUILD FOLDER
// The archives of d436425 and later releases have them without the files `spare`.
import { spawnSync } from 'node:child_process';
import { createWriteStream, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import type { ClusterOptions } from 'coxswain/cluster';
import { findAddresses } from '../../bench/processes/addresses.ts';
import { importFrom } from '../../tools/upgrade/builds.ts';
import { contentsOf, MONTH_MS, machinesOf, type StoredCluster } from './stores.ts';

const [, script = '', build = '', root = '', role] = process.argv;
const machines = machinesOf(await importFrom(build, '.'));
const { openCluster } = await importFrom<typeof import('coxswain/cluster')>(build, 'cluster');
const { recover } = await importFrom<typeof import('coxswain/maintenance')>(build, 'maintenance');
const addresses = await findAddresses(3);
const alone = { id: 'a', address: addresses[0] ?? '' };

function open(name: string, options: ClusterOptions = {}): Promise<StoredCluster> {
  return openCluster({ name, data: join(root, name), members: [alone], ...options, machines });
}

async function write(cluster: StoredCluster, round: number): Promise<void> {
  const { depot, notes } = cluster.machines;
  const shop = cluster.keys('shop');
  await Promise.all(
    [0, 1, 2, 3].map((at) => shop.set(`item/${at}`, { round }, { reason: 'restocked' })),
  );
  await shop.set(`long/${round}`, String(round).repeat(5000));
  await shop.set(`brief/${round}`, 'größer 😀', { ttlMs: MONTH_MS / 2 });
  await shop.set(`gone/${round}`, null);
  await shop.deletePrefix('gone/');
  await cluster.transaction(async (tx) => tx.set('shop', 'round', round));
  await notes.propose(`round ${round}`);
  await depot.stock(round);
  await depot.plan(MONTH_MS);
  const draws = await depot.draws();
  await depot.plan(1);
  while ((await depot.draws()) === draws) await setTimeout(10);
}

/** The first two rounds end in snapshots, and the third is only in the log until a close. */
async function fill(cluster: StoredCluster, all: readonly StoredCluster[] = [cluster]) {
  for (const round of [0, 1]) {
    await write(cluster, round);
    await Promise.all(all.map(({ node }) => node?.takeSnapshot()));
  }
  await write(cluster, 2);
}

async function record(name: string, cluster: StoredCluster): Promise<void> {
  const token = await cluster.locks.run('deploy', (lock) => lock.token);
  const expected = { madeMs: Date.now(), token, contents: await contentsOf(cluster) };
  writeFileSync(join(root, `${name}.json`), JSON.stringify(expected));
}

if (role === 'killed') {
  const cluster = await open('killed');
  await fill(cluster);
  await record('killed', cluster);
  process.kill(process.pid, 'SIGKILL');
}

mkdirSync(root, { recursive: true });
spawnSync(process.execPath, [...process.execArgv, script, build, root, 'killed'], {
  stdio: 'inherit',
});

const members = addresses.map((address, at) => ({ id: 'abc'.charAt(at), address }));
const three = await Promise.all(
  members.map(({ id }, at) =>
    open('three', { id, members, data: join(root, 'three', id), snapshotParts: 1 + 2 * at }),
  ),
);
const first = three[0] as StoredCluster;
await fill(first, three);
await record('three', first);
await first.node?.backup(createWriteStream(join(root, 'three.backup')));
await Promise.all(three.map((cluster) => cluster.close()));

const [holder, guest] = [
  await open('shared', { shared: true }),
  await open('shared', { shared: true }),
];
await fill(guest, [holder]);
await holder.close();
await record('shared', guest);
await guest.close();

for (const [name, from] of Object.entries({ restored: 'three.backup', recovered: 'three/b' })) {
  await recover(join(root, from), join(root, name), { cluster: name, ...alone });
  const cluster = await open(name);
  await write(cluster, 3);
  await record(name, cluster);
  await cluster.close();
}
