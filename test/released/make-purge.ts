// Writes the data directory `a` and the log archive `backups` of a member that has purged a patch.
// tsx --tsconfig tsconfig.dev.json test/released/make-purge.ts DIRECTORY
import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { openCluster, purge } from 'coxswain/cluster';
import { findAddresses } from '../../bench/processes/addresses.ts';
import { Prepaid } from '../support/open-cluster/prepaid.ts';

const [, , target = ''] = process.argv;
const [address] = await findAddresses(1);
const folder = join(target, 'backups');
mkdirSync(folder, { recursive: true });
const member = await openCluster({
  data: join(target, 'a'),
  members: `a=${address}`,
  machines: { wallet: Prepaid },
  backups: { folder, everyMs: 86_400_000, keep: 1, logEveryMs: 1000 },
});
await member.machines.wallet.open({ name: 'ann', cents: 1 });
while (!readdirSync(folder).some((name) => name.endsWith('.backup'))) await setTimeout(100);
const change = { path: 'accounts/ann/cents', old: '1', value: '2' };
const patch = { type: 'patch', by: 'anna', reason: 'a refund', version: 1, ...change };
await member.proposer.propose({ type: 'machine', machine: 'wallet', call: ['', 1, patch] });
await purge(member);
await member.close();
