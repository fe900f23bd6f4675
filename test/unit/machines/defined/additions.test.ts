// Additions outside of a cluster, as `releaseSuite` tries them.
import { releaseSuite } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { CITY, EMAIL, shopWith, USERS } from '../../../support/cluster/growing-shop.ts';

async function release(earlier, later, users = USERS) {
  const commands = users.map((user) => earlier.call('put', user));
  for (const { run } of releaseSuite(earlier, later, { commands, changed: ['put'] })) await run();
}

test('releaseSuite passes a release that adds a constrained field and indexes', async () => {
  const mode = { strict: true, constraints: { invoice: (number) => number > 5 } };
  const later = shopWith({ ...CITY, ...EMAIL }, { invoice: 1 }, mode);
  await expect(release(shopWith(), later, USERS.slice(0, 2))).resolves.toBeUndefined();
});

test('releaseSuite fails a new unique index for which the samples have duplicates', async () => {
  await expect(release(shopWith(), shopWith(EMAIL))).rejects.toThrow(/"email".*duplicates/);
});

test('releaseSuite fails a field that is renamed without a version', async () => {
  const renaming = release(shopWith({}, { invoice: 1 }), shopWith({}, { bill: 1 }));
  await expect(renaming).rejects.toThrow(/state.bill is not created.*state.invoice/);
});
