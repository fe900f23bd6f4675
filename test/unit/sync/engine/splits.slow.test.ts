// What a split must rename beside the keys, and which lines travel between upgraded sites.
import { CoxswainError, msgpack } from 'coxswain';
import { ConflictStore, PullStrategy } from 'coxswain/sync';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { HOLDS_EARLY_VERSIONS, SyncWorld } from '../../../support/sync/sync-world.ts';

const DEFERRING = {
  name: 'person',
  deterministic: false,
  resolve: () => ({ type: 'deferred', by: 'person' }),
};

let world: SyncWorld;
beforeEach(() => {
  world = new SyncWorld({ hasTerms: true });
});
afterEach(() => world.close());

const pass = () => world.clock.advance(60_000);

async function restart(site, options) {
  await world.value(site.engine.close());
  return world.site(site.name, { machine: site.machine, ...options });
}

async function recordsAt({ proposer }) {
  const records = [];
  for await (const each of new ConflictStore({ proposer, namespace: 'shop' }).list()) {
    records.push(each);
  }
  return records;
}

/**
 * Two copies of `us` that have not met `eu` since the image. The clone has the run that is split.
 */
async function twoCopies(ofEu = {}, prepare = async () => undefined) {
  const eu = await world.site('eu', { peers: [{ site: 'us' }], ...ofEu });
  const options = { peers: ['eu'], receiver: ofEu.receiver };
  const original = await world.site('us', options);
  await original.keys().set('shared', 1);
  await prepare(original);
  await pass();
  original.engine.pause();
  const clone = await world.site('clone', { ...options, machine: await original.image() });
  clone.engine.pause();
  const connect = async (copy) => {
    copy.engine.resume();
    await world.clock.advance(5000);
    copy.engine.pause();
  };
  return { clone, connect, eu, original };
}

test("an open conflict keeps its source when the other history's write conflicts too", async () => {
  const { clone, connect, eu, original } = await twoCopies({ receiver: { resolver: DEFERRING } });
  for (const site of [eu, clone, original]) await site.keys().set('k', site.name);
  for (const copy of [clone, original, clone]) await connect(copy);
  const sources = async () => {
    const open = (await recordsAt(eu)).filter(({ isOpen }) => isOpen);
    return open.map(({ conflict: { source } }) => [source.content, source.stamp.dot]).sort();
  };
  const dotOf = (site) => site.latest('k').stamp.dot;
  expect(await sources()).toEqual([
    ['clone', dotOf(clone)],
    ['us', dotOf(original)],
  ]);

  await clone.keys().set('k', 'again');
  await connect(clone);
  expect(await sources()).toEqual([
    ['again', dotOf(clone)],
    ['us', dotOf(original)],
  ]);
});

test('a decision about a conflict is refused if a split overtakes it', async () => {
  const { clone, connect, eu, original } = await twoCopies({ receiver: { resolver: DEFERRING } });
  for (const site of [eu, clone]) await site.keys().set('k', site.name);
  await original.keys().set('other', 1);
  await connect(clone);
  const [stored] = await recordsAt(eu);
  const propose = (command) => connect(original).then(() => eu.proposer.propose(command));
  const slow = new ConflictStore({ proposer: { ...eu.proposer, propose }, namespace: 'shop' });
  const decision = { type: 'source', by: 'ada' };
  await expect(slow.resolve(stored, decision)).rejects.toMatchObject({ code: 'ERR_CONDITION' });
  await slow.resolve(stored, decision);
  const [{ from, since, to }] = eu.machine.siteLog.lineage.splits;
  expect(eu.latest('k').stamp.ctx).toMatchObject({ [from]: since, [to]: since + 1 });
});

test('dead letters of two histories with one key and one revision are both applied', async () => {
  Object.assign(world, HOLDS_EARLY_VERSIONS);
  const { clone, connect, eu, original } = await twoCopies();
  for (const copy of [clone, original]) {
    copy.skewMs = 100_000;
    await copy.keys().set('k', { [copy.name]: 1 });
  }
  expect(clone.latest('k').stamp.dot).toEqual(original.latest('k').stamp.dot);
  for (const copy of [clone, original]) await connect(copy);
  expect(eu.get('k')).toBeUndefined();
  await pass();
  expect(eu.get('k')).toEqual({ clone: 1, us: 1 });
});

test('the edits of two histories are merged by field, without a guess', async () => {
  const prepare = (us) =>
    us
      .keys()
      .set('k', { a: 0, b: 0, c: 0, d: 0 })
      .then(() => us.keys().set('z', 0));
  const { clone, connect, eu, original } = await twoCopies({}, prepare);
  await clone.keys().set('k', { a: 1, b: 0, c: 0 });
  await original.keys().set('k', { a: 0, b: 2, d: 0 });
  for (const copy of [clone, original]) await connect(copy);
  expect(eu.get('k')).toEqual({ a: 1, b: 2 });
  const records = (await Promise.all([eu, original].map(recordsAt))).flat();
  expect(records).toMatchObject([{ guesses: [], hasLoser: false }]);
});

test("the original keeps its epoch and its dots when it receives its clone's edit", async () => {
  const prepare = (us) => us.keys().set('later', 1);
  const { clone, connect, original } = await twoCopies({}, prepare);
  const { site } = original.machine.siteLog;
  await original.keys().set('own', 1);
  await clone.keys().set('shared', 2);
  for (const copy of [original, clone, original]) await connect(copy);
  expect([original.get('shared'), original.machine.siteLog.site]).toEqual([2, site]);
});

test('two relays keep both histories of a site that no version vector mentions', async () => {
  const hub = (name, peer) =>
    world.site(name, { peers: [{ site: 'us' }, peer], namespaces: ['shop', name] });
  const [eu, ap] = [await hub('eu', 'ap'), await hub('ap', { site: 'eu' })];
  let us = await world.site('us', { peers: ['eu'] });
  await us.keys().set('k', { shared: 1 });
  await pass();
  eu.engine.pause();
  const machine = await us.image();
  await us.keys().set('k', { shared: 1, lost: 1 });
  await pass();
  for (let later = 1; later <= 8; later++) {
    us = await restart(us, { machine, peers: ['ap'] });
    await us.keys().set('k', { shared: 1, later });
  }
  await pass();
  await world.value(us.engine.close());
  eu.engine.resume();
  await pass();
  for (const site of [eu, ap]) expect(site.get('k')).toEqual({ shared: 1, lost: 1, later: 8 });
});

test('the messages of a hub carry no lines of the sites that they do not mention', async () => {
  const names = ['till-1', 'till-2', 'till-3'];
  await world.site('hub', { peers: names.map((site) => ({ site })), namespaces: names });
  for (const name of names) {
    await (await world.site(name, { peers: ['hub'], namespaces: [name] })).keys(name).set('k', 1);
  }
  const mentioned = new Set();
  world.lines.onResponse = ({ bytes, from }) => {
    const ids =
      from === 'till-1'
        ? Buffer.from(bytes)
            .toString('latin1')
            .match(/till-\d@/g)
        : [];
    for (const id of ids ?? []) mentioned.add(id);
    return bytes;
  };
  await pass();
  expect([...mentioned]).toEqual(['till-1@']);
});

test('a new site takes a line of 2,000 runs, although one command cannot hold it', async () => {
  const us = await world.site('us', { peers: [{ site: 'eu' }] });
  for (let day = 1; day <= 2000; day++) {
    us.term++;
    await us.keys().set('day', day);
  }
  const proposer = (own) => ({
    ...own,
    async propose(command) {
      if (msgpack().encode(command).length <= 8192) return own.propose(command);
      throw new CoxswainError('ERR_COMMAND_TOO_LARGE', 'too large', { outcome: 'not-applied' });
    },
  });
  const eu = await world.site('eu', { peers: ['us'], proposer });
  await pass();
  expect(eu.get('day')).toBe(2000);
  expect(world.lines.asked.at(-1).bytes.length).toBeLessThan(1000);
});

test('a recovered site keeps its dots for a mirror', async () => {
  const peers = [{ site: 'mirror' }];
  const before = await world.site('us', { peers });
  const source = { site: 'us', addresses: ['us'], strategies: [new PullStrategy()] };
  const mirror = await world.site('mirror', { peers: [source] });
  await before.keys().set('k', 1);
  await pass();
  const machine = await before.image();
  await before.keys().set('k', 2);
  await pass();
  const { site } = machine.siteLog;
  const proposer = (own) => ({ ...own, status: () => ({ cluster: 'second' }) });
  const us = await restart(before, { machine, peers, proposer, engine: { random: () => 0.25 } });
  await us.keys().set('new', 1);
  await pass();
  expect(us.latest('k').stamp.dot.site).toBe(site);
  expect([mirror.get('k'), mirror.get('new')]).toEqual([2, 1]);
});

test('a mirror whose cursor has passed only unshared writes causes no fork', async () => {
  const peers = [{ site: 'mirror' }, { site: 'absent' }];
  const before = await world.site('us', { peers });
  const source = { site: 'us', addresses: ['us'], strategies: [new PullStrategy()] };
  const mirror = await world.site('mirror', { peers: [source] });
  await before.keys().set('k', 1);
  await pass();
  const machine = await before.image();
  for (const count of [1, 2, 3]) await before.keys('local').set('count', count);
  await pass();
  const us = await restart(before, { machine, peers });
  await us.keys().set('k', 2);
  await pass();
  expect(mirror.get('k')).toBe(2);
  expect(machine.siteLog.lineage.splits.map(({ isAnnounced }) => isAnnounced)).toEqual([undefined]);
});

test.each([
  ['the restored site', false],
  ['the lost history', true],
])('a pull task brings the new writes if the run of %s is split', async (_, isLostOneSplit) => {
  const eu = await world.site('eu', { peers: [{ site: 'us', addresses: ['us'], strategies: [] }] });
  const pull = () =>
    world.value(eu.engine.tasks.done(eu.engine.tasks.start('us', { direction: 'pull' }).id));
  const peers = [{ site: 'eu' }];
  let us = await world.site('us', { peers });
  await us.keys().set('k', 0);
  let machine = await us.image();
  if (isLostOneSplit) {
    await us.keys().set('own', 1);
    [machine, us] = [await us.image(), await restart(us, { machine, peers })];
  }
  for (let count = 0; count < 9; count++) await us.keys().set('lost', count);
  await pull();
  us = await restart(us, { machine, peers });
  await us.keys().set('new', 1);
  await pull();
  expect([eu.get('lost'), eu.get('new')]).toEqual([8, 1]);
});

test('a dry run shows the conflict between two histories, and changes no key', async () => {
  const { clone, connect, original } = await twoCopies();
  for (const copy of [clone, original]) await copy.keys().set('k', copy.name);
  await connect(original);
  const { changes } = await world.value(clone.engine.dryRun('eu'));
  expect([changes, clone.get('k')]).toMatchObject([[{ key: 'k', outcome: 'resolved' }], 'clone']);
});
