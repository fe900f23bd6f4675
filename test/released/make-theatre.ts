// Writes what 0.3.0 added to the formats, with the build of a release:
// - `waiting`: three members, of which one still runs the first version of the machine
// - `migrated`, and `migrated.backup`: the same members after the migration and further calls
// - `killed`: a member that has all its calls only in the log
// - `shallow`: a member with a shallow snapshot
// - `eu` and `us`: two sites that have edited an object with field marks while they were apart
// tsx --tsconfig tsconfig.dev.json test/released/make-theatre.ts BUILD FOLDER
// The archives theatre-*.tar.gz have them without the files `spare`.
import { spawnSync } from 'node:child_process';
import { cpSync, createWriteStream, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { findAddresses } from '../../bench/processes/addresses.ts';
import { importFrom } from '../../tools/upgrade/builds.ts';
import { SyncedReplica, TestDatabase } from '../support/cluster/stored-replica.ts';
import {
  contentsOf,
  machineData,
  siteOptions,
  type Theatre,
  TOKEN,
  versionsOf,
} from './theatre.ts';

const [, script = '', build = '', root = '', role] = process.argv;
const library = await importFrom<typeof import('coxswain')>(build, '.');
const { openCluster } = await importFrom<typeof import('coxswain/cluster')>(build, 'cluster');
const { FileStorage } = await importFrom<typeof import('coxswain/file')>(build, 'file');
const { First, Second } = versionsOf(library);
const [http = '', otherHttp = '', ...addresses] = await findAddresses(5);
const members = addresses.map((address, at) => ({ id: 'abc'.charAt(at), address }));

const save = (name: string, data: object) =>
  writeFileSync(join(root, `${name}.json`), JSON.stringify({ madeMs: Date.now(), ...data }));

async function until(isMet: () => Promise<boolean>): Promise<void> {
  while (!(await isMet())) await setTimeout(20);
}

/** Each round leaves paid bookings, pending mails, and a dead letter with a mail behind it. */
async function sell(cluster: Theatre, round: number): Promise<void> {
  for (let seat = 0; seat < 8; seat++) await cluster.machines.theatre.book(10 * round + seat);
  const consumer = cluster.consume('theatre', 'charge', (id) => {
    if (id.endsWith('5')) throw new library.FinalError('the card was declined');
    return 'paid';
  });
  await until(async () => {
    const { entries } = await machineData(http, 'messages');
    return entries.every(({ name, state }) => name === 'mail' || state === 'dead');
  });
  await consumer.stop();
  const path = `bookings/größe ${1000 - 10 * round}/seat`;
  await machineData(http, 'patches', { path, old: 10 * round, value: -round, reason: 'moved' });
}

async function migration(): Promise<void> {
  await until(async () => (await machineData(http, 'patches')).version === 2);
}

if (role === 'killed') {
  const options = { name: 'theatre', members: members.slice(0, 1), http, token: TOKEN };
  const machines = { theatre: Second };
  const cluster = await openCluster({ ...options, data: join(root, 'killed'), machines });
  await cluster.machines.theatre.all();
  await migration();
  for (const round of [1, 2]) await sell(cluster, round);
  save('killed', { contents: await contentsOf(cluster, http) });
  process.kill(process.pid, 'SIGKILL');
}

mkdirSync(root, { recursive: true });
spawnSync(process.execPath, [...process.execArgv, script, build, root, 'killed'], {
  stdio: 'inherit',
});

async function runThree(
  versions: readonly (typeof First | typeof Second)[],
  work: (first: Theatre, all: readonly Theatre[]) => Promise<void>,
): Promise<void> {
  const all = await Promise.all(
    versions.map((theatre, at) => {
      const id = 'abc'.charAt(at);
      const own = { id, data: join(root, 'migrated', id), snapshotParts: 1 + 2 * at };
      const served = at === 0 && { http, token: TOKEN };
      return openCluster({ name: 'theatre', members, ...own, ...served, machines: { theatre } });
    }),
  );
  await Promise.all(all.map((cluster) => cluster.ready()));
  await work(all[0] as Theatre, all);
  await Promise.all(all.map((cluster) => cluster.close()));
}

await runThree([First, First, First], (first) => sell(first, 1));
await runThree([Second, Second, First], async (first) => {
  await first.machines.theatre.book(19);
  save('waiting', { contents: await contentsOf(first, http) });
});
cpSync(join(root, 'migrated'), join(root, 'waiting'), { recursive: true });
await runThree([Second, Second, Second], async (first, all) => {
  await migration();
  await Promise.all(all.map(({ node }) => node?.takeSnapshot()));
  await sell(first, 2);
  save('migrated', { contents: await contentsOf(first, http) });
  await first.node?.backup(createWriteStream(join(root, 'migrated.backup')));
});

const database = new TestDatabase();
const alone = { id: 'a', address: 'a' };
const node = await library.RaftNode.open({
  cluster: 'shallow',
  ...alone,
  bootstrap: [alone],
  stateMachine: new SyncedReplica(database),
  storage: await FileStorage.open(join(root, 'shallow')),
  transport: new library.MemoryNetwork().transport('a'),
  snapshot: { keepEntries: 0 },
});
await node.propose('plain');
await (await node.openSession()).propose('in a session');
await node.close();
save('shallow', database.synced);

const sites = siteOptions(root, [http, otherHttp, ...addresses]);
const [eu, us] = await Promise.all([openCluster(sites.eu), openCluster(sites.us)]);
await eu.keys('shop').set('hall', { kept: 0, removed: 0, in: { changed: 0 } });
await eu.sync?.waitForAll();
await us.keys('shop').set('hall', { kept: 1, removed: 0, in: { changed: 0 } });
await us.sync?.waitForAll();
await us.close();
await eu.keys('shop').set('hall', { kept: 1, added: 1, in: { changed: 0 } });
await eu.close();
const offline = await openCluster(sites.us);
await offline.keys('shop').set('hall', { kept: 1, removed: 0, in: { changed: 1 } });
await offline.close();
save('sites', {});
