// Writes the records of `once` and of recurring jobs, and keys with TTLs, leases and histories,
// with the build of a release. `log` has all that in a log, and `snapshot` in a snapshot. The
// member is a named site, whose versions carry their TTLs.
// tsx --tsconfig tsconfig.dev.json test/released/make-jobs.ts BUILD FOLDER
// jobs-2510727.tar.gz has them without the files `spare`.
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { findAddresses } from '../../bench/processes/addresses.ts';
import { importFrom } from '../../tools/upgrade/builds.ts';
import { historiesOf, LIFETIME_MS } from './jobs.ts';

const [, , build = '', root = ''] = process.argv;
const { openCluster } = await importFrom<typeof import('coxswain/cluster')>(build, 'cluster');
const members = `a=${(await findAddresses(1))[0]}`;
const cluster = await openCluster({ site: 'eu', data: join(root, 'snapshot'), members });
const keys = cluster.keys('shop');

async function until(isDone) {
  while (!(await isDone())) await setTimeout(10);
}

await cluster.locks.once('invoices', () => [
  { namespace: 'shop', key: 'invoiced', content: Buffer.from('12') },
]);
await cluster.locks.once('cleanup', () => undefined);
await cluster.locks.once('broken', () => Promise.reject(new Error('no'))).catch(() => undefined);

const jobs = [
  cluster.every('report', 1000, (dueAt) => [
    { namespace: 'shop', key: 'reported', content: Buffer.from(`${dueAt.getTime()}`) },
  ]),
  cluster.every('failing', '* * * * * *', () => Promise.reject(new Error('out of paper'))),
  cluster.every('yearly', '0 2 1 7 *', () => undefined, { timeZone: 'Europe/Paris' }),
];
await until(async () => (await cluster.jobs()).filter(({ lastRun }) => lastRun).length === 2);
await Promise.all(jobs.map((job) => job.stop()));

const [lease, revoked, over] = [
  await keys.grant(LIFETIME_MS),
  await keys.grant(60_000),
  await keys.grant(500),
];
await keys.set('lease is over', 1, { lease: over });
await keys.set('lease is revoked', { held: true }, { lease: revoked });
await keys.revoke(revoked);
await keys.set('leased', 1, { lease });
await keys.set('leased', 2, { lease, reason: 'again' });
await keys.set('left its lease', 1, { lease });
await keys.set('left its lease', 2);
await keys.set('expired', 1, { ttlMs: 1 });
await keys.set('expiring', 1);
await keys.set('expiring', 2, { ttlMs: LIFETIME_MS });
await keys.set('left its TTL', 1, { ttlMs: LIFETIME_MS });
await keys.set('left its TTL', 2);
await until(async () => !(await keys.get('expired')) && !(await keys.get('lease is over')));

const expected = { jobs: await cluster.jobs(), histories: await historiesOf(keys), lease };
writeFileSync(join(root, 'expected.json'), JSON.stringify({ madeMs: Date.now(), ...expected }));
cpSync(join(root, 'snapshot'), join(root, 'log'), { recursive: true });
await cluster.node.takeSnapshot();
await cluster.close();
