// The second example finds its planted bug and tells a short story of it; the mended one passes.
import { expect, test } from 'vitest';
import { prepareExample } from '../support/run-example.ts';

const example = await prepareExample('02-test-your-own-machine');

test('an office with a short memory sells two seats for one order', async () => {
  const { stdout } = await example();
  expect(stdout).toMatch(
    /^seed \d+: the invariant at index \d+ on \w throws: order .* has two seats/,
  );
  const orders = [...stdout.matchAll(/committed order (\S+)/g)].map(([, id]) => id);
  expect(orders.length).toBeLessThanOrEqual(6);
  expect(new Set(orders).size).toBeLessThan(orders.length);
});
