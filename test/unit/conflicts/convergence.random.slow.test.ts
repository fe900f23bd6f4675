// Replicas that hear of versions in any order, grouping and number come to the same one.
import {
  ConflictDetector,
  type ConflictResolver,
  type DeterministicResolver,
  decide,
  resolvers,
} from 'coxswain/conflicts';
import { absorbStamp, compareStamps, type Version } from 'coxswain/versions';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { sideOfEqual } from '../../../src/conflicts/internal.ts';
import { dotText } from '../../../src/versions/internal.ts';
import { conflictOf, stampOf, turned, versionOf } from '../../support/conflicts/conflicts.ts';
import { historyWith } from '../../support/versions/histories.ts';
import { check } from '../../support/versions/runs.ts';

const { chain, lastWriterWins, siteWins } = resolvers;
const detector = new ConflictDetector();

/** What a replica makes of its version when it hears of another one. */
function hear<V>(
  resolver: DeterministicResolver<V>,
  local: Version<V>,
  remote: Version<V>,
): Version<V> {
  const order = compareStamps(local.stamp, remote.stamp);
  if (order !== 'concurrent') return order === 'behind' ? remote : local;
  const conflict = detector.detect(local, remote);
  const isRemote =
    conflict === undefined
      ? sideOfEqual(resolver, remote, local) === 'source'
      : decide(resolver, conflict).type === 'source';
  const [kept, other] = isRemote ? [remote, local] : [local, remote];
  return { ...kept, stamp: absorbStamp(kept.stamp, other.stamp) };
}

function hearAll<V>(resolver: DeterministicResolver<V>, all: readonly Version<V>[]): Version<V> {
  return all.reduce((local, remote) => hear(resolver, local, remote));
}

/** The same versions twice: as they came, and in another order, in two groups, some repeated. */
function twoWays<V>(
  versions: readonly Version<V>[],
): fc.Arbitrary<readonly (readonly Version<V>[])[]> {
  const all = { minLength: versions.length, maxLength: versions.length };
  return fc.tuple(
    fc.constant(versions),
    fc.shuffledSubarray([...versions], all),
    fc.array(fc.constantFrom(...versions), { minLength: 1, maxLength: 5 }),
  );
}

function expectSame<V>(
  resolver: DeterministicResolver<V>,
  [all = [], shuffled = [], some = []]: readonly (readonly Version<V>[])[],
): void {
  const half = shuffled.length >> 1;
  const groups = [shuffled.slice(0, half), some, shuffled.slice(half)];
  const heard = groups.filter(({ length }) => length > 0).map((group) => hearAll(resolver, group));
  expect(hearAll(resolver, heard)).toEqual(hearAll(resolver, all));
}

describe('replicas converge', () => {
  it('with lastWriterWins, whatever the versions know of each other', async () => {
    const versions = historyWith('later').map((all) =>
      all.map(({ stamp }) => versionOf(dotText(stamp.dot), stamp)),
    );
    await check(versions.chain(twoWays), (ways) => expectSame(lastWriterWins(), ways));
  });

  const apart = fc
    .array(fc.record({ ms: fc.nat(4), content: fc.nat(3) }), { minLength: 1, maxLength: 6 })
    .map((all) => all.map(({ content, ms }, at) => versionOf(content, stampOf(`s${at}@1`, 1, ms))));

  it.each<[string, DeterministicResolver<number>]>([
    ['lastWriterWins', lastWriterWins()],
    ['lastWriterWins by a number', lastWriterWins({ by: (content = 0) => content })],
    ['siteWins and then lastWriterWins', chain(siteWins(['s2', 's0']), lastWriterWins())],
  ])('with %s, for versions that were written independently', async (_title, resolver) => {
    await check(apart.chain(twoWays), (ways) => expectSame(resolver, ways));
  });
});

describe('two sites make the same decision', () => {
  // If a merge were stored at one site only, each site would keep its own version.
  it('and end with one version when both have merged the same conflict', () => {
    const first = stampOf('a@1', 1, 1);
    const left = versionOf<unknown>({ a: 1, b: 2 }, stampOf('b@1', 1, 2, first));
    const right = versionOf<unknown>({ a: 3, b: 1 }, stampOf('c@1', 1, 3, first));
    const base = versionOf<unknown>({ a: 1, b: 1 }, first);
    const merge = (site: string, local: Version<unknown>, remote: Version<unknown>) => {
      const conflict = detector.detect(local, remote);
      if (conflict === undefined) return local;
      const decision = decide(resolvers.merge<unknown>(), { ...conflict, base });
      const value = decision.type === 'merged' ? decision.value : undefined;
      return versionOf(value, stampOf(site, 2, 4, local.stamp, remote.stamp));
    };
    const [atB, atC] = [merge('b@1', left, right), merge('c@1', right, left)];
    expect(atB.content).toEqual({ a: 3, b: 2 });
    expect(detector.detect(atB, atC)).toBeUndefined();
    expect(hear(lastWriterWins(), atB, atC)).toEqual(hear(lastWriterWins(), atC, atB));
  });

  const doc = fc.dictionary(fc.constantFrom('a', 'b', '__proto__'), fc.option(fc.nat(2)));
  const sides = fc.record({ base: doc, source: doc, target: doc });

  it.each<[string, ConflictResolver<unknown>]>([
    ['mergeNonNull', resolvers.mergeNonNull()],
    ['perFieldLww', resolvers.perFieldLww()],
    ['threeWayJson', resolvers.threeWayJson()],
    ['threeWayJson with lastWriterWins', resolvers.threeWayJson({ onOverlap: lastWriterWins() })],
  ])('with %s, whichever site is the source', async (_title, resolver) => {
    await check(sides, (contents) => {
      const conflict = conflictOf<unknown>(contents);
      expect(decide(resolver, turned(conflict))).toEqual(decide(resolver, conflict));
    });
  });
});
