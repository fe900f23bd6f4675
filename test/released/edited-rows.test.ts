// The snapshots of 0.8.0, which copy the rows of edited keys as bytes.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { restoreChain } from '../support/kv/chains.ts';
import { TestMachine } from '../support/kv/machine.ts';

test('a snapshot of format 7 and its changes open with their stamps and labels', async () => {
  const file = new URL('edited-rows-0.8.json', import.meta.url);
  const { chain, digest } = JSON.parse(readFileSync(file, 'utf8'));
  const site = await TestMachine.create();
  await restoreChain(
    site,
    chain.map((part) => Buffer.from(part, 'base64')),
  );
  expect(site.machine.digest()).toBe(digest);
  expect(site.machine.siteLog.after(4).versions.map(({ key }) => key)).toEqual(['a', 'b', 'c']);
  const versions = [2, 3].map((revision) => site.machine.siteLog.latest('n', 'tea', revision));
  expect(versions).toMatchObject([
    { labels: { ticket: 'second' }, stamp: { ctx: { 'eu@1': 1, 'eu@2': 2 } } },
    { labels: { ticket: 'third' }, stamp: { ctx: { 'eu@1': 1, 'eu@2': 3 } } },
  ]);
});
