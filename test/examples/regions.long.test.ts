// The seventeenth example: a configuration centre in two regions that lose each other.
import { expect, test } from 'vitest';
import { prepareExample } from '../support/run-example.ts';

const runExample = await prepareExample('17-two-regions');

test('two regions agree again after both have written, and no edit is gone', async () => {
  const { stdout } = await runExample();
  const [, connected, cut, again] = stdout.split(/^\d {2}/m);
  const rowOf = (text: string | undefined, key: string) => {
    const row = text?.split('\n').find((line) => line.trim().startsWith(`${key}  `));
    return row?.trim().split(/ {2,}/).slice(1);
  };
  expect(rowOf(connected, 'flag.checkout')).toEqual(['false', 'false', 'false']);
  expect(rowOf(cut, 'limits')).toEqual(['{"perMinute":50}', '{"perMinute":200}', '–']);
  expect(rowOf(cut, 'flag.checkout')).toEqual(['true', 'false', 'true']);
  expect(rowOf(again, 'limits')).toEqual(['{"perMinute":200}', '{"perMinute":200}', '–']);
  expect(rowOf(again, 'flag.refunds')).toEqual(['true', 'true', 'true']);
  expect(again).toContain('{"perMinute":50} by anna');
  expect(stdout).toMatch(/eu and us are equal: 1 round trip,/);
});
