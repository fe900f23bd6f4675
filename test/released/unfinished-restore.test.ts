// The data directory from make-unfinished-restore.ts.
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { freeAddress, open } from '../support/open-cluster/members.ts';
import { unpack } from './unpack.ts';

test('a restore that 0.5 has left unfinished does not start as an empty cluster', async () => {
  const data = join(unpack('unfinished-restore-0.5'), 'restored');
  const members = `a=${await freeAddress()}`;
  await expect(open({ data, members, name: 'restored' })).rejects.toMatchObject({
    code: 'ERR_STORE_CORRUPT',
    message: expect.stringContaining('unfinished restore'),
  });
});
