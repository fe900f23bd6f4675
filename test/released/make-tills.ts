// Writes a hub and three devices with the build of a release. One device was restored, one is
// revoked, and each has an unsent order. `log` has all that in logs, and `snapshot` in snapshots.
// tsx --tsconfig tsconfig.dev.json test/released/make-tills.ts BUILD FOLDER
// The archives tills-*.tar.gz have them without the files `spare`.
import { cpSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { findAddresses } from '../../bench/processes/addresses.ts';
import { importFrom } from '../../tools/upgrade/builds.ts';
import { TILLS, tillOptions } from './tills.ts';

const [, , build = '', root = ''] = process.argv;
const { openCluster } = await importFrom<typeof import('coxswain/cluster')>(build, 'cluster');
const options = tillOptions(join(root, 'snapshot'), await findAddresses(5));
const grants = [
  { may: 'read', namespaces: ['prices'] },
  { may: 'write', namespaces: ['ord*'] },
];
const office = await openCluster(options.office);
const [secrets, tills] = [{}, {}];

async function sell(name, number) {
  tills[name] ??= await openCluster(options.till(name, secrets[name]));
  await tills[name].keys('orders').set(`${name}/${number}`, number);
  await tills[name].sync.waitFor('office');
}

async function store(name, cluster) {
  cpSync(join(root, 'snapshot', name), join(root, 'log', name), { recursive: true });
  await cluster.node.takeSnapshot();
  await cluster.close();
}

await office.keys('prices').set('tea', 350);
for (const name of TILLS) {
  secrets[name] = (await office.sync.devices.add(name, { grants })).secret;
  await sell(name, 1);
}

const [data, image] = [options.till('restored').data, join(root, 'image')];
cpSync(data, image, { recursive: true });
await sell('restored', 2);
await tills.restored.close();
tills.restored = undefined;
rmSync(data, { recursive: true });
renameSync(image, data);
await sell('restored', 3);

await office.sync.devices.remove('stolen');
await store('office', office);
for (const name of TILLS) {
  await tills[name].keys('orders').set(`${name}/9`, 9);
  await store(name, tills[name]);
}
writeFileSync(join(root, 'expected.json'), JSON.stringify({ madeMs: Date.now(), secrets }));
