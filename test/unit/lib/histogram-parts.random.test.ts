// Histograms are subtracted and added. The result has to be that of the samples themselves.
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  type HistogramSnapshot,
  histogramOfBoth,
  histogramSince,
  latencyHistogram,
} from '../../../src/lib/histogram.ts';

const samples = fc.array(fc.double({ min: 0, max: 1e6, noNaN: true }), { maxLength: 50 });

function histogramOf(...lists: readonly (readonly number[])[]): HistogramSnapshot {
  const histogram = latencyHistogram();
  for (const sample of lists.flat()) histogram.record(sample);
  return histogram.snapshot();
}

test('a histogram of two has the samples of both', async () => {
  await fc.assert(
    fc.property(samples, samples, (one, other) => {
      const { sum, ...both } = histogramOfBoth(histogramOf(one), histogramOf(other));
      const { sum: expected, ...direct } = histogramOf(one, other);
      expect(both).toEqual(direct);
      expect(sum).toBeCloseTo(expected, 3);
    }),
  );
});

test('what a histogram has gained since a moment are the samples since then', async () => {
  await fc.assert(
    fc.property(samples, samples, (before, since) => {
      const gained = histogramSince(histogramOf(before, since), histogramOf(before));
      const direct = histogramOf(since);
      expect([gained.count, gained.buckets]).toEqual([direct.count, direct.buckets]);
      // The largest sample is only known as far as its bucket tells, which is an eighth.
      for (const share of ['p50', 'p90', 'p99'] as const) {
        expect(gained[share]).toBeGreaterThanOrEqual(direct[share]);
        expect(gained[share]).toBeLessThanOrEqual(direct[share] * 1.126 + 0.002);
      }
    }),
  );
});

test('a histogram that has begun again has gained all that it has', () => {
  const now = histogramOf([5]);
  expect(histogramSince(now, histogramOf([1, 2, 3]))).toBe(now);
});
