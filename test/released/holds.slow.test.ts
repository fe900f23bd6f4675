// The data that 0.5.0 has written with make-holds.ts.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { recover } from 'coxswain/maintenance';
import { expect, test } from 'vitest';
import { freeAddress, open, PATIENTLY } from '../support/open-cluster/members.ts';
import { deadLettersOf, holdsOf } from './dead-timers.ts';
import { siteOptions } from './theatre.ts';
import { clockAfter, unpack } from './unpack.ts';

async function unpackHolds() {
  const root = unpack('holds-5f560c5');
  const { madeMs, ...stored } = JSON.parse(readFileSync(join(root, 'expected.json'), 'utf8'));
  const [clock, self] = [clockAfter(madeMs), { id: 'a', address: await freeAddress() }];
  const options = { clock, members: [self], machines: { holds: holdsOf(false) } };
  const start = (folder, name) => open({ ...options, name, data: join(root, folder) });
  const restore = async (from, name) => {
    await recover(join(root, from), join(root, name), { cluster: name, ...self });
    return start(name, name);
  };
  return { clock, restore, root, start, stored };
}

test.each([
  ['a log', ({ start }) => start('killed', 'holds')],
  ['a snapshot', ({ start }) => start('closed', 'holds')],
  ['a restored cluster', ({ start }) => start('restored', 'restored')],
  ['a log archive', ({ restore }) => restore('backups', 'new')],
])('the dead timers in %s of 0.5.0 are whole, and can be retried', async (_, opened) => {
  const holds = await unpackHolds();
  const cluster = await opened(holds);
  expect(await deadLettersOf(cluster)).toEqual(holds.stored.letters);
  await cluster.deadMessages('holds').retryTimers(holds.stored.letters[0].name);
  expect(await cluster.machines.holds.expired()).toEqual(['Köln', 'Riga']);
});

test('context.index never repeats in data that 0.5.0 has restored', async () => {
  const { restore, start, stored } = await unpackHolds();
  const nextOf = (cluster) => cluster.machines.holds.step().finally(() => cluster.close());
  const continued = await nextOf(await start('restored', 'restored'));
  const once = await nextOf(await restore('restored', 'once'));
  expect(continued).toBeGreaterThan(stored.step);
  expect(once).toBeGreaterThan(continued + 1_000_000);
  expect(await nextOf(await restore('restored', 'twice'))).toBeGreaterThan(once);
});

test('a restore that 0.5.0 has left unfinished does not start as an empty cluster', async () => {
  const { start } = await unpackHolds();
  await expect(start('unfinished', 'restored')).rejects.toThrow('unfinished restore');
});

test('the end of a lease from 0.5.0 spares the key that another site has replaced', async () => {
  const { clock, root } = await unpackHolds();
  const sites = siteOptions(root, await Promise.all([0, 1, 2, 3].map(() => freeAddress())));
  const both = await Promise.all(Object.values(sites).map((site) => open({ ...site, clock })));
  for (const site of both) {
    const read = async (key) => (await site.keys('shop').get(key))?.content;
    await expect.poll(() => read('ended'), PATIENTLY).toBeUndefined();
    await expect.poll(() => read('replaced'), PATIENTLY).toEqual({ us: 1 });
  }
});
