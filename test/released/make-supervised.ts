// Writes the folders of a restored cluster whose member `a` was repaired:
// tsx --tsconfig tsconfig.dev.json test/released/make-supervised.ts FOLDER
// kv-9.tar.gz has them without the files `spare` and `lock`.
import { cpSync, existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { openCluster } from 'coxswain/cluster';
import { recover } from 'coxswain/maintenance';
import { findAddresses } from '../../bench/processes/addresses.ts';
import { storeOf } from './supervised.ts';

const [, , target = ''] = process.argv;
const root = mkdtempSync(join(tmpdir(), 'coxswain-supervised-'));
const members = (await findAddresses(3)).map((address, at) => ({ id: 'abc'.charAt(at), address }));
const [first = { id: '', address: '' }] = members;
const optionsOf = (id: string) => ({ id, data: join(root, id), machines: { store: storeOf(id) } });

const copy = (path: string) => cpSync(join(root, path), join(target, path), { recursive: true });

async function until(isDone: () => boolean): Promise<void> {
  while (!isDone()) await sleep(10);
}

const lost = await openCluster({ ...optionsOf('a'), data: join(root, 'old'), members: [first] });
await lost.keys('flags').set('before', 1);
await lost.machines.store.fill();
await lost.close();
await recover(join(root, 'old'), join(root, 'a'), { cluster: 'restored', ...first });
// Later snapshots are left out, so that a start replays the skip and the whole repair.
copy('a/snapshots');

const open = (id: string) => openCluster({ ...optionsOf(id), name: 'restored', members });
const all = await Promise.all([open('a'), open('b'), open('c')]);
const [a, b] = all;
await until(() => all.every(({ node }) => node?.status().voters.length === 3));
await a.keys('flags').set('after', 2);
await Promise.all(all.map(({ node }) => node?.takeSnapshot()));
for (const id of 'bc') copy(join(id, 'snapshots'));

await b.machines.store.configure();
await until(() => existsSync(join(root, 'a/lost/store.first')));
await until(() => a.node?.metrics().health.node === 'ok');
await Promise.all(all.map((cluster) => cluster.close()));
for (const { id } of members) {
  rmSync(join(root, id, 'snapshots'), { recursive: true });
  copy(id);
}
rmSync(root, { recursive: true });
