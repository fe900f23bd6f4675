// Writes what 0.5.0 added to the formats, with the build of a release:
// - `killed`: a member that has its dead timers only in the log
// - `closed`: the same in a snapshot, and `backups`: its log archive of format 2
// - `restored`: a cluster from that archive, with `firstStep`
// - `unfinished`: a restore that was interrupted, with `restore.partial`
// - `eu` and `us`: two sites. A lease has ended at `eu`, and `us` has replaced one of its keys
// tsx --tsconfig tsconfig.dev.json test/released/make-holds.ts BUILD FOLDER
// holds-5f560c5.tar.gz has them without the files `spare`.
import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { findAddresses } from '../../bench/processes/addresses.ts';
import { importFrom } from '../../tools/upgrade/builds.ts';
import { deadLettersOf, holdsOf } from './dead-timers.ts';
import { MONTH_MS } from './stores.ts';
import { siteOptions } from './theatre.ts';

const [, , build = '', root = ''] = process.argv;
const { defineMachine } = await importFrom<typeof import('coxswain')>(build, '.');
const { openCluster } = await importFrom<typeof import('coxswain/cluster')>(build, 'cluster');
const { recover } = await importFrom<typeof import('coxswain/maintenance')>(build, 'maintenance');
const addresses = await findAddresses(4);
const self = { id: 'a', address: addresses[0] ?? '' };
const options = { members: [self], machines: { holds: holdsOf(true, defineMachine) } };
const folder = join(root, 'backups');

mkdirSync(folder, { recursive: true });
const backups = { folder, everyMs: MONTH_MS, keep: 9, logEveryMs: 1000 };
const first = await openCluster({ ...options, name: 'holds', data: join(root, 'closed'), backups });
while (!readdirSync(folder).some((name) => name.endsWith('.backup'))) await setTimeout(20);
for (const id of ['Köln', 'Oslo', 'Riga']) await first.machines.holds.hold(id);
while ((await deadLettersOf(first)).length < 3) await setTimeout(20);
await first.machines.holds.cancel(2);
const letters = await deadLettersOf(first);
cpSync(join(root, 'closed'), join(root, 'killed'), { recursive: true });
await first.node?.takeSnapshot();
await first.close();

const target = { cluster: 'restored', ...self };
await recover(folder, join(root, 'restored'), target);
const restored = await openCluster({ ...options, name: 'restored', data: join(root, 'restored') });
const step = await restored.machines.holds.step();
await restored.close();

const onProgress = ({ step }) => assert.notEqual(step, 'verify');
await assert.rejects(recover(folder, join(root, 'unfinished'), { ...target, onProgress }));

const sites = siteOptions(root, addresses);
const [eu, us] = await Promise.all([openCluster(sites.eu), openCluster(sites.us)]);
const lease = await eu.keys('shop').grant(600_000);
for (const key of ['ended', 'replaced']) await eu.keys('shop').set(key, { eu: 1 }, { lease });
await eu.sync?.waitForAll();
await eu.close();
await us.keys('shop').set('replaced', { us: 1 });
await us.close();
const alone = await openCluster(sites.eu);
await alone.keys('shop').revoke(lease);
await alone.close();

writeFileSync(join(root, 'expected.json'), JSON.stringify({ madeMs: Date.now(), letters, step }));
