// Writes machines that are hard to convert, with the build of 0.8.0:
// - `killed` and `closed`: a till with commands in its log, and in a snapshot
// - `a`, `b` and `c`: the same till on three members, which have closed
// - `shared`: one object in two rows
// - `legacy` and `transactional`: a declared field that a command has deleted
// tsx --tsconfig tsconfig.dev.json test/released/make-conversions.ts BUILD FOLDER
// conversions-2510727.tar.gz has them without the files `spare`.
import assert from 'node:assert';
import { cpSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { findAddresses } from '../../bench/processes/addresses.ts';
import { importFrom } from '../../tools/upgrade/builds.ts';
import { doorOf, HOUR_MS, tillOf, usersOf } from './conversions.ts';

const [, , build = '', root = ''] = process.argv;
const library = await importFrom<typeof import('coxswain')>(build, '.');
const { openCluster } = await importFrom<typeof import('coxswain/cluster')>(build, 'cluster');
const addresses = await findAddresses(3);

function open(folder, box, id = 'a', members = `a=${addresses[0]}`) {
  return openCluster({ name: 'old', data: join(root, folder), id, members, machines: { box } });
}

async function fillTill(cluster) {
  const { pay, schedule, spoil } = cluster.machines.box;
  await pay(9);
  await assert.rejects(spoil());
  await schedule();
  await cluster.keys('app').set('brief', 1, { ttlMs: HOUR_MS / 2 });
}

const till = await open('closed', tillOf(library));
await fillTill(till);
cpSync(join(root, 'closed'), join(root, 'killed'), { recursive: true });
assert.deepEqual(readdirSync(join(root, 'killed', 'snapshots')), []);
await till.close();

const members = [...'abc'].map((id, at) => `${id}=${addresses[at]}`).join();
const three = await Promise.all([...'abc'].map((id) => open(id, tillOf(library), id, members)));
await fillTill(three[0]);
for (const member of three) await member.machines.box.cents();
await Promise.all(three.map((member) => member.close()));

const users = await open('shared', usersOf(library));
await users.machines.box.add({ id: 1, mail: 'ann@example.com' });
await users.close();

for (const mode of ['legacy', 'transactional']) {
  const door = await open(mode, doorOf(library, { transactional: mode === 'transactional' }));
  await door.machines.box.unlock();
  await door.close();
}
writeFileSync(join(root, 'expected.json'), JSON.stringify({ madeMs: Date.now() }));
