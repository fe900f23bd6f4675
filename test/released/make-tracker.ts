// Writes the data of a strict machine whose index `moved` a command has redefined:
// - `killed` has that in its log, `closed` in a snapshot, and `backups` in a log archive
// - a build after 0.6.0 also edits the index `parent`, to one with `nulls`
// tsx --tsconfig tsconfig.dev.json test/released/make-tracker.ts BUILD FOLDER
// tracker-4bc354e.tar.gz and tracker-0.7.tar.gz have them without the files `spare`.
import { cpSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { findAddresses } from '../../bench/processes/addresses.ts';
import { importFrom } from '../../tools/upgrade/builds.ts';
import { ISSUES, trackerWith } from '../support/cluster/tracker.ts';
import { MONTH_MS } from './stores.ts';

const [, , build = '', root = ''] = process.argv;
const library = await importFrom<typeof import('coxswain')>(build, '.');
const { openCluster } = await importFrom<typeof import('coxswain/cluster')>(build, 'cluster');
const [address = ''] = await findAddresses(1);
const [data, folder] = [join(root, 'closed'), join(root, 'backups')];
const backups = { folder, everyMs: MONTH_MS, keep: 9, logEveryMs: 1000 };
const start = (parent) => {
  const box = trackerWith({ parent, moved: 'org' }, {}, library);
  return openCluster({
    name: 'tracker',
    data,
    backups,
    members: [{ id: 'a', address }],
    machines: { box },
  });
};

mkdirSync(folder, { recursive: true });
let cluster = await start('org');
while (!readdirSync(folder).some((name) => name.endsWith('.backup'))) await setTimeout(20);
await cluster.machines.box.put(ISSUES);
if ('count' in library.LargeMap.prototype) {
  await cluster.close();
  cluster = await start({ fields: ['project'], nulls: 'last' });
  await setTimeout(2000);
}
await cluster.machines.box.redefine(['moved', 'project']);
cpSync(data, join(root, 'killed'), { recursive: true });
await cluster.node?.takeSnapshot();
await cluster.close();
writeFileSync(join(root, 'expected.json'), JSON.stringify({ madeMs: Date.now() }));
