// Writes the folders of a cluster from `openCluster` as the library at hand does:
// tsx --tsconfig tsconfig.dev.json test/released/make-cluster.ts FOLDER
import { join } from 'node:path';
import { openCluster } from 'coxswain/cluster';
import { findAddresses } from '../../bench/processes/addresses.ts';
import { ledgerOf } from './cluster.ts';

const [, , root = ''] = process.argv;
const members = (await findAddresses(3)).map((address, at) => `${'abc'[at]}=${address}`).join();
const open = (id: string, version: number) =>
  openCluster({ data: join(root, id), id, members, machines: { ledger: ledgerOf(version) } });

// Version 1 of the machine ends in a snapshot, and the raise to version 2 stays in the log.
for (const version of [1, 2]) {
  const [a, b, c] = await Promise.all([open('a', version), open('b', version), open('c', version)]);
  await a.keys('flags').set('release', version);
  while ((await a.machines.ledger.version()) < version) await a.keys('flags').get('release');
  await a.machines.ledger.note(`release ${version}`);
  // A follower applies a command a moment after the leader has confirmed it.
  await a.machines.ledger.notes();
  if (version === 1) {
    await new Promise((ran) => a.every('report', 1000, ran));
    await a.locks.run('.every/report', () => undefined);
    await a.node?.takeSnapshot();
  }
  await Promise.all([a, b, c].map((cluster) => cluster.close()));
}
