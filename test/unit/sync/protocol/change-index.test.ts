// A hub skips the transactions that do not concern a device.
import { expect, test } from 'vitest';
import { ChangeIndex } from '../../../../src/sync/protocol/metadata/change-index.ts';

test('the index finds every change that is left once the log is pruned', () => {
  const log = {
    floor: 0,
    revision: 0,
    after: (revision) => {
      const namespace = (revision + 1) % 1000 === 0 ? 'north' : 'south';
      return { revision: revision + 1, versions: [{ namespace }] };
    },
  };
  const index = new ChangeIndex(log);
  // At the last step, the floor has passed 10,000 revisions, so the index drops its beginning.
  for (const revision of [4000, 8000, 12_000, 15_999]) {
    Object.assign(log, { revision, floor: Math.max(0, revision - 5000) });
    index.catchUp();
  }
  const skips = [10_999, 11_000, 15_000].map((revision) => index.skip(revision, ['north']));
  expect(skips).toEqual([10_999, 11_999, 15_999]);
});
