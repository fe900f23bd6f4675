// A purge as release 0.4.0 wrote it: in a snapshot, and as an entry of a log archive.
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { restored } from '../support/maintenance/archive.ts';
import { Prepaid } from '../support/open-cluster/prepaid.ts';
import { unpack } from './unpack.ts';

test.each(['a', 'backups'])('in %s, the patch has had its effect, and is blank', async (name) => {
  const undo = { type: 'patch', by: 'anna', reason: 'back', version: 1, undo: 1 };
  const command = { type: 'machine', machine: 'wallet', call: ['', 1, undo] };
  await restored(join(unpack('purge-0.4'), name), {}, { wallet: Prepaid }, async (cluster) => {
    const { result } = await cluster.proposer.propose(command);
    expect(JSON.stringify(result)).toContain('a purge has removed the values of patch 1');
    expect((await cluster.machines.wallet.all()).accounts).toEqual({ ann: { cents: 2 } });
    expect((await cluster.keys('.cluster').get('purge')).content.index).toBeGreaterThan(0);
  });
});
