// Writes the data directory of a member with version 12 of the keys, whose code has changed once:
// tsx --tsconfig tsconfig.dev.json test/released/make-kv-12.ts DIRECTORY
// kv-12.tar.gz has it without the files `spare`, `lock` and `lock-in-process`.
import { join } from 'node:path';
import { openCluster } from 'coxswain/cluster';
import { findAddresses } from '../../bench/processes/addresses.ts';
import { bank, earlierBank } from './first-rules.ts';

const [, , target = ''] = process.argv;
const [address] = await findAddresses(1);
const options = { data: join(target, 'a'), members: `a=${address}` };
const first = await openCluster({ ...options, machines: { bank: earlierBank } });
await first.machines.bank.payOneself();
await first.close();

const member = await openCluster({ ...options, machines: { bank } });
await member.machines.bank.payOneself(300).catch(() => undefined);
await member.keys('flags').set('beta', true);
// A close would take a snapshot, and the refused payment is to be replayed from the log.
process.exit();
