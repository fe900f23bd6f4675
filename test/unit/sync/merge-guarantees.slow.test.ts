// What the default merge guarantees beyond fields: times, numbers, lists, and coming to rest.
import { resolvers } from 'coxswain/conflicts';
import { byteValues, KvClient } from 'coxswain/kv';
import { expect, test } from 'vitest';
import { MergingSites, OLD_MERGE } from '../../support/sync/merging-sites.ts';
import { HOLDS_EARLY_VERSIONS } from '../../support/sync/sync-world.ts';

const ID = '1795292668348461057';
const withResolver = (resolver) => ({ receiver: { resolver } });

async function setText(sites, name, text) {
  await sites.world.clock.advance(1);
  const codec = { ...byteValues(), contentType: 'application/json' };
  const keys = new KvClient({ proposer: sites.at[name].proposer, namespace: 'shop', codec });
  await keys.set('k', Buffer.from(text));
}

const textAt = (site) => Buffer.from(site.latest('k').content).toString();

test('a whole value wins with its own time', async () => {
  const sites = await MergingSites.open({ eu: {}, us: {} });
  await sites.set('eu', 'start');
  await sites.exchange(1);
  await sites.set('eu', 'morning');
  await sites.set('us', 'noon');
  const { stamp } = sites.at.us.latest('k');
  await sites.world.clock.advance(1000);
  await sites.send('eu', 'us');
  expect(sites.at.us.latest('k').stamp).toMatchObject({ dot: stamp.dot, hlc: stamp.hlc });
});

test('the latest deletion beats a later merge of two earlier objects', async () => {
  const sites = await MergingSites.open({ eu: {}, us: {}, ap: {} });
  await sites.set('eu', { a: 0 });
  await sites.exchange(1);
  await sites.change('eu', { b: 1 });
  await sites.change('us', { c: 1 });
  await sites.world.clock.advance(1);
  await sites.at.ap.keys().delete('k');
  await sites.world.clock.advance(1000);
  await sites.send('eu', 'us');
  expect(await sites.settled()).toBeUndefined();
});

test.each([
  ['the default merge', {}],
  ['threeWayJson', withResolver(OLD_MERGE)],
])('%s keeps the text of numbers, and sees a change in the last digit', async (_, options) => {
  const sites = await MergingSites.open({ eu: options, us: options });
  const text = (a, b, next) =>
    `{"__proto__":1.10,"a":${a},"b":${b},"id":${ID},"list":[1e400,"\\"1.0",-0],"next":${next}}`;
  // No resolver can encode the Infinity that JavaScript makes of 1e400.
  const fitted = (...parts) =>
    options.receiver ? text(...parts).replace('400', '3') : text(...parts);
  await setText(sites, 'eu', fitted(0, 0, ID));
  await sites.exchange(1);
  await setText(sites, 'eu', fitted(1, 0, '1795292668348461058'));
  await setText(sites, 'us', fitted(0, 1, ID));
  await sites.settled();
  expect(textAt(sites.at.us)).toBe(fitted(1, 1, '1795292668348461058'));
});

test('a writer who turns 1.10 into 1.1 has not changed that field', async () => {
  const sites = await MergingSites.open({ eu: {}, us: {} });
  await setText(sites, 'eu', '{"price":1.10}');
  await sites.exchange(1);
  await sites.change('eu', { price: 2 });
  await sites.change('us', { name: 'tea' });
  expect(await sites.settled()).toEqual({ name: 'tea', price: 2 });
});

test('a person who chooses a side gets its exact bytes', async () => {
  const options = withResolver(resolvers.manual());
  const sites = await MergingSites.open({ eu: options, us: options });
  await setText(sites, 'eu', `{ "id": ${ID} }`);
  await setText(sites, 'us', '{}');
  await sites.send('eu', 'us');
  const [open] = await sites.records('us');
  await sites.at.us.receivers[0].conflicts.resolve(open, { type: 'source', by: 'ada' });
  expect(textAt(sites.at.us)).toBe(`{ "id": ${ID} }`);
});

/** ap is the first to hear of both sides, and never had their ancestor. */
async function mergeWithoutAncestor(resolver, ancestor, ofEu, ofUs) {
  const options = withResolver(resolver);
  const sites = await MergingSites.open({ eu: options, us: options, ap: options });
  await sites.set('eu', ancestor);
  await sites.send('eu', 'us');
  await sites.change('eu', ofEu);
  await sites.change('us', ofUs);
  await sites.send('eu', 'ap');
  await sites.send('us', 'ap');
  return sites;
}

test('chosen lists are merged by item without an ancestor, and others as a whole', async () => {
  const arrays = { '/set': 'set', '/rows': { keyBy: 'id' }, '/rows/*/tags': 'set' };
  const row = (id, more) => ({ id, tags: [], ...more });
  const sites = await mergeWithoutAncestor(
    resolvers.defaultMerge({ arrays }),
    { set: [9, 'gone', 1, 1], rows: [row(2), row(1)], whole: [0] },
    { set: [9, 1, 1, 'eu'], rows: [row(2, { a: 1, tags: ['eu'] }), row(1)], whole: [0, 'eu'] },
    { set: [9, 'gone', 1, 1, 0], rows: [row(2, { b: 1, tags: ['us'] })], whole: [0, 'us'] },
  );
  expect(sites.at.ap.get('k')).toEqual({
    set: [9, 1, 1, 'eu', 0],
    rows: [row(2, { a: 1, b: 1, tags: ['eu', 'us'] })],
    whole: [0, 'us'],
  });
  expect(await sites.guesses()).toEqual([]);
});

test.each([
  ['stays removed', undefined, []],
  ['keeps its ID if it has changed since', { id: 1, count: 2 }, [{ id: 1, count: 2 }]],
])('an item that two sites added and two others removed %s', async (_, changed, rows) => {
  const options = withResolver(resolvers.defaultMerge({ arrays: { keyBy: 'id' } }));
  const sites = await MergingSites.open({ eu: options, us: options, ap: options, sa: options });
  await sites.set('eu', { rows: [] });
  await sites.exchange(1);
  for (const [adder, remover] of Object.entries({ eu: 'ap', us: 'sa' })) {
    await sites.change(adder, { rows: [{ id: 1, count: 1 }] });
    await sites.send(adder, remover);
    await sites.change(remover, { rows: [] });
  }
  if (changed) await sites.change('eu', { rows: [changed] });
  await sites.send('sa', 'eu');
  await sites.send('ap', 'us');
  expect(await sites.settled()).toEqual({ rows });
});

test('a list and an object in one field, or items without a key, are whole values', async () => {
  const resolver = resolvers.defaultMerge({ arrays: { keyBy: 'id' } });
  const ofUs = { kind: { a: 1 }, odd: ['us'] };
  const ofEu = { kind: [{ id: 1 }], odd: ['eu'] };
  const sites = await mergeWithoutAncestor(resolver, { kind: [], odd: [] }, ofEu, ofUs);
  expect(sites.at.ap.get('k')).toEqual(ofUs);
});

test('a chain that lets one list win for lack of an ancestor warns', async () => {
  const sites = await mergeWithoutAncestor(OLD_MERGE, { l: [] }, { l: [1] }, { l: [2] });
  expect(await sites.records('ap')).toMatchObject([{ reason: 'no-base', hasLoser: true }]);
  expect(sites.logged('ap', /common ancestor is missing/)).toHaveLength(1);
});

test.each([{ tags: 'set' }, { '/tags': 'sets' }, ['/tags']])('arrays: %j is refused', (arrays) => {
  expect(() => resolvers.defaultMerge({ arrays })).toThrow(/'\/tags': 'set'/);
});

test('a field that was set under a wrong clock stays', async () => {
  const sites = await MergingSites.open({ eu: {}, us: {}, ap: {} });
  await sites.set('us', { city: 'Oslo' });
  await sites.exchange(1);
  sites.at.eu.skewMs = 365 * 86_400_000;
  await sites.change('eu', { city: 'Rome' });
  sites.at.eu.skewMs = 0;
  await sites.change('eu', { name: 'Ada' });
  await sites.send('eu', 'us');
  await sites.change('eu', { city: 'Bern' });
  await sites.change('ap', { city: 'Riga' });
  await sites.change('us', { phone: 5 });
  await sites.send('ap', 'us', 'eu');
  expect(await sites.settled()).toEqual({ city: 'Riga', name: 'Ada', phone: 5 });
});

test('after history without marks, edits are no guesses and removals stay', async () => {
  const sites = await MergingSites.open({ eu: {}, us: {} });
  await sites.set('eu', { admin: true, city: 'Oslo', name: 'Ada' });
  await sites.exchange(1);
  for (const logins of [1, 2]) await sites.change('us', { logins });
  // A version that is passed on by hand has no marks.
  await sites.at.eu.receivers[0].receive(sites.at.us.latest('k'));
  const guesses = await sites.guesses();
  await sites.change('eu', { name: 'Ada L.' });
  await sites.exchange(1);
  await sites.change('eu', { admin: undefined });
  await sites.change('eu', { logins: 3 });
  await sites.change('us', { city: 'Rome' });
  expect(await sites.settled()).toEqual({ city: 'Rome', logins: 3, name: 'Ada L.' });
  expect(await sites.guesses()).toEqual(guesses);
});

test('two merges of the same writes need no third, however many epochs wrote the key', async () => {
  const [eu, us] = ['e'.repeat(60), 'u'.repeat(60)];
  const sites = await MergingSites.open({ [eu]: {}, [us]: {} });
  for (let count = 0; count < 16; count++) {
    await sites.change(eu, { count });
    await sites.send(eu, us);
    const { cluster, revision: since, site: from } = sites.at[eu].machine.siteLog;
    await sites.at[eu].proposer.propose({
      type: 'epoch',
      from,
      epoch: `e${count}`,
      since,
      cluster,
    });
  }
  await sites.change(eu, { eu: 1 });
  await sites.change(us, { us: 1 });
  const cross = async () => {
    const [ofEu, ofUs] = [sites.at[eu].latest('k'), sites.at[us].latest('k')];
    await sites.at[eu].receivers[0].receive(ofUs);
    await sites.at[us].receivers[0].receive(ofEu);
    return [eu, us].map((name) => sites.at[name].latest('k'));
  };
  const merges = await cross();
  expect(merges[0].labels).toHaveProperty('merge-of-2');
  const [first, second] = await cross();
  expect(first.stamp).toEqual(second.stamp);
  expect(merges.map(({ stamp }) => stamp.dot)).toContainEqual(first.stamp.dot);
});

test('no peer is current at either end while a dead letter keeps them different', async () => {
  const { world } = new MergingSites();
  Object.assign(world, HOLDS_EARLY_VERSIONS);
  const eu = await world.site('eu', { peers: ['us'] });
  const us = await world.site('us', { peers: ['eu'] });
  await world.agree();
  eu.skewMs = 120_000;
  await eu.keys().set('k', 1);
  eu.skewMs = 0;
  await world.clock.advance(40_000);
  const reason = 'dead letters at us keep the two sites different';
  expect([eu.status(), us.status()]).toMatchObject([
    { state: 'syncing', reason },
    { state: 'syncing', reason },
  ]);
  await world.agree();
  expect(us.get('k')).toBe(1);
});
