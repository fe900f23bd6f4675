// The booking service's own unit tests, its program, and its size.
import '../../examples/21-bookings/app.test.ts';
import '../../examples/21-bookings/bookings.test.ts';
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { prepareExample } from '../support/run-example.ts';

const runExample = await prepareExample('21-bookings');

test('the example sells one seat, and cancels the other', async () => {
  const { stdout } = await runExample();
  expect(stdout).toMatch(/b3 is refused.*\nb1 is paid\nb2 is cancelled\n/);
  expect(stdout).toContain('Ann has 1A\nreport: { sold: 1, cents: 4500 }');
});

test('the machine of the booking service has at most 150 lines', () => {
  const source = readFileSync('examples/21-bookings/bookings.ts', 'utf8');
  expect(source.trimEnd().split('\n').length).toBeLessThanOrEqual(150);
});
