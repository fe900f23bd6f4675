import {
  FIRST_HYBRID_TIME,
  HybridClock,
  hybridTimeMs,
  nextHybridTime,
  receiveHybridTime,
} from 'coxswain/versions';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { check } from '../../support/versions/runs.ts';

const ms = fc.nat(2 ** 45);
const time = fc
  .tuple(ms, fc.nat(0xffff))
  .map(
    ([ms, counter]) => ms.toString(16).padStart(12, '0') + counter.toString(16).padStart(4, '0'),
  );

describe('a hybrid clock', () => {
  it('follows the time of day, and counts up while that stands still or goes back', () => {
    const first = nextHybridTime(FIRST_HYBRID_TIME, 1_700_000_000_000.5);
    expect(first).toBe('018bcfe568000000');
    expect(hybridTimeMs(first)).toBe(1_700_000_000_000);
    expect(nextHybridTime(first, 1_700_000_000_000)).toBe('018bcfe568000001');
    expect(nextHybridTime(first, 0)).toBe('018bcfe568000001');
    expect(nextHybridTime(first, Number.NaN)).toBe('018bcfe568000001');
  });

  it('moves on to the next millisecond when its counter is full', () => {
    expect(nextHybridTime('000000000005ffff', 5)).toBe('0000000000060000');
  });

  it('never goes back, whatever the time of day is', async () => {
    await check(fc.tuple(time, ms), ([last, proposed]) => {
      const next = nextHybridTime(last, proposed);
      expect(next > last).toBe(true);
      expect(next).toHaveLength(16);
      expect(hybridTimeMs(next)).toBeGreaterThanOrEqual(proposed);
    });
  });

  it('gives the same times as a new clock that starts at the last value', async () => {
    const near = fc.tuple(time, fc.array(fc.nat(3), { maxLength: 20 }));
    await check(near, ([start, steps]) => {
      const clock = new HybridClock(start);
      let last = start;
      for (const step of steps) {
        const proposed = hybridTimeMs(last) + step - 1;
        last = nextHybridTime(last, proposed);
        expect(clock.next(proposed)).toBe(last);
        expect(clock.last).toBe(last);
      }
    });
  });

  it('ignores the clock of a site that is too far ahead', async () => {
    await check(fc.tuple(time, time, ms, fc.nat(100_000)), ([last, remote, now, maxAhead]) => {
      const next = receiveHybridTime(last, remote, now, maxAhead);
      const isTooFar = hybridTimeMs(remote) > now + maxAhead;
      expect(next).toBe(isTooFar ? undefined : [last, remote].sort()[1]);
    });
  });

  it('gives writes a later time than all received ones', () => {
    const heard = receiveHybridTime('0000000000050000', '0000000000070003', 6, 60_000) ?? '';
    expect(nextHybridTime(heard, 6)).toBe('0000000000070004');
    expect(receiveHybridTime('0000000000050000', '000000000007ffff', 6, 0)).toBeUndefined();
  });
});
