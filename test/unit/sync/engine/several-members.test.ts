// A peer of three members, each of which remembers its own exchanges.
import { CoxswainError } from 'coxswain';
import { PushStrategy, SyncEngine, VersionReceiver } from 'coxswain/sync';
import { expect, onTestFinished, test, vi } from 'vitest';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

const MEMBERS = ['eu', 'eu-2', 'eu-3'];

/** The first member leads, and all share one machine. */
async function openMembers(peers, wrap = (proposer, _address, _world) => proposer) {
  const world = new SyncWorld({ hasTerms: true });
  onTestFinished(async () => void (await world.close()));
  const eu = await world.site('eu', { peers });
  const followers = [];
  for (const address of MEMBERS.slice(1)) {
    const proposer = wrap({ ...eu.proposer, whileLeader: async () => {} }, address, world);
    const shared = { proposer, machine: eu.machine, clock: world.clock };
    const engine = new SyncEngine({
      ...shared,
      receivers: [new VersionReceiver({ ...shared, namespace: 'shop' })],
      carrier: world.lines.carrier(address),
      peers: [{ site: 'us' }],
    });
    await world.value(engine.start());
    onTestFinished(() => world.value(engine.close()));
    followers.push(engine);
  }
  return { eu, followers, world };
}

test('a push arrives through a balancer that gives each request to the next member', async () => {
  const { eu, world } = await openMembers([{ site: 'us' }]);
  const carry = world.lines.carry.bind(world.lines);
  let requests = 0;
  vi.spyOn(world.lines, 'carry').mockImplementation((from, request, signal) =>
    carry(from, { ...request, address: MEMBERS[requests++ % MEMBERS.length] }, signal),
  );
  const us = await world.site('us', { peers: ['eu'] });
  for (const value of [1, 2, 3]) {
    await world.clock.advance(1000);
    await us.keys().set('order', value);
    await world.value(us.engine.waitFor('eu', undefined, { timeoutMs: 1000 }));
    expect(eu.get('order')).toBe(value);
  }
  expect(requests).toBeLessThan(60);
});

test('pushes pass a member that is cut off from its cluster', async () => {
  let isCutOff = false;
  const { eu, world } = await openMembers([{ site: 'us' }], (proposer, address, { clock }) => {
    const unlessCutOff = (call) => async (input, options) => {
      if (!isCutOff || address !== 'eu-2') return call(input);
      await new Promise((resolve) => clock.after(options?.timeoutMs ?? 10_000, resolve));
      throw new CoxswainError('ERR_NO_LEADER', 'no leader was known', { retryable: true });
    };
    const [propose, read] = [proposer.propose, proposer.read].map(unlessCutOff);
    return { ...proposer, propose, read };
  });
  // The balancer gives each request to the same member first.
  const carry = world.lines.carry.bind(world.lines);
  vi.spyOn(world.lines, 'carry').mockImplementation((from, request, signal) =>
    carry(from, { ...request, address: 'eu-2' }, signal).catch(() => carry(from, request, signal)),
  );
  const us = await world.site('us', { peers: ['eu'] });
  await world.clock.advance(3000);
  isCutOff = true;
  await us.keys().set('order', 1);
  await world.value(us.engine.waitFor('eu', undefined, { timeoutMs: 22_000 }));
  await us.keys().set('order', 2);
  await world.value(us.engine.waitFor('eu', undefined, { timeoutMs: 2000 }));
  expect(eu.get('order')).toBe(2);
  isCutOff = false;
});

test('a site that asks a follower is current after both have decided a conflict', async () => {
  const { world } = await openMembers(['us', 'asia']);
  const us = await world.site('us', { peers: [{ site: 'eu', addresses: ['eu-2'] }] });
  const asia = await world.site('asia', { peers: ['eu'] });
  await world.clock.advance(3000);
  us.engine.pause();
  for (const site of [asia, us]) await site.keys().set('price', site.name);
  await world.clock.advance(8000);
  us.engine.resume();
  await world.clock.advance(60_000);
  for (let sample = 0; sample < 30; sample++) {
    await world.clock.advance(3000);
    expect(us.status().state).toBe('current');
  }
});

test('a member is current once another member has applied the rest of a backlog', async () => {
  const { eu, followers, world } = await openMembers([{ site: 'us' }]);
  const carry = world.lines.carry.bind(world.lines);
  const statesMeanwhile = new Set();
  vi.spyOn(world.lines, 'carry').mockImplementation((from, request, signal) => {
    const isInBacklog = eu.get('photo-0') !== undefined && eu.get('photo-3') === undefined;
    if (isInBacklog) statesMeanwhile.add(followers[0].peers()[0].state);
    return carry(from, { ...request, address: isInBacklog ? 'eu-3' : 'eu-2' }, signal);
  });
  const us = await world.site('us', { peers: ['eu'] });
  await world.clock.advance(3000);
  us.engine.pause();
  for (let at = 0; at < 4; at++) await us.keys().set(`photo-${at}`, 'x'.repeat(600_000));
  us.engine.resume();
  await world.clock.advance(10_000);
  // Receiving this write raises the revision of `us`, and causes no push.
  await eu.keys().set('price', 1);
  await world.clock.advance(60_000);
  expect([...statesMeanwhile]).toEqual(['syncing']);
  expect(followers[0].peers()).toMatchObject([{ state: 'current' }]);
});

test('a member that has missed the last, empty push is current at the next request', async () => {
  const { eu, followers, world } = await openMembers([{ site: 'us' }]);
  const carry = world.lines.carry.bind(world.lines);
  let isBack = false;
  vi.spyOn(world.lines, 'carry').mockImplementation((from, request, signal) => {
    const address = isBack || eu.get('photo') === undefined ? 'eu-2' : 'eu-3';
    return carry(from, { ...request, address }, signal);
  });
  const peers = [{ site: 'eu', addresses: ['eu'], strategies: [new PushStrategy()] }];
  const us = await world.site('us', { peers });
  await world.clock.advance(3000);
  us.engine.pause();
  await us.keys().set('photo', 'x'.repeat(600_000));
  await us.keys('local').set('draft', 1);
  us.engine.resume();
  await world.clock.advance(3000);
  expect(followers[0].peers()).toMatchObject([{ state: 'syncing' }]);
  isBack = true;
  await world.clock.advance(20_000);
  expect(followers[0].peers()).toMatchObject([{ state: 'current' }]);
});

test("a follower's wait covers a peer that calls another member", async () => {
  const { eu, world } = await openMembers([{ site: 'us' }]);
  const us = await world.site('us', { peers: ['eu'] });
  const proposer = { ...eu.proposer, status: () => ({ voters: MEMBERS }) };
  const shared = { proposer: { ...proposer, whileLeader: async () => {} }, machine: eu.machine };
  const follower = new SyncEngine({
    ...shared,
    receivers: [new VersionReceiver({ ...shared, namespace: 'shop' })],
    carrier: world.lines.carrier('eu-4'),
    clock: world.clock,
    peers: [{ site: 'us' }],
  });
  await world.value(follower.start());
  onTestFinished(() => world.value(follower.close()));
  await world.clock.advance(3000);
  us.engine.pause();
  await eu.keys().set('price', 1);
  const waiting = follower.waitFor('us').then(() => us.get('price'));
  await world.clock.advance(3000);
  us.engine.resume();
  expect(await world.value(waiting, 1000)).toBe(1);
});

/** Both sites only push, and `us` calls a follower. */
async function openPushers() {
  const pushingTo = (site, address) => [
    { site, addresses: [address], strategies: [new PushStrategy()] },
  ];
  const { eu, world } = await openMembers(pushingTo('us', 'us'));
  const us = await world.site('us', { peers: pushingTo('eu', 'eu-2') });
  await world.clock.advance(3000);
  return { eu, us, world };
}

test('a push to a follower travels once, although the leader sends requests too', async () => {
  const { eu, us, world } = await openPushers();
  const carry = vi.spyOn(world.lines, 'carry');
  for (const value of [1, 2, 3]) {
    await eu.keys().set('price', value);
    await world.clock.advance(500);
    await us.keys().set(`photo-${value}`, 'x'.repeat(20_000));
    await world.clock.advance(500);
  }
  expect(eu.text()).toBe(us.text());
  expect(carry.mock.calls.filter(([, { bytes }]) => bytes.length > 10_000)).toHaveLength(3);
});

test('a failing push to a follower backs off, although the leader sends requests too', async () => {
  const { eu, us, world } = await openPushers();
  let uploads = 0;
  world.lines.onRequest = ({ bytes }) => {
    if (bytes.length < 10_000) return bytes;
    uploads++;
    throw new CoxswainError('ERR_TRANSPORT', 'a proxy has reset the connection');
  };
  await us.keys().set('photo', 'x'.repeat(20_000));
  for (let value = 0; value < 80; value++) {
    await eu.keys().set('price', value);
    await world.clock.advance(250);
  }
  expect(uploads).toBeLessThan(15);
  expect(us.status().reason).toContain('a proxy has reset');
});
