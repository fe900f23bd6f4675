// Writes the folder of a member with a machine that is written by hand. It has a whole snapshot,
// changes, and a command after them:
// tsx --tsconfig tsconfig.dev.json test/released/make-hand-written.ts FOLDER
// hand-written-1.tar.gz has it without the files `spare` and `lock`.
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openCluster } from 'coxswain/cluster';
import { findAddresses } from '../../bench/processes/addresses.ts';
import { Notes } from './hand-written.ts';

const [, , target = ''] = process.argv;
const data = mkdtempSync(join(tmpdir(), 'coxswain-hand-written-'));
const members = `a=${(await findAddresses(1))[0]}`;
const machines = { notes: () => new Notes() };
const cluster = await openCluster({ data, members, machines, snapshotParts: 3 });
await cluster.keys('flags').set('long', 'x'.repeat(20_000));
for (const note of ['whole', 'changes']) {
  await cluster.machines.notes.propose(note);
  await cluster.node?.takeSnapshot();
}
await cluster.machines.notes.propose('logged');
cpSync(data, join(target, 'a'), { recursive: true });
await cluster.close();
rmSync(data, { recursive: true });
