// Writes the data directory of a member with a transactional machine: a snapshot, and then a log
// with the start of a version and every kind of change.
// tsx --tsconfig tsconfig.dev.json test/released/make-transactional.ts DIRECTORY
// transactional-0.4.tar.gz has it without the files `spare`, `lock` and `lock-in-process`.
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { openCluster } from 'coxswain/cluster';
import { findAddresses } from '../../bench/processes/addresses.ts';
import { walletsOf } from './transactional.ts';

const [, , target = ''] = process.argv;
const [address] = await findAddresses(1);
const options = { data: join(target, 'a'), members: `a=${address}` };
const [first, second] = walletsOf(false);
const before = await openCluster({ ...options, machines: { wallet: first } });
await before.machines.wallet.pay('one');
await before.node.takeSnapshot();
await before.close();

const member = await openCluster({ ...options, machines: { wallet: second } });
const { wallet } = member.machines;
while (!(await wallet.all()).tags.has('migrated')) await setTimeout(10);
member.consume('wallet', 'mail', () => 'sent');
for (const code of ['two', 'two', 'bad']) {
  await wallet.pay(code).catch(() => undefined);
  await setTimeout(500);
}
await wallet.tidy();
await member.close();
