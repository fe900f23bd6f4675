import { expect, test } from 'vitest';
import { growthPercent } from '../../../src/cli/heap-growth.ts';

const MB = 1024 * 1024;

test.each([
  [15, 8192, 300],
  [15, 512, 300],
  [15, 256, 0],
  [200, 8192, 0],
])('a heap of %i MB in %i MB of memory may grow by %i per cent', (heap, memory, percent) => {
  expect(growthPercent(heap * MB, memory * MB)).toBe(percent);
});
