// Writes a folder of scheduled backups with a log archive.
// tsx --tsconfig tsconfig.dev.json test/released/make-archive.ts DIRECTORY
// archive-0.4.tar.gz has its subfolders `backups` and, with `birth.json` and `machines.json`, `a`.
// archive-0.5.tar.gz has only `backups`.
import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { openCluster } from 'coxswain/cluster';
import { findAddresses } from '../../bench/processes/addresses.ts';
import { walletsOf } from './transactional.ts';

const [, , target = ''] = process.argv;
const [address] = await findAddresses(1);
mkdirSync(join(target, 'backups'), { recursive: true });
const member = await openCluster({
  data: join(target, 'a'),
  members: `a=${address}`,
  machines: { wallet: walletsOf(false)[0] },
  backups: { folder: join(target, 'backups'), everyMs: 86_400_000, keep: 1, logEveryMs: 1000 },
});
await member.ready();
// The first backup has to come before the payments.
while (!readdirSync(join(target, 'backups')).some((name) => name.endsWith('.backup'))) {
  await setTimeout(100);
}
for (const code of ['one', 'two']) await member.machines.wallet.pay(code);
await member.close();
