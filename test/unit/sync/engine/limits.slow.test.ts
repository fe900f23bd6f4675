// Batches that are too large for one command of the receiver, and the largest transactions.
import { CoxswainError } from 'coxswain';
import { resolvers } from 'coxswain/conflicts';
import { proposeWrites } from 'coxswain/kv';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { loadChecksum } from '../../../../src/lib/checksum.ts';
import { MessageCodec } from '../../../../src/sync/codec/message-codec.ts';
import { limited } from '../../../support/sync/limited.ts';
import { type EngineSite, SyncWorld } from '../../../support/sync/sync-world.ts';

let world: SyncWorld;
afterEach(async () => {
  expect(await world.close(), 'timers that are left after every engine was closed').toBe(0);
});

function write(site: EngineSite, keys: readonly string[], bytes: number): Promise<unknown> {
  const content = Buffer.from(JSON.stringify(`${site.name}${'x'.repeat(bytes)}`));
  const writes = keys.map((key) => ({
    namespace: 'shop',
    key,
    content,
    contentType: 'application/json',
  }));
  return proposeWrites(site.proposer, { writes });
}

const namesOf = (count: number) => Array.from({ length: count }, (_, at) => `key ${at}`);

describe.each(['pulls', 'is pushed to'])('a site with small commands that %s', (way) => {
  const isPulling = way === 'pulls';

  async function start({ isBeyondChunks = false } = {}) {
    world = new SyncWorld();
    const limit = { bytes: 20_000, isBeyondChunks };
    const eu = await world.site('eu', { peers: [isPulling ? { site: 'us' } : 'us'] });
    const us = await world.site('us', {
      peers: [isPulling ? 'eu' : { site: 'eu' }],
      proposer: limited(limit),
    });
    await eu.keys().set('first', 1);
    await world.clock.until(() => us.get('first') === 1);
    return { eu, us, limit, asking: isPulling ? us : eu };
  }

  test('gets smaller batches until they fit', async () => {
    const { asking, eu, us } = await start({ isBeyondChunks: true });
    asking.engine.pause();
    for (const key of namesOf(100)) await write(eu, [key], 2000);
    asking.engine.resume();
    await world.clock.until(() => us.get('key 99') !== undefined);
    expect(us.text()).toBe(eu.text());
  });

  test('applies a transaction that is longer than a command as one transaction', async () => {
    const { eu, us } = await start();
    const before = us.machine.revision;
    await write(eu, namesOf(20), 2000);
    await world.agree();
    const change = us.machine.changeAfter(before, { name: 'shop/', isPrefix: true });
    expect(change.versions).toHaveLength(20);
  });

  test('divides only the transaction that is too long even for chunks', async () => {
    const { asking, eu, us } = await start({ isBeyondChunks: true });
    asking.engine.pause();
    const before = us.machine.revision;
    await write(eu, ['a', 'b', 'c'], 4000);
    await write(eu, namesOf(20), 2000);
    asking.engine.resume();
    await world.agree();
    const change = us.machine.changeAfter(before, { name: 'shop/', isPrefix: true });
    expect(change.versions.map(({ key }) => key)).toEqual(['a', 'b', 'c']);
  });

  test('divides no other transaction of a peer that does not count its transactions', async () => {
    const { asking, eu, us } = await start({ isBeyondChunks: true });
    const codec = new MessageCodec(await loadChecksum());
    const uncounted = ({ batch, ...message }) =>
      codec.encode({ ...message, batch: batch && { ...batch, transactions: undefined } });
    if (isPulling) world.lines.onResponse = ({ bytes }) => uncounted(codec.decodeResponse(bytes));
    else world.lines.onRequest = ({ bytes }) => uncounted(codec.decodeRequest(bytes));
    asking.engine.pause();
    const before = us.machine.revision;
    await write(eu, ['a', 'b', 'c'], 4000);
    await write(eu, namesOf(20), 2000);
    asking.engine.resume();
    await world.agree();
    const change = us.machine.changeAfter(before, { name: 'shop/', isPrefix: true });
    expect(change.versions.map(({ key }) => key)).toEqual(['a', 'b', 'c']);
  });

  test('keeps the parts of a long dead letter when it collects the unused ones', async () => {
    const { eu, us } = await start({ isBeyondChunks: true });
    await write(eu, ['long'], 50_000);
    await world.clock.until(() => us.status().deadLetters === 1);
    us.skewMs = 2 * 3_600_000;
    await world.clock.advance(61_000);
    expect(us.engine.deadLetters.list()).toMatchObject([{ version: { value: eu.get('long') } }]);
  });

  test('lets a value that does not fit wait alone, until the limit is raised', async () => {
    const { eu, limit, us } = await start({ isBeyondChunks: true });
    await write(eu, ['long'], 50_000);
    await eu.keys().set('later', 1);
    await world.clock.until(() => us.get('later') === 1);
    const message = expect.stringMatching(/^shop\/long .*limits.maxCommandBytes is 20000/);
    const version = { key: 'long', value: eu.get('long') };
    expect(us.engine.deadLetters.list()).toMatchObject([{ reason: 'refused', message, version }]);
    await world.clock.advance(2000);
    const propose = vi.spyOn(us.proposer, 'propose');
    await world.clock.advance(120_000);
    expect(propose.mock.calls.filter(([{ type }]) => type !== 'forget')).toEqual([]);
    await world.value(us.engine.close());
    limit.bytes = 100_000;
    const { machine } = us;
    const again = await world.site('us', { peers: ['eu'], proposer: limited(limit), machine });
    await world.agree(eu, again);
    expect(again.status().deadLetters).toBe(0);
  });
});

test('a member that refused a batch is current once another member has applied it', async () => {
  world = new SyncWorld();
  const peers = [{ site: 'eu', addresses: ['eu'], strategies: [] }];
  const eu = await world.site('eu', { peers: ['us'] });
  const us = await world.site('us', { peers });
  await eu.keys().set('first', 1);
  await world.agree();
  vi.spyOn(us.proposer, 'propose').mockRejectedValue(new CoxswainError('ERR_DISK_FULL', 'full'));
  await write(eu, ['long'], 10);
  await world.clock.until(() => eu.status().reason === 'full');
  expect(us.status().state).toBe('syncing');
  const { engine } = await world.site('us-b', { machine: us.machine, peers });
  eu.engine.pause();
  await world.value(engine.tasks.done(engine.tasks.start('eu').id));
  expect(us.status().state).toBe('current');
});

test('a transaction of 1024 keys that are all in conflict is applied whole', async () => {
  world = new SyncWorld();
  const eu = await world.site('eu', { peers: ['us'] });
  const us = await world.site('us', { peers: ['eu'] });
  await eu.keys().set('first', 1);
  await world.agree();
  for (const site of [eu, us]) site.engine.pause();
  await write(eu, namesOf(1024), 10);
  await write(us, namesOf(1024), 10);
  for (const site of [eu, us]) site.engine.resume();
  await world.agree();
  const values = namesOf(1024).map((key) => String(us.get(key)).slice(0, 2));
  expect(new Set(values)).toEqual(new Set(['us']));
  let conflicts = 0;
  for await (const _each of us.receivers[0]?.conflicts.list() ?? []) conflicts++;
  expect(conflicts).toBe(1024);
});

test('a first copy of large values fits into commands if both sides have the keys', async () => {
  world = new SyncWorld();
  const proposer = limited({ bytes: 20_000 });
  const eu = await world.site('eu', { peers: ['us'], proposer });
  for (const key of namesOf(64)) await write(eu, [key], 1000);
  const us = await world.unstarted('us', { peers: ['eu'], proposer });
  for (const key of namesOf(64)) await write(us, [key], 1000);
  await world.value(us.engine.start());
  await world.agree();
});

describe('a conflict about long values', () => {
  const LENGTH = 20_000;
  const text = 'x'.repeat(LENGTH);
  const [base, source, target] = [
    { text, eu: 0, us: 0 },
    { text, eu: 1, us: 0 },
    { text, eu: 0, us: 1 },
  ];
  const sides = {
    base: { content: base },
    source: { content: source },
    target: { content: target },
  };

  /** Both sites have changed `a`. The commands of `us` have room for so many values. */
  async function diverged(values: number, options = {}) {
    world = new SyncWorld();
    const eu = await world.site('eu', { peers: [{ site: 'us' }] });
    const us = await world.site('us', {
      peers: [{ site: 'eu', addresses: ['eu'], strategies: [] }],
      proposer: limited({ bytes: values * LENGTH + 5000, isBeyondChunks: true }),
      ...options,
    });
    const pull = () => world.value(us.engine.tasks.done(us.engine.tasks.start('eu').id));
    await eu.keys().set('a', base);
    await pull();
    await eu.keys().set('a', source);
    await us.keys().set('a', target);
    const [receiver] = us.receivers;
    const record = async () => (await receiver.conflicts.about('a'))[0];
    return { eu, us, pull, receiver, record };
  }

  test.each([
    ['threeWayJson', 2],
    ['keepBoth', 2],
    ['acceptSource', 1],
    ['acceptTarget', 1],
    ['manual', 1],
  ])('that %s decides is a command with %i of them', async (name, values) => {
    const { pull, record } = await diverged(values, { receiver: { resolver: resolvers[name]() } });
    await pull();
    expect((await record()).conflict).toMatchObject(sides);
  });

  test('is no longer as a command when it is received without an engine', async () => {
    const { eu, receiver, record, us } = await diverged(2);
    await receiver.receive(eu.latest('a'));
    expect(us.get('a')).toEqual({ text, eu: 1, us: 1 });
    expect((await record()).conflict).toMatchObject(sides);
  });

  test('is not in the block that carries the rest of its transaction', async () => {
    const { eu, pull, us } = await diverged(2);
    const writes = ['b', 'c', 'a'].map((key) => {
      const content = Buffer.from(JSON.stringify(key === 'a' ? source : 1));
      return { namespace: 'shop', key, content, contentType: 'application/json' };
    });
    await proposeWrites(eu.proposer, { writes });
    await pull();
    expect([us.get('a'), us.get('b')]).toEqual([{ text, eu: 1, us: 1 }, 1]);
  });

  test('can be decided by a person when the key has lost its history', async () => {
    const { pull, receiver, record, us } = await diverged(2, {
      receiver: { resolver: resolvers.manual() },
      settings: { keepRevisions: 3, keepVersions: 1 },
    });
    await pull();
    for (const key of namesOf(5)) await us.keys().set(key, 1);
    expect(await us.keys().history('a')).toHaveLength(1);
    await receiver.conflicts.resolve(await record(), { type: 'source', by: 'ada' });
    expect(us.get('a')).toEqual(source);
    expect(await record()).toMatchObject({ isOpen: false, conflict: sides });
  });
});
