// The cache of field marks stays within its bound.
import { expect, test } from 'vitest';
import { MarksCache } from '../../../src/sync/receiver/marks-cache.ts';

test('a full cache drops the marks that were derived longest ago', () => {
  const cache = new MarksCache({ site: 'eu@1' });
  const marks = { 'coxswain.marks': 'x'.repeat(1_000_000) };
  const versions = Array.from({ length: 9 }, (_, at) => ({ key: `k${at}`, revision: at + 1 }));
  for (const version of versions) cache.slotFor(version)(marks);
  const cached = versions.filter((version) => cache.marked(version) !== version);
  expect(cached).toEqual(versions.slice(5));
});
