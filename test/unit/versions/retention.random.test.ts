import type { RetentionPolicy } from 'coxswain/versions';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { countRetained } from '../../../src/versions/internal.ts';
import { check } from '../../support/versions/runs.ts';

const history = [40, 30, 20, 10].map((createdAt) => ({ createdAt, bytes: 5 }));

const limit = fc.option(fc.nat(60), { nil: undefined });
const policies = fc
  .record({ maxVersions: limit, maxAgeMs: limit, maxBytes: limit })
  .map((limits): RetentionPolicy => JSON.parse(JSON.stringify(limits)));
const histories = fc.array(fc.record({ createdAt: fc.nat(100), bytes: fc.nat(20) }), {
  minLength: 1,
});

describe('retention', () => {
  it.each<[string, RetentionPolicy, number]>([
    ['all versions without a limit', {}, 4],
    ['as many as it may', { maxVersions: 2 }, 2],
    ['those that were replaced not long ago', { maxAgeMs: 15 }, 2],
    ['those that fit', { maxBytes: 15 }, 3],
    ['the newest, whatever its size', { maxBytes: 0, maxVersions: 0, maxAgeMs: 0 }, 1],
  ])('keeps %s', (_title, policy, count) => {
    expect(countRetained(history, policy, 50)).toBe(count);
  });

  // It was the current one until now: without it nobody could roll back.
  it('keeps an old version that was replaced only a moment ago', () => {
    const [last, , , first] = history;
    if (first === undefined || last === undefined) return;
    expect(countRetained([last, first], { maxAgeMs: 15 }, 50)).toBe(2);
  });

  it('keeps a recent version that was replaced by an older one from another site', () => {
    const [last, , , first] = history;
    if (first === undefined || last === undefined) return;
    expect(countRetained([first, last], { maxAgeMs: 15 }, 50)).toBe(2);
  });

  it('always keeps the newest version, and removes nothing more when run again', async () => {
    await check(fc.tuple(histories, policies, fc.nat(200)), ([history, policy, now]) => {
      const count = countRetained(history, policy, now);
      expect(count).toBeGreaterThan(0);
      expect(countRetained(history.slice(0, count), policy, now)).toBe(count);
    });
  });
});
