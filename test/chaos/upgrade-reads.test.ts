// The checker of `npm run upgrade -- --leases` finds a stale read.
import { expect, test } from 'vitest';
import { judgeReads } from '../../tools/upgrade/judge-reads.ts';

const seen = { type: 'sighting', process: 'a', site: 'eu', startMs: 0, endMs: 10, length: 2 };
const leased = { type: 'leases', process: 'b', reads: 1 };

test.each([
  ['begins after a longer one has ended', { startMs: 11 }, 1],
  ['overlaps a longer one', { startMs: 9 }, 0],
  ['is from another site', { startMs: 11, site: 'us' }, 0],
])('a sighting of the ledger that %s (%j) gives %i findings', (_, more, findings) => {
  const shorter = { ...seen, process: 'b', endMs: 12, length: 1, ...more };
  expect(judgeReads([shorter, seen, leased])).toHaveLength(findings);
});

test('an upgrade in which no read lease was used proves nothing about leases', () => {
  expect(judgeReads([seen])).toEqual(['no read was answered by a read lease']);
});
