// Writes the data directory of a member whose log has an entry that several commands share.
// tsx --tsconfig tsconfig.dev.json test/released/make-shared-entry.ts DIRECTORY
// shared-entry-0.4.tar.gz has it without the files `spare`, `lock` and `lock-in-process`.
import { join } from 'node:path';
import { openCluster } from 'coxswain/cluster';
import { findAddresses } from '../../bench/processes/addresses.ts';
import { walletsOf } from './transactional.ts';

const [, , target = ''] = process.argv;
const [address] = await findAddresses(1);
const machines = { wallet: walletsOf(false)[0] };
const member = await openCluster({ data: join(target, 'a'), members: `a=${address}`, machines });
const { pay } = member.machines.wallet;
for (const code of 'abcde') await pay(code);
await Promise.allSettled(['one', 'two', 'two', 'three'].map((code) => pay(code)));
await member.close();
