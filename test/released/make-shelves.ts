// Writes what 0.6.0 added to the formats, with the build of a release:
// - `killed`: a member whose log has a version that keeps its tables, after a machine's additions
// - `closed`: the same in a snapshot, and `backups`: the log archive of all those steps
// - `custom`: the same in a custom storage
// - `eu` and `us`: two sites that have restarted and met again. Each has a write to send
// tsx --tsconfig tsconfig.dev.json test/released/make-shelves.ts BUILD FOLDER
// The archives shelves-*.tar.gz have them without the files `spare`.
import { cpSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { findAddresses } from '../../bench/processes/addresses.ts';
import { importFrom } from '../../tools/upgrade/builds.ts';
import { shelvesOf } from './shelves.ts';
import { MONTH_MS } from './stores.ts';
import { siteOptions } from './theatre.ts';

const [, , build = '', root = ''] = process.argv;
const { first, second, third } = shelvesOf(await importFrom(build, '.'));
const { openCluster } = await importFrom<typeof import('coxswain/cluster')>(build, 'cluster');
const { LevelStorage } = await importFrom<typeof import('coxswain/level')>(build, 'level');
const addresses = await findAddresses(4);
const members = [{ id: 'a', address: addresses[0] ?? '' }];
const folder = join(root, 'backups');

async function releaseAll(options) {
  const start = (shelves) =>
    openCluster({ ...options, name: 'shelves', members, machines: { shelves } });
  let cluster = await start(first);
  while (!readdirSync(folder).some((name) => name.endsWith('.backup'))) await setTimeout(20);
  await cluster.machines.shelves.fill();
  for (const [book, release] of Object.entries({ b1: second, b2: third })) {
    await cluster.close();
    cluster = await start(release);
    await cluster.machines.shelves.lend(book);
  }
  return cluster;
}

mkdirSync(folder, { recursive: true });
const backups = { folder, everyMs: MONTH_MS, keep: 9, logEveryMs: 1000 };
const closed = await releaseAll({ data: join(root, 'closed'), backups });
cpSync(join(root, 'closed'), join(root, 'killed'), { recursive: true });
await closed.node?.takeSnapshot();
await closed.close();

const openStorage = (directory) => LevelStorage.open(directory);
await (await releaseAll({ data: join(root, 'custom'), openStorage })).close();

const sites = Object.entries(siteOptions(root, addresses));
for (const round of [1, 2]) {
  const both = await Promise.all(sites.map(([, options]) => openCluster(options)));
  for (const [at, site] of both.entries()) {
    await site.keys('shop').set(sites[at][0], round);
    await site.sync?.waitForAll();
  }
  await Promise.all(both.map((site) => site.close()));
}
for (const [name, options] of sites) {
  const alone = await openCluster(options);
  await alone.keys('shop').set(name, 3);
  await alone.close();
}

writeFileSync(join(root, 'expected.json'), JSON.stringify({ madeMs: Date.now() }));
