// The second example with enough memory: 300 seeds find nothing.
import { expect, test } from 'vitest';
import { prepareExample } from '../support/run-example.ts';

const example = await prepareExample('02-test-your-own-machine');

test('an office that remembers enough sells no seat twice', async () => {
  const { stdout } = await example('100');
  expect(stdout).toBe('an office that remembers 100 orders: 300 seeds, nothing found\n');
});
