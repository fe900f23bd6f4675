// Keys with a TTL or a lease that several sites write.
import { chain, custom, lastWriterWins } from 'coxswain/conflicts';
import { describe, expect, test } from 'vitest';
import { createPrng, nextFloat } from '../../../src/lib/prng.ts';
import { howMany } from '../../support/how-many.ts';
import { MergingSites } from '../../support/sync/merging-sites.ts';

async function set(sites, name, value, options) {
  await sites.world.clock.advance(1);
  await sites.at[name].keys().set('k', value, options);
}

/** Lets time pass, and then each site deletes what is due. */
async function pass(sites, ms) {
  await sites.world.clock.advance(ms);
  const timeMs = sites.world.clock.wallMs();
  for (const { machine, machineVersion } of Object.values(sites.at)) {
    machine.tick({ index: 0, term: 1, timeMs, machineVersion, random: () => 0 });
  }
}

test.each(['eu', 'ap'])('a merge at %s expires at the later deadline', async (merger) => {
  const sites = await MergingSites.open({ eu: {}, us: {}, ap: {} });
  await set(sites, 'us', { us: 1 }, { ttlMs: 9000 });
  await set(sites, 'eu', { eu: 1 }, { ttlMs: 3000 });
  await pass(sites, 2000);
  await sites.send('us', merger);
  await sites.send('eu', 'ap');
  await sites.exchange(1);
  await pass(sites, 6000);
  expect(await sites.settled()).toEqual({ eu: 1, us: 1 });
  await pass(sites, 1100);
  expect(await sites.settled()).toBeUndefined();
});

test('a merge with a permanent write is permanent, even one with copied labels', async () => {
  const sites = await MergingSites.open({ eu: {}, us: {} });
  await set(sites, 'eu', { eu: 1 }, { ttlMs: 3000 });
  await set(sites, 'us', { us: 1 }, { labels: sites.at.eu.latest('k').labels });
  await sites.send('us', 'eu');
  await pass(sites, 9000);
  expect(await sites.settled()).toEqual({ eu: 1, us: 1 });
});

test('a write that has won at another site still expires', async () => {
  const sites = await MergingSites.open({ eu: {}, us: {} });
  await set(sites, 'us', 'earlier');
  await set(sites, 'eu', 'later', { ttlMs: 3000 });
  await sites.send('eu', 'us');
  expect(await sites.settled()).toBe('later');
  await pass(sites, 3000);
  expect(await sites.settled()).toBeUndefined();
});

test('an expiry does not beat a refresh that had not arrived yet', async () => {
  const sites = await MergingSites.open({ eu: {}, us: {} });
  await set(sites, 'eu', 'old', { ttlMs: 3000 });
  await sites.exchange(1);
  await set(sites, 'us', 'refreshed', { ttlMs: 9000 });
  await pass(sites, 4000);
  expect(sites.at.eu.get('k')).toBeUndefined();
  expect(await sites.settled()).toBe('refreshed');
});

test.each([
  ['ends with its lease', undefined, undefined],
  ['leaves its lease when it is written again', { later: 1 }, { later: 1 }],
])('a key that a third site has merged %s', async (_, later, expected) => {
  const sites = await MergingSites.open({ eu: {}, us: {}, ap: {} });
  const lease = await sites.at.eu.keys().grant(60_000);
  await set(sites, 'eu', { eu: 1 }, { lease });
  await set(sites, 'us', { us: 1 });
  await sites.send('eu', 'ap');
  await sites.send('us', 'ap');
  await sites.send('ap', 'eu', 'us');
  if (later !== undefined) await set(sites, 'us', later);
  await sites.exchange(1);
  await sites.at.eu.keys().revoke(lease);
  expect(await sites.settled()).toEqual(expected);
});

// Each of three sites writes once, and the sites meet at random, before and after the deadlines.
test.each(Array.from({ length: howMany(24, 2000) }, (_, seed) => seed))(
  'a key lives as long as the guide says, whenever the sites meet: seed %i',
  async (seed) => {
    const prng = createPrng(seed);
    const pick = (list) => list[Math.floor(nextFloat(prng) * list.length)];
    const names = pick([
      ['eu', 'us', 'ap'],
      ['us', 'ap', 'eu'],
      ['ap', 'us'],
      ['us', 'ap'],
    ]);
    const sites = await MergingSites.open(Object.fromEntries(names.map((name) => [name, {}])));
    const kind = ['different', 'equal', 'whole'][seed % 3];
    if (pick([true, false])) await set(sites, 'us', {}).then(() => sites.exchange(1));
    const ttls = names.map(() => pick([2500, 2500, 20_000, Infinity]));
    for (const [at, name] of names.entries()) {
      const value = { different: { [name]: 1 }, equal: { same: 1 }, whole: name }[kind];
      await set(sites, name, value, ttls[at] === Infinity ? {} : { ttlMs: ttls[at] });
    }
    for (let step = 0; step < 6; step++) {
      const [from, to] = [pick(names), pick(names)];
      if (from !== to) await sites.send(from, to);
      await pass(sites, 1000);
    }
    const lifeMs = kind === 'whole' ? ttls.at(-1) : Math.max(...ttls);
    for (const [waitMs, ageMs] of [
      [1000, 7000],
      [20_000, 27_000],
    ]) {
      await sites.exchange();
      await pass(sites, waitMs);
      expect((await sites.settled()) !== undefined, `${kind} ${ttls}`).toBe(lifeMs > ageMs);
    }
  },
);

async function setLeased(sites, value) {
  const lease = await sites.at.eu.keys().grant(5000);
  await set(sites, 'eu', value, { lease });
  return lease;
}

// An informed write is a later one whose site had received the leased value.
describe.each([
  ['leased', 'earlier', 'other', undefined],
  ['leased', 'earlier', { us: 1 }, undefined],
  ['leased', 'later', 'other', 'other'],
  ['leased', 'later', { us: 1 }, { us: 1 }],
  ['leased', 'informed', 'other', 'other'],
  [{ eu: 1 }, 'earlier', 'other', undefined],
  [{ eu: 1 }, 'earlier', { us: 1 }, undefined],
  [{ eu: 1 }, 'later', 'other', 'other'],
  [{ eu: 1 }, 'later', { us: 1 }, undefined],
  [{ eu: 1 }, 'informed', { us: 1 }, { us: 1 }],
])('the end of the lease of %j and the %s write %j leave %j', (leased, order, other, expected) => {
  test.each([
    ['eu', 'before'],
    ['us', 'before'],
    ['eu', 'after'],
    ['us', 'after'],
  ])('if they meet at %s %s that end', async (at, when) => {
    const sites = await MergingSites.open({ eu: {}, us: {} });
    if (order === 'earlier') await set(sites, 'us', other);
    await setLeased(sites, leased);
    if (order === 'informed') await sites.send('eu', 'us');
    if (order !== 'earlier') await set(sites, 'us', other);
    if (when === 'after') await pass(sites, 6000);
    await sites.send(at === 'eu' ? 'us' : 'eu', at);
    await pass(sites, 6000);
    expect(await sites.settled()).toEqual(expected);
  });
});

test.each([
  ['deletes a further merge', false, undefined],
  ['spares a merge with its replacement', true, { ap: 1, again: 1 }],
])('revoking the lease of a merged object %s', async (_, isReplaced, expected) => {
  const sites = await MergingSites.open({ eu: {}, us: {}, ap: {} });
  const lease = await setLeased(sites, { eu: 1 });
  await set(sites, 'us', { us: 1 });
  await set(sites, 'ap', { ap: 1 });
  await sites.send('us', 'eu');
  await sites.send('eu', 'us');
  if (isReplaced) await set(sites, 'us', { again: 1 });
  await sites.send('ap', 'us');
  await pass(sites, 1000);
  await sites.at.eu.keys().revoke(lease);
  expect(await sites.settled()).toEqual(expected);
});

describe('with a resolver that unites lists', () => {
  function uniting(onDeletion = () => ({ type: 'passed', reason: 'a deletion' })) {
    const unite = ({ source, target }) =>
      source.deleted || target.deleted
        ? onDeletion(source, target)
        : { type: 'merged', value: [...new Set([...source.content, ...target.content])].sort() };
    const resolver = chain(custom('unite', unite, { deterministic: true }), lastWriterWins());
    return { receiver: { resolver } };
  }

  function openUniting(onDeletion) {
    const site = uniting(onDeletion);
    return MergingSites.open({ eu: site, us: site, ap: site });
  }

  async function mergeAtUs(sites) {
    const lease = await setLeased(sites, ['eu']);
    await set(sites, 'ap', ['ap']);
    await set(sites, 'us', ['us']);
    await sites.send('eu', 'us');
    return lease;
  }

  test.each([
    ['deletes a merge that arrives late', () => {}, undefined],
    ['deletes a merge beside its own merge', (sites) => sites.send('ap', 'eu'), undefined],
    ['spares a write that has replaced the merge', (sites) => set(sites, 'us', ['z']), ['z']],
  ])('the end of a lease %s', async (_, meanwhile, expected) => {
    for (const [from, to] of [
      ['eu', 'us'],
      ['us', 'eu'],
    ]) {
      const sites = await openUniting();
      await mergeAtUs(sites);
      await meanwhile(sites);
      await pass(sites, 6000);
      await sites.send(from, to);
      expect(sites.at[to].get('k')).toEqual(expected);
      expect((await sites.settled()) ?? []).not.toContain('eu');
    }
  });

  test('the end of a lease spares a merge with a write from after that end', async () => {
    const sites = await openUniting();
    await mergeAtUs(sites);
    await pass(sites, 6000);
    await set(sites, 'ap', ['late']);
    await sites.send('ap', 'us');
    expect(await sites.settled()).toContain('late');
  });

  test.each(['eu', 'us', 'neither'])(
    'sites that decide at once converge, if %s goes by the stamps alone, as 0.5.0 does',
    async (old) => {
      const byStamps = (a, b) => ({ type: a.stamp.hlc > b.stamp.hlc ? 'source' : 'target' });
      const site = (name) => uniting(name === old ? byStamps : undefined);
      const sites = await MergingSites.open({ eu: site('eu'), us: site('us') });
      await setLeased(sites, ['eu']);
      await set(sites, 'us', ['us']);
      await sites.send('eu', 'us');
      await pass(sites, 6000);
      const { eu, us } = sites.at;
      const [end, merge] = [eu.latest('k'), us.latest('k')];
      await sites.world.value(eu.receivers[0].receive(merge));
      await sites.world.value(us.receivers[0].receive(end));
      expect(await sites.settled()).toBeUndefined();
    },
  );

  test('the resolver can still prefer a merge to the end of a lease', async () => {
    const sites = await openUniting((source) => ({ type: source.deleted ? 'target' : 'source' }));
    await mergeAtUs(sites);
    await pass(sites, 6000);
    expect(await sites.settled()).toEqual(['ap', 'eu', 'us']);
  });
});
