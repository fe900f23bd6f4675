import { findBase } from 'coxswain/versions';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { history, isPart, type Known } from '../../support/versions/histories.ts';
import { stampOf } from '../../support/versions/records.ts';
import { check } from '../../support/versions/runs.ts';

const first = { stamp: stampOf('a@1', 1) };
const second = { stamp: stampOf('a@1', 2, first.stamp) };
const left = stampOf('b@1', 3, second.stamp);
const right = stampOf('c@1', 4, second.stamp);

/** A history, two of its versions, and for each version whether it is still there. */
const cases = history.chain((all) =>
  fc.tuple(
    fc.constant(all),
    fc.constantFrom(...all),
    fc.constantFrom(...all),
    fc.array(fc.boolean(), { minLength: all.length, maxLength: all.length }),
  ),
);

function isKnown(version: Known, ...by: readonly Known[]): boolean {
  return by.every(({ writes }) => isPart(version.writes, writes));
}

describe('findBase', () => {
  it('finds the newest version that both sides know', () => {
    const history = [first, second, { stamp: left }, { stamp: right }];
    expect(findBase(left, right, history)).toEqual({ type: 'found', version: second });
    expect(findBase(left, second.stamp, history)).toEqual({ type: 'found', version: second });
  });

  // An older base would make a merge undo what the newer one has changed.
  it('answers "pruned", not an older version, when the common ancestor was pruned', () => {
    expect(findBase(left, right, [first])).toEqual({ type: 'pruned' });
    expect(findBase(left, right, [])).toEqual({ type: 'pruned' });
  });

  it('finds no common ancestor of versions that were written independently', () => {
    const apart = stampOf('d@1', 9);
    expect(findBase(left, apart, [first, second])).toEqual({ type: 'none' });
  });

  it('never misses a later version that both sides know', async () => {
    await check(cases, ([all, a, b]) => {
      const base = findBase(a.stamp, b.stamp, all);
      const shared = all.filter((version) => isKnown(version, a, b));
      if (base.type !== 'found') {
        expect([base.type, shared]).toEqual(['none', []]);
        return;
      }
      const { version } = base;
      expect(shared).toContain(version);
      const later = shared.filter((other) => other.writes.size > version.writes.size);
      expect(later.filter((other) => isKnown(version, other))).toEqual([]);
    });
  });

  it('finds the same ancestor in a pruned history, or says that it was pruned', async () => {
    await check(cases, ([all, a, b, isLeft]) => {
      if (!all.every(({ isNew }) => isNew)) return;
      const whole = findBase(a.stamp, b.stamp, all);
      const left = findBase(a.stamp, b.stamp, all.filter((_, at) => isLeft[at]).reverse());
      if (left.type !== 'pruned') expect(left).toEqual(whole);
    });
  });
});
