// The sixth example: a member that was away for long comes back by a snapshot while writes go on.
import { expect, test } from 'vitest';
import { prepareExample } from '../support/run-example.ts';

const runExample = await prepareExample('06-snapshots');

test('a member that was away is sent a snapshot, and then only what came after it', async () => {
  const { stdout } = await runExample();
  expect(stdout).toMatch(/c {2}snapshot of entry \d+: \d+ KiB of \d+ KiB stored/);
  expect(stdout).toMatch(/ok {2}all 20000 articles are equal on all members/);
  const [, restored = '', given = ''] =
    /c was restored at ([\d, then]+), and given only (\d+) commands/.exec(stdout) ?? [];
  const places = restored.split(', then ').map(Number);
  expect(places.at(-1)).toBeGreaterThan(40_000);
  expect(Number(given)).toBeLessThan(20_000);
});
