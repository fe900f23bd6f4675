import { expect, test } from 'vitest';
import { partBytes } from '../../../src/backups/s3/part-sizes.ts';

test("the parts of an upload are equal for 20 GiB, and hold 5 TiB within S3's limits", () => {
  const sizes = Array.from({ length: 10_000 }, (_, count) => partBytes(count));
  expect(sizes.findIndex((size) => size !== sizes[0]) * sizes[0]).toBe(20 * 2 ** 30);
  expect(sizes.reduce((sum, size) => sum + size)).toBeGreaterThan(5 * 2 ** 40);
  expect(Math.max(...sizes)).toBeLessThan(4 * 2 ** 30);
});
