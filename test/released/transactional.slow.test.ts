// The data directories from make-transactional.ts and make-shared-entry.ts.
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { start as cli } from '../support/cli.ts';
import { freeAddress, open } from '../support/open-cluster/members.ts';
import { walletsOf } from './transactional.ts';
import { unpack } from './unpack.ts';

test('a snapshot, the start of a version and change sets replay without user code', async () => {
  const data = join(unpack('transactional-0.4'), 'a');
  const machines = { wallet: walletsOf(true)[1] };
  const member = await open({ data, members: `a=${await freeAddress()}`, machines });
  expect(await member.machines.wallet.all()).toEqual({
    cents: new Map([['ann', 500n]]),
    receipts: [
      ['r1', { code: 'two' }],
      ['r2', { code: 'bad' }],
    ],
    notes: ['sent one', 'timer two', 'sent two', 'timer bad'],
    tags: new Set(['migrated']),
    last: { code: 'bad', at: new Date(0), timer: 5 },
    queue: ['new table'],
  });
  const { value } = await member.deadMessages('wallet').list().next();
  expect(value).toMatchObject({ input: 'bad', threwIn: 'done', result: 'sent' });
});

test('an entry that several commands share replays without user code', async () => {
  const data = join(unpack('shared-entry-0.4'), 'a');
  const { out } = await cli(['log', 'dump', data]).ended;
  expect(out).toMatch(/input: 'two'.*input: 'two'.*failed/);
  const machines = { wallet: walletsOf(true)[0] };
  const member = await open({ data, members: `a=${await freeAddress()}`, machines });
  const { receipts } = await member.machines.wallet.all();
  expect(receipts.map(([, { code }]) => code)).toEqual([...'abcde', 'one', 'two', 'three']);
});
