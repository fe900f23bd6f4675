// A file's name decides where it runs, so a wrong name would leave a test out in silence.
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { REPOSITORY } from '../support/gates/temp-package.ts';
import { TEST_SEED } from '../support/seed.ts';

const folder = join(REPOSITORY, 'test');
const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter(
  (path) => path.endsWith('.test.ts') && !path.includes('node_modules'),
);

test('every test file has only suffixes that vitest.config.ts knows, in their order', () => {
  const known = /^[\w-]+((\.random)?(\.alone|(\.alone)?\.slow|\.e2e)?|\.long)\.test\.ts$/;
  expect(files.length).toBeGreaterThan(500);
  expect(files.filter((path) => !known.test(basename(path)))).toEqual([]);
});

test('every test that calls howMany has a name that makes the search run it', () => {
  const missed = files
    .filter((path) => !/\.(random|long)\./.test(path))
    .filter((path) =>
      /\/(how-many|versions\/runs)\.ts'/.test(readFileSync(join(folder, path), 'utf8')),
    );
  expect(missed).toEqual([]);
});

test('fast-check has a fixed seed outside the search', () => {
  expect(fc.readConfigureGlobal().seed).toBe(TEST_SEED);
  expect(TEST_SEED).toBe(Number(process.env['TEST_SEED'] ?? 1));
});
