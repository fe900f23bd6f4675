// What stays readable after conflicts, and what a site reports about them.
import { ConflictDetector, type ConflictResolver, resolvers } from 'coxswain/conflicts';
import { followEngine, SyncMonitor } from 'coxswain/monitor';
import { PullStrategy, PushStrategy, type VersionReceiverOptions } from 'coxswain/sync';
import { expect, test } from 'vitest';
import { loadChecksum } from '../../../src/lib/checksum.ts';
import { MessageCodec } from '../../../src/sync/codec/message-codec.ts';
import { type Line, loggerInto, MergingSites } from '../../support/sync/merging-sites.ts';
import { Site } from '../../support/sync/site.ts';
import { SyncWorld } from '../../support/sync/sync-world.ts';

type Pair = MergingSites<'eu' | 'us'>;

const { acceptSource, acceptTarget, custom, keepBoth, manual, threeWayJson } = resolvers;
const sum: ConflictResolver<unknown> = custom(
  'sum',
  ({ base, isBaseExact, source, target }) => {
    if (isBaseExact !== true) return { type: 'deferred', reason: 'no exact base' };
    const value = Number(source.content) + Number(target.content) - Number(base?.content);
    return { type: 'merged', value };
  },
  { deterministic: true },
);

function pair(receiver: Partial<VersionReceiverOptions<unknown>> = {}): Promise<Pair> {
  return MergingSites.open({ eu: { receiver }, us: { receiver } });
}

/** eu writes first, and meets the conflict. */
async function conflict(sites: Pair, ofEu: unknown, ofUs: unknown, key = 'k'): Promise<void> {
  await sites.set('eu', ofEu, key);
  await sites.set('us', ofUs, key);
  await sites.send('us', 'eu');
  await sites.send('eu', 'us');
}

async function share(sites: Pair, value: unknown, key = 'k'): Promise<void> {
  await sites.set('eu', value, key);
  await sites.send('eu', 'us');
}

const losersAt = async (sites: Pair) =>
  (await sites.records('eu')).flatMap(({ conflict, hasLoser }) => {
    return hasLoser ? [conflict.target.content] : [];
  });

test.each([
  ['short values', 'k', ''],
  ['long values under the longest key', 'k'.repeat(1400), '.'.repeat(5000)],
])('the loser of a conflict stays readable after the next one: %s', async (_, key, padding) => {
  const sites = await pair();
  await conflict(sites, `Monday${padding}`, `later${padding}`, key);
  const [first] = await sites.records('eu');
  await conflict(sites, 'Tuesday', 'later still', key);
  expect((await losersAt(sites)).sort()).toEqual([`Monday${padding}`, 'Tuesday']);
  const moved = (await sites.records('eu')).find(({ isSuperseded }) => isSuperseded);
  expect(moved).toMatchObject({ decidedAt: first?.decidedAt, conflict: first?.conflict });
  const conflicts = sites.at.eu.receivers[0]?.conflicts;
  expect(await conflicts?.about(key)).toMatchObject([{ id: first?.id, isSuperseded: false }]);
  await expect(conflicts?.resolve(moved, { type: 'target', by: 'ada' })).rejects.toThrow(
    /superseded/,
  );
});

test('a merge that lost nothing is replaced, and is evicted before any loser', async () => {
  const sites = await pair({ maxConflicts: 2 });
  await conflict(sites, 'loser', 'winner', 'text');
  await conflict(sites, { a: 1 }, { b: 1 });
  await conflict(sites, { a: 2, b: 1 }, { a: 1, b: 2 });
  expect(await sites.records('eu')).toHaveLength(2);
  await conflict(sites, 'second loser', 'winner', 'other');
  expect((await losersAt(sites)).sort()).toEqual(['loser', 'second loser']);
  expect(sites.logged('eu', /evicted/)).toEqual([]);
});

test('the oldest loser is evicted at maxConflicts, which is counted and logged', async () => {
  const sites = await pair({ maxConflicts: 2 });
  const monitor = new SyncMonitor();
  followEngine(monitor, sites.at.eu.engine);
  for (const day of [1, 2, 3]) await conflict(sites, `lost ${day}`, `won ${day}`);
  expect((await losersAt(sites)).sort()).toEqual(['lost 2', 'lost 3']);
  expect(await sites.at.eu.receivers[0]?.conflicts.evicted()).toBe(1);
  expect(sites.logged('eu', /evicted/)).toMatchObject([{ level: 'warn', fields: { total: 1 } }]);
  expect(monitor.read()).toContainEqual(['conflicts_evicted', 1, 'us']);
  expect(JSON.stringify(monitor.collect())).toContain('sync_conflicts_evicted_total');
});

test('superseded records are evicted at maxConflictBytes, the oldest first', async () => {
  const sites = await pair({ maxConflictBytes: 30_000 });
  for (const day of '12345') await conflict(sites, day.repeat(10_000), `won ${day}`);
  expect((await losersAt(sites)).map((text) => String(text)[0]).sort()).toEqual(['3', '4', '5']);
  expect(sites.at.eu.engine.evictedConflicts()).toEqual(new Map([['us', 2]]));
});

test('a receiver without an engine logs its evictions', async () => {
  const [eu, us, lines] = [await Site.create('eu'), await Site.create('us'), [] as Line[]];
  const receiver = eu.receiver({ maxConflicts: 1, logger: loggerInto(lines) });
  for (const key of ['a', 'b']) {
    await Promise.all([eu.versions.createVersion(key, 1), us.versions.createVersion(key, 2)]);
    await receiver.receive(us.latest(key));
  }
  expect(lines).toMatchObject([{ level: 'warn', fields: { count: 1, total: 1 } }]);
});

test('keepBoth overwrites no earlier copy, and no key in the same batch', async () => {
  const sites = await pair({ resolver: keepBoth(), maxConflicts: 1 });
  await sites.set('us', 'a key of a user', 'k~eu');
  for (const day of ['Monday', 'Tuesday']) await conflict(sites, day, `won on ${day}`);
  await sites.settled();
  const values = [];
  for await (const { content } of sites.at.us.keys().list('k~eu~')) values.push(content);
  expect(values.sort()).toEqual(['Monday', 'Tuesday']);
  expect(sites.at.eu.get('k~eu')).toBe('a key of a user');
});

test('open conflicts are in the status, and logged at a limited rate and at start', async () => {
  const broken = custom('broken', () => JSON.parse('{'), { deterministic: true });
  const sites = await pair({ resolver: broken });
  for (let at = 0; at < 12; at++) await conflict(sites, 1, 2, `key ${at}`);
  const lines = sites.logged('eu', /could not decide/);
  expect(lines).toHaveLength(10);
  const fields = {
    key: 'key 0',
    peer: 'us',
    resolver: 'broken',
    reason: expect.stringMatching(/SyntaxError/),
  };
  expect(lines[0]).toMatchObject({ level: 'warn', fields });
  expect(sites.at.eu.status('us').openConflicts).toBe(12);
  const atStart: Line[] = [];
  const machine = await sites.at.eu.image();
  await new SyncWorld().site('eu', { machine, engine: { logger: loggerInto(atStart) } });
  expect(atStart.filter(({ level }) => level === 'warn')).toMatchObject([
    { fields: { count: 12 } },
  ]);
});

test('a conflict that the resolver defers on purpose is logged at info', async () => {
  const sites = await pair({ resolver: manual() });
  await conflict(sites, 1, 2);
  expect(sites.logged('eu', /conflict/)).toMatchObject([{ level: 'info' }]);
});

test.each([
  ['the default and another one', undefined, acceptSource(), 1],
  ['other options', threeWayJson(), threeWayJson({ arrays: 'set' }), 1],
  ['acceptSource twice', acceptSource(), acceptSource(), 1],
  ['acceptSource and acceptTarget', acceptSource(), acceptTarget(), 0],
  ['the same options', threeWayJson({ arrays: 'set' }), threeWayJson({ arrays: 'set' }), 0],
])('sites warn once if their resolvers do not match: %s', async (_, ofEu, ofUs, count) => {
  const eu = ofEu === undefined ? {} : { receiver: { resolver: ofEu } };
  const sites = await MergingSites.open({ eu, us: { receiver: { resolver: ofUs } } });
  await share(sites, 1);
  expect(await sites.settled()).toBe(1);
  for (const name of ['eu', 'us'] as const) {
    expect(sites.logged(name, /different resolvers/)).toHaveLength(count);
    expect(sites.at[name].status().resolverMismatches).toHaveLength(count);
  }
});

test.each([sum, manual()])(
  'equal changes that $name would not keep are recorded',
  async (resolver) => {
    const sites = await pair({ resolver });
    for (const key of ['k', 'other']) {
      await share(sites, 10, key);
      await conflict(sites, 9, 9, key);
    }
    await conflict(sites, 9, 9, 'first copy');
    expect(await sites.settled()).toBe(9);
    const record = { by: 'equal-contents', isOpen: false, conflict: { base: { content: 10 } } };
    expect(await sites.records()).toMatchObject([record, record]);
    expect(sites.logged('eu', /same change/)).toHaveLength(1);
  },
);

test('equal changes leave no record if the resolver would keep their value', async () => {
  for (const sites of [await pair(), await pair({ resolver: threeWayJson() })]) {
    await share(sites, 10);
    await conflict(sites, 9, 9);
    expect(await sites.records()).toEqual([]);
  }
});

test('with equalContents, equal changes are summed once, though both sites merge', async () => {
  const options = { resolver: sum, detector: new ConflictDetector({ equalContents: 'conflict' }) };
  const [eu, us] = [await Site.create('eu'), await Site.create('us')];
  await eu.versions.createVersion('k', 10);
  await us.receiver(options).receive(eu.latest());
  for (const site of [eu, us]) await site.versions.createVersion('k', 9);
  for (const type of ['resolved', expect.stringMatching(/known|taken/)]) {
    const [ofEu, ofUs] = [eu.latest(), us.latest()];
    expect(await eu.receiver(options).receive(ofUs)).toMatchObject({ type });
    expect(await us.receiver(options).receive(ofEu)).toMatchObject({ type });
  }
  for (const site of [eu, us]) expect((await site.versions.getCurrent('k'))?.content).toBe(8);
});

test('a base that is a merge of two crossed versions is not exact', async () => {
  const [eu, us] = [await Site.create('eu'), await Site.create('us')];
  await eu.versions.createVersion('k', { a: 0 });
  await us.receiver().receive(eu.latest());
  const exact = [];
  for (const round of [1, 2]) {
    await eu.versions.createVersion('k', { a: round, b: round - 1 });
    await us.versions.createVersion('k', { a: round - 1, b: round });
    const [ofEu, ofUs] = [eu.latest(), us.latest()];
    await Promise.all([eu.receiver().receive(ofUs), us.receiver().receive(ofEu)]);
    const [record] = await eu.receiver().conflicts.about('k');
    exact.push(record?.conflict.isBaseExact);
  }
  expect(exact).toEqual([true, false]);
});

test.each([
  ['pulls', { addresses: ['hub'], strategies: [new PullStrategy()] }, {}],
  ['is pushed to', {}, { addresses: ['leaf'], strategies: [new PushStrategy()] }],
])('a mirror that only %s is current until it writes', async (_, toHub, toLeaf) => {
  const world = new SyncWorld();
  const hub = await world.site('hub', { peers: [{ site: 'leaf', ...toLeaf }] });
  const leaf = await world.site('leaf', { peers: [{ site: 'hub', ...toHub }] });
  for (const price of [5, 6]) {
    await hub.keys().set('price', price);
    await world.agree();
    await world.value(leaf.engine.waitForAll());
  }
  expect(hub.status()).toMatchObject({ state: 'current', isComplete: true, lag: { revisions: 0 } });
  await leaf.keys().set('own', 1);
  expect(leaf.status().state).toBe('syncing');
  await expect(world.value(leaf.engine.waitForAll())).rejects.toMatchObject({
    code: 'ERR_TIMEOUT',
  });
  await world.close();
});

/** The site eu decides a conflict, and then gets the merge of us, which replaces that. */
async function replacedDecision(prepare?: (world: SyncWorld) => void) {
  const eu = { receiver: { resolver: acceptSource() } };
  const sites = await MergingSites.open({ eu, us: {}, ap: {} });
  prepare?.(sites.world);
  await sites.set('eu', { a: 1 });
  await sites.set('us', { b: 1 });
  await sites.send('us', 'ap');
  await sites.send('eu', 'us');
  await sites.send('ap', 'eu');
  await sites.send('us', 'eu');
  expect(sites.at.eu.get('k')).toEqual({ a: 1, b: 1 });
  return sites;
}

test('a site whose decision a merge has replaced is current once its loser has left', async () => {
  const sites = await replacedDecision();
  expect(sites.at.eu.status('us').state).toBe('syncing');
  await sites.send('eu', 'us', 'us');
  expect(sites.at.eu.status('us').state).toBe('current');
});

test('a replaced decision does not count as unsent if the peer takes no losers', async () => {
  const codec = new MessageCodec(await loadChecksum());
  const withoutLosers = (message) =>
    codec.encode({ ...message, header: { ...message.header, takesLosers: undefined } });
  const sites = await replacedDecision(({ lines }) => {
    lines.onRequest = ({ bytes }) => withoutLosers(codec.decodeRequest(bytes));
    lines.onResponse = ({ bytes }) => withoutLosers(codec.decodeResponse(bytes));
  });
  expect(sites.at.eu.status('us').state).toBe('current');
});

test.each([
  ['objects', (at: number) => ({ [`field ${at}`]: at })],
  ['texts', (at: number) => `text ${at}`],
])('a mirror that pulls from two sites is current after conflicts of %s', async (_, valueAt) => {
  const world = new SyncWorld();
  const pullOnly = (site: string) => ({
    site,
    addresses: [site],
    strategies: [new PullStrategy()],
  });
  const peers = ['eu', 'us'].map(pullOnly);
  const eu = await world.site('eu', { peers: ['us', { site: 'mirror' }] });
  const us = await world.site('us', { peers: ['eu', { site: 'mirror' }] });
  let mirror = await world.site('mirror', { peers });
  const states = () => mirror.engine.peers().map(({ state }) => state);
  const conflict = async (at: number) => {
    eu.engine.pause('us');
    us.engine.pause('eu');
    await Promise.all([eu.keys().set('k', valueAt(at)), us.keys().set('k', valueAt(at + 1))]);
    await world.clock.advance(5000);
    for (const { engine } of [eu, us]) engine.resume();
    await world.clock.advance(90_000);
  };
  const restart = async () => {
    await world.value(mirror.engine.close());
    mirror = await world.site('mirror', { peers, machine: mirror.machine });
    await world.clock.advance(5000);
  };
  for (const step of [() => conflict(0), () => conflict(2), restart]) {
    await step();
    expect(mirror.get('k')).toEqual(eu.get('k'));
    expect(states()).toEqual(['current', 'current']);
    expect(eu.status('mirror').state).toBe('current');
    await world.value(mirror.engine.waitForAll());
  }
  // A write of its own stays unsent, although a decision has replaced it.
  await mirror.keys().set('k', valueAt(9));
  for (const step of [() => conflict(4), restart]) {
    await step();
    expect(states()).toEqual(['syncing', 'syncing']);
  }
  await world.close();
});
