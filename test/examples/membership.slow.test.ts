// The third example grows, replaces and shrinks under load, and loses nothing.
import { expect, test } from 'vitest';
import { prepareExample } from '../support/run-example.ts';

const runExample = await prepareExample('03-membership');

test('a cluster goes from one member to five and back, and counts every command', async () => {
  const { stdout } = await runExample();
  const rows = stdout.split('\n').map((line) => line.trim().split(/ {3,}/));
  const voters = rows.flatMap((row) => (row.length === 7 ? [row[2]?.split(' ').length] : []));
  voters.shift();
  expect(voters).toEqual([1, 3, 5, 5, 5, 5, 4, 1]);
  const counts = /ok {2}(\d+) acknowledged, (\d+) with an unknown outcome, (\d+) counted/.exec(
    stdout,
  );
  const [acknowledged = 0, unknown = 0, counted = 0] = (counts ?? []).slice(1).map(Number);
  expect(acknowledged).toBeGreaterThan(100);
  expect(counted).toBeGreaterThanOrEqual(acknowledged);
  expect(counted).toBeLessThanOrEqual(acknowledged + unknown);
});
