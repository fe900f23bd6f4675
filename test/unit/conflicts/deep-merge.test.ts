// The cost of a merge follows the size of the values, however deep they are.
import { expect, test } from 'vitest';
import { mergeParts } from '../../../src/conflicts/three-way-merge.ts';

test.each(['replace', { keyBy: 'id' }])('a merge reads each level a few times: %o', (arrays) => {
  let reads = 0;
  const level = (inner: unknown) => ({
    get id() {
      reads++;
      return 1;
    },
    inner: arrays === 'replace' ? inner : [inner],
  });
  const deep = (a: number, b: number) => Array.from({ length: 300 }).reduce(level, { id: 1, a, b });
  const parts = { base: deep(0, 0), older: deep(1, 0), newer: deep(0, 1) };
  const merged = mergeParts(parts, { arraysAt: () => arrays, settle: () => expect.unreachable() });
  expect(reads).toBeLessThan(300 * 40);
  expect(merged).toEqual(deep(1, 1));
});
