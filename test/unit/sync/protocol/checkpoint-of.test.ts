// The checkpoint from which a hub continues with a device whose grants have changed.
import { expect, test } from 'vitest';
import { isWholeCopy } from '../../../../src/sync/protocol/formats/checkpoint.ts';
import { checkpointOf } from '../../../../src/sync/protocol/formats/peer-record.ts';

test('a copy is no longer whole once a device may write a namespace that the hub skipped', () => {
  const checkpoint = {
    cursor: { site: 'till@8000800080008000', revision: 8, historyHash: 0 },
    namespaces: ['shop'],
  };
  const reached = { checkpoint, grantedAt: 1, skipped: ['shop'] };
  const next = (mayWrite: boolean) =>
    checkpointOf(reached, { grantedAt: 2 }, { mayWrite: () => mayWrite });
  expect(next(true)?.scan).toEqual({ namespace: 'shop', afterKey: '' });
  expect([isWholeCopy(next(false)), isWholeCopy(next(true))]).toEqual([true, false]);
});
