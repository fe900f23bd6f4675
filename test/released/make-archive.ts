// Writes a folder of scheduled backups with a log archive.
// tsx --tsconfig tsconfig.dev.json test/released/make-archive.ts DIRECTORY
// archive-0.4.tar.gz has its subfolders `backups` and, with `birth.json` and `machines.json`, `a`.
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { openCluster } from 'coxswain/cluster';
import { findAddresses } from '../../bench/processes/addresses.ts';
import { walletsOf } from './transactional.ts';

const [, , target = ''] = process.argv;
const [address] = await findAddresses(1);
const member = await openCluster({
  data: join(target, 'a'),
  members: `a=${address}`,
  machines: { wallet: walletsOf(false)[0] },
  backups: { folder: join(target, 'backups'), everyMs: 86_400_000, keep: 1, logEveryMs: 1000 },
});
for (const code of ['one', 'two']) {
  await setTimeout(1500);
  await member.machines.wallet.pay(code);
}
await member.close();
