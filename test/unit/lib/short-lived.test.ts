import { expect, test } from 'vitest';
import { DELETIONS_PER_COPY, ShortLivedMap } from '../../../src/lib/short-lived.ts';

test('a short-lived map keeps its entries and their order through its copies', () => {
  const map = new ShortLivedMap<number, string>();
  const last = 3 * DELETIONS_PER_COPY;
  map.set(-1, 'waits');
  for (let key = 0; key <= last; key++) {
    map.set(key, `call ${key}`);
    if (key >= 2) map.delete(key - 2);
  }
  expect([map.get(-1), map.get(0)]).toEqual(['waits', undefined]);
  expect([...map.clear().keys()]).toEqual([-1, last - 1, last]);
  expect(map.get(-1)).toBeUndefined();
});
