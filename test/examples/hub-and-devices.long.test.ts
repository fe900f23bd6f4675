// The example of a head office and its tills, with real processes.
import { expect, test } from 'vitest';
import { prepareExample } from '../support/run-example.ts';

const runExample = await prepareExample('24-hub-and-devices', 'till');

test('a till sells offline, is refused a price, and is revoked', async () => {
  const [, , offline, refused, revoked] = (await runExample()).stdout.split(/^\d {2}/m);
  expect(offline).toMatch(/shows: 3 unsent.*counts 0 cents.*counts 1050 cents from south/s);
  expect(refused).toMatch(/may set prices: false.*ends with ERR_ACCESS_DENIED/s);
  expect(refused).toContain('tea costs 350 at south-1, and 350 at the office');
  expect(revoked).toContain('refused by the office, 1 unsent');
  expect(revoked).toContain('tea still costs 350');
  expect(revoked).toContain('1050 cents from south and 400 cents from north');
});
