// The labels with which the keys write and delete a leased value.
import { expect, test } from 'vitest';
import { asLeaseEnd, outlivesLease } from '../../src/kv/state/lease-ends.ts';
import { leaseOfWriter, withLease } from '../../src/kv/state/lifetimes.ts';

const LABELS = { 'leased-write': '0000000003e80000 eu@1:7' };

function object(site, ctx) {
  const stamp = { dot: { site, revision: ctx[site] }, ctx, hlc: '0000000003e80000' };
  return { kind: 'write', content: Buffer.from('{}'), deleted: false, stamp };
}

test('the label of the end of a lease is written and read as in release 0.5', () => {
  const deletion = { ...object('eu@1', { 'eu@1': 8 }), content: undefined, deleted: true };
  const end = asLeaseEnd(deletion, object('eu@1', { 'eu@1': 7 }), { nowMs: 2000, latestMs: 3000 });
  expect(end.labels).toEqual(LABELS);
  const writes = [6, 7].map((seen) => object('us@1', { 'eu@1': seen, 'us@1': 1 }));
  expect(writes.map((write) => outlivesLease(write, end))).toEqual([false, true]);
});

test('the label of a write with a lease is written and read as in release 0.9', () => {
  const labels = { 'written-with-lease': '1799414400000123 0000000003e80000' };
  const write = object('eu@1', { 'eu@1': 7 });
  expect(withLease(write, { lease: 1_799_414_400_000_123 }).labels).toEqual(labels);
  expect(leaseOfWriter({ ...write, labels })).toBe(1_799_414_400_000_123);
});
