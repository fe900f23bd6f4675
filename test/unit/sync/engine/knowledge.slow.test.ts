// Sites with different namespaces, whose version vectors say nothing to each other.
import { ConflictDetector, resolvers } from 'coxswain/conflicts';
import { expect, onTestFinished, test } from 'vitest';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

async function pair(ofOffice = {}, ofTill = {}) {
  const world = new SyncWorld({ hasTerms: true });
  onTestFinished(async () => void (await world.close()));
  const office = await world.site('office', {
    namespaces: ['other', 'shop'],
    peers: [{ site: 'till' }],
    settings: { keepRevisions: 20 },
    ...ofOffice,
  });
  const till = await world.site('till', { peers: ['office'], ...ofTill });
  return { office, till, pass: (ms = 3000) => world.clock.advance(ms) };
}

test('a peer that returns late loses its key whose tombstone was purged', async () => {
  const { office, pass, till } = await pair();
  await till.keys().set('order', 1);
  await pass();
  till.engine.pause();
  await till.keys().set('offline', 1);
  await office.keys().delete('order');
  for (let count = 0; count < 30; count++) await office.keys().set('filler', count);
  await office.purgeTombstones();
  expect(office.latest('order')).toBeUndefined();
  till.engine.resume();
  await pass();
  expect([till.get('order'), till.get('offline'), office.get('offline')]).toEqual([
    undefined,
    1,
    1,
  ]);
});

const refusing = () => ({
  receiver: {
    detector: new ConflictDetector({ forbids: (_local, _remote, order) => order === 'ahead' }),
    resolver: resolvers.acceptTarget(),
  },
});

test.each([
  ['brings its own version back', {}, 3, 0],
  ['leaves an open conflict if the peer refuses too', refusing(), 0, 1],
])('a resolver that refuses a newer version %s', async (_, ofTill, price, openConflicts) => {
  const { office, pass, till } = await pair(refusing(), ofTill);
  await office.keys().set('tea', 3);
  await pass();
  await till.keys().set('tea', 0);
  await pass();
  expect([office.get('tea'), till.get('tea'), till.status().openConflicts]).toEqual([
    3,
    price,
    openConflicts,
  ]);
});
