import { absorbStamp, compareStamps, createStamp, type Order, type Stamp } from 'coxswain/versions';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { compareAges } from '../../../src/versions/internal.ts';
import { history, isPart, type Known } from '../../support/versions/histories.ts';
import { check } from '../../support/versions/runs.ts';

const OPPOSITE: Readonly<Record<Order, Order>> = {
  identical: 'identical',
  behind: 'ahead',
  ahead: 'behind',
  concurrent: 'concurrent',
};

function pick(count: number): fc.Arbitrary<readonly Known[]> {
  return history.chain((all) =>
    fc.array(fc.constantFrom(...all), { minLength: count, maxLength: count }),
  );
}

function truth(a: Known, b: Known): Order {
  const isKnown = isPart(a.writes, b.writes);
  if (isKnown !== isPart(b.writes, a.writes)) return isKnown ? 'behind' : 'ahead';
  const isSame = JSON.stringify(a.stamp.dot) === JSON.stringify(b.stamp.dot);
  return isKnown && isSame ? 'identical' : 'concurrent';
}

function stamp(site: string, revision: number, hlc: string, ...seen: Stamp[]): Stamp {
  return createStamp({ site, revision }, hlc.padEnd(16, '0'), seen);
}

describe('compareStamps', () => {
  const first = stamp('a@1', 1, '1');
  const second = stamp('a@1', 5, '2', first);
  const other = stamp('b@1', 9, '0', first);

  it.each<[string, Stamp, Stamp, Order]>([
    ['a version to itself', first, first, 'identical'],
    ['a version to its successor', first, second, 'behind'],
    ['a version to what it was made from', second, first, 'ahead'],
    ['two successors of one version', second, other, 'concurrent'],
    ['one side to a merge of both', other, stamp('a@1', 6, '3', second, other), 'behind'],
    ['the loser to the winner that stands for it', other, absorbStamp(second, other), 'behind'],
    [
      'two winners of one conflict',
      absorbStamp(other, second),
      absorbStamp(second, other),
      'concurrent',
    ],
    ['writes before and after a restore', second, stamp('a@2', 5, '2', first), 'concurrent'],
  ])('%s', (_title, a, b, order) => {
    expect(compareStamps(a, b)).toBe(order);
    expect(compareStamps(b, a)).toBe(OPPOSITE[order]);
  });

  it('agrees with comparing the sets of known writes', async () => {
    await check(pick(2), ([a, b]) => {
      if (a === undefined || b === undefined) return;
      expect(compareStamps(a.stamp, b.stamp)).toBe(truth(a, b));
    });
  });

  it('is a partial order: reflexive, antisymmetric, transitive', async () => {
    await check(pick(3), (known) => {
      const [a, b, c] = known.map(({ stamp }) => stamp);
      if (a === undefined || b === undefined || c === undefined) return;
      expect(compareStamps(a, a)).toBe('identical');
      const order = compareStamps(a, b);
      expect(compareStamps(b, a)).toBe(OPPOSITE[order]);
      if (order !== 'concurrent' && order === compareStamps(b, c)) {
        expect(compareStamps(a, c)).toBe(order);
      }
    });
  });

  it('works with sites named like properties of every object, such as constructor', () => {
    const odd = createStamp({ site: 'constructor', revision: 1 }, '0'.repeat(16), []);
    expect(compareStamps(first, odd)).toBe('concurrent');
    expect(compareStamps(odd, absorbStamp(first, odd))).toBe('behind');
  });
});

describe('compareAges', () => {
  it('orders each write after all that its writer had seen', async () => {
    await check(pick(2), ([a, b]) => {
      if (a === undefined || b === undefined) return;
      const age = compareAges(a.stamp, b.stamp);
      if (b.isNew && a.writes.size < b.writes.size && isPart(a.writes, b.writes)) {
        expect(age).toBeLessThan(0);
      }
      expect(Math.sign(age) + Math.sign(compareAges(b.stamp, a.stamp))).toBe(0);
    });
  });
});

describe('absorbStamp', () => {
  it('gives the same stamp in any order and grouping if the later version is kept', async () => {
    const join = (a: Stamp, b: Stamp) =>
      compareAges(a, b) < 0 ? absorbStamp(b, a) : absorbStamp(a, b);
    await check(pick(3), (known) => {
      const [a, b, c] = known.map(({ stamp }) => stamp);
      if (a === undefined || b === undefined || c === undefined) return;
      const joined = join(join(a, b), c);
      expect(join(a, join(c, b))).toEqual(joined);
      expect(join(joined, b)).toEqual(joined);
    });
  });
});
