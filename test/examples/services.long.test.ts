// The fourteenth example: calls to a service whose nodes die, drain and come back.
import { expect, test } from 'vitest';
import { prepareExample } from '../support/run-example.ts';

const runExample = await prepareExample('14-service-of-three');

test('no call fails while one node dies, one drains and one recovers', async () => {
  const { stdout } = await runExample();
  const counts = /none of (\d+) calls has failed; without the balancer (\d+) have/.exec(stdout);
  const [calls = 0, naive = 0] = (counts ?? []).slice(1).map(Number);
  expect(calls).toBeGreaterThan(100);
  // The same failures do reach clients that take the addresses in turn.
  expect(naive).toBeGreaterThan(10);
  const rows = stdout.split('\n').map((line) => line.trim().split(/ {2,}/));
  const answers = (phase: string) => {
    const [, ...counts] = rows.find(([name]) => name === phase) ?? [];
    return counts.slice(0, 3).map((count) => Number(count) > 0);
  };
  expect(answers('all work')).toEqual([true, true, true]);
  expect(answers('a dies').slice(1)).toEqual([true, true]);
  expect(answers('b drains and leaves')[0]).toBe(false);
  expect(answers('a is back')).toEqual([true, false, true]);
});
