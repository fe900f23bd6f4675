import { expect, test } from 'vitest';
import { testsFor } from '../../tools/check/tests-for.ts';

const FILES = [
  'src/raft/lease.ts',
  'src/raft/raft.ts',
  'test/unit/raft/lease.test.ts',
  'test/unit/raft/lease-random.test.ts',
  'test/unit/raft/leases.test.ts',
  'test/unit/raft/log.test.ts',
  'test/unit/raft/reading.ts',
  'test/node/reads.test.ts',
];

test('npm run check picks the tests that are named after a changed file', () => {
  expect(testsFor(['src/raft/lease.ts'], FILES)).toEqual([
    'test/unit/raft/lease-random.test.ts',
    'test/unit/raft/lease.test.ts',
  ]);
});

test('npm run check picks all tests of a folder for a file without tests of its own', () => {
  expect(testsFor(['src/raft/raft.ts'], FILES)).toEqual(
    FILES.filter((file) => /unit\/raft\/.*\.test\.ts$/.test(file)).sort(),
  );
});

test('npm run check looks in the folder above for the tests of a room that has none', () => {
  expect(testsFor(['src/raft/room/log.ts'], FILES)).toEqual(['test/unit/raft/log.test.ts']);
});

test('npm run check picks a changed test, but not one that was removed', () => {
  const changed = ['test/node/reads.test.ts', 'test/node/gone.test.ts', 'README.md'];
  expect(testsFor(changed, FILES)).toEqual(['test/node/reads.test.ts']);
});

test('npm run check asks whether the playground is up to date after any change in src', () => {
  const test = 'test/docs/playground.test.ts';
  expect(testsFor(['src/inspector/page/page.css'], [...FILES, test])).toEqual([test]);
  expect(testsFor(['README.md'], [...FILES, test])).toEqual([]);
});
