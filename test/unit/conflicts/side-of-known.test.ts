// Two resolutions of the same writes must not become a new conflict.

import { expect, test } from 'vitest';
import { sideOfKnown } from '../../../src/conflicts/internal.ts';
import { labelsOfMerge } from '../../../src/versions/internal.ts';
import { stampOf, versionOf } from '../../support/conflicts/conflicts.ts';

test('of two merges of the same writes, both sites keep the later one', () => {
  const [a, b] = [versionOf('a', stampOf('a@1', 1, 1)), versionOf('b', stampOf('b@1', 1, 2))];
  const mergeAt = (site: string, ms: number) => ({
    ...versionOf(site, stampOf(site, 2, ms, a.stamp, b.stamp)),
    kind: 'merge' as const,
    labels: labelsOfMerge(a, b),
  });
  const [earlier, later] = [mergeAt('a@1', 3), mergeAt('b@1', 4)];
  expect([sideOfKnown(earlier, later), sideOfKnown(later, earlier)]).toEqual(['target', 'source']);
  expect(sideOfKnown(a, b)).toBeUndefined();
});
