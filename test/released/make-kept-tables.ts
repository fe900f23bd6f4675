// Writes a data directory and a log archive: a snapshot that notes its size, and then a version
// that keeps tables.
// tsx --tsconfig tsconfig.dev.json test/released/make-kept-tables.ts DIRECTORY
// kept-tables-0.6.tar.gz has it without the files `spare`, `lock` and `lock-in-process`.
import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { defineMachine } from 'coxswain';
import { openCluster } from 'coxswain/cluster';
import { findAddresses } from '../../bench/processes/addresses.ts';
import { First, migrate, SECOND } from './kept-tables.ts';

const [, , target = ''] = process.argv;
const [address] = await findAddresses(1);
const folder = join(target, 'backups');
const backups = { folder, everyMs: 86_400_000, keep: 1, logEveryMs: 1000 };
const options = { data: join(target, 'a'), members: `a=${address}`, backups };
mkdirSync(folder, { recursive: true });
const before = await openCluster({ ...options, machines: { wallet: First } });
await before.machines.wallet.fill();
while (!readdirSync(folder).some((name) => name.endsWith('.backup'))) await setTimeout(100);
await before.node.takeSnapshot();
await before.machines.wallet.pay(1);
await before.close();

const wallet = defineMachine({ ...SECOND, previous: First, migrate });
const member = await openCluster({ ...options, machines: { wallet } });
while (!(await member.machines.wallet.all().catch(() => false))) await setTimeout(100);
await member.machines.wallet.pay(2);
await setTimeout(2000);
await member.close();
