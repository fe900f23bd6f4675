// Writes the data directory of a member whose last commands are only in its log. Run it in 0.3.0:
// tsx --tsconfig tsconfig.dev.json test/released/make-first-rules.ts DIRECTORY
// first-rules-0.3.tar.gz has it without the files `spare`, `lock` and `lock-in-process`.
import { join } from 'node:path';
import { openCluster } from 'coxswain/cluster';
import { findAddresses } from '../../bench/processes/addresses.ts';
import { before, machines } from './first-rules.ts';

const [, , target = ''] = process.argv;
const [address] = await findAddresses(1);
const options = { data: join(target, 'a'), members: `a=${address}` };
const first = await openCluster({ ...options, machines: before });
await first.machines.shop.open('ann');
await first.close();

const { bank, shop, survey } = (await openCluster({ ...options, machines })).machines;
await shop.count();
await shop.open('ben');
await bank.payOneself(300);
await survey.answer('friend');
await survey.answer('Stack Overflow', { timeoutMs: 500 }).catch(console.log);
// A close would try another snapshot.
process.exit();
