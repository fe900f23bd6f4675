// The seventh example: members on disk whose process is killed again and again.
import { expect, test } from 'vitest';
import { prepareExample } from '../support/run-example.ts';

const runExample = await prepareExample('07-restart', 'members');

test('a cluster on disk that is killed five times loses nothing that was confirmed', async () => {
  const { stdout } = await runExample();
  expect(stdout.match(/killed, with \d+ numbers confirmed/g)).toHaveLength(5);
  const [, count = 0] = /ok {2}all (\d+) confirmed numbers are there, each once/.exec(stdout) ?? [];
  expect(Number(count)).toBeGreaterThan(50);
  expect(stdout).toContain('ok  the three members are equal');
});
