// Replication over networks that are slow, have a proxy, or lead to a member that hangs.
import { HttpCarrier, TransportCarrier } from 'coxswain/carriers';
import { PullStrategy, SyncObserver, type SyncPeer } from 'coxswain/sync';
import { TcpTransport } from 'coxswain/tcp';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { RoughLine } from '../../../support/sync/rough-line.ts';
import { type EngineSite, SyncWorld } from '../../../support/sync/sync-world.ts';

const MINUTE = 60_000;

let world: SyncWorld;
let line: RoughLine;
let eu: EngineSite;
let observer: SyncObserver | undefined;
beforeEach(async () => {
  world = new SyncWorld();
  line = new RoughLine(world);
  eu = await world.site('eu', { peers: [{ site: 'us' }] });
});
afterEach(async () => {
  await world.value(Promise.resolve(observer?.close()));
  observer = undefined;
  expect(await world.close(), 'timers that are left after every engine was closed').toBe(0);
});

function openUs(peer: Partial<SyncPeer> = {}): Promise<EngineSite> {
  const peers = [{ site: 'eu', addresses: ['eu'], ...peer }];
  return world.site('us', { peers, engine: { carrier: line.carrier('us') } });
}

function observerWith(options = {}): SyncObserver {
  const { clock } = world;
  const source = { name: 'edge', source: 'eu', addresses: ['eu'], namespace: 'shop' };
  const carrier = line.carrier('edge');
  return new SyncObserver({ ...source, carrier, clock, random: () => 0.5, ...options });
}

async function fill(site: EngineSite, count: number, length: number): Promise<void> {
  for (let at = 0; at < count; at++) await site.keys().set(`form-${at}`, 'x'.repeat(length));
}

const READERS = {
  'a site': async ({ longPollMs, ...peer }) => {
    const strategies = longPollMs && { strategies: [new PullStrategy({ longPollMs })] };
    const us = await openUs({ ...peer, ...strategies });
    return { get: (key) => us.get(key), reason: () => us.status().reason };
  },
  'an observer': async (options) => {
    const own = observerWith(options);
    observer = own;
    own.start({ timeoutMs: 100 * MINUTE }).catch(() => undefined);
    return { get: (key) => own.get(key), reason: () => own.status().reason };
  },
};

describe.each(Object.entries(READERS))('%s', (_who, open) => {
  test('copies everything over a network on which a whole batch takes too long', async () => {
    await fill(eu, 60, 10_000);
    line.bytesPerSec = 3000;
    const reader = await open({});
    await world.clock.until(() => reader.get('form-9') !== undefined, 10 * MINUTE, 500);
    expect(line.count('timeout')).toBeLessThanOrEqual(3);
  });

  test('gets a single value that takes longer than a request may at first', async () => {
    await fill(eu, 1, 200_000);
    line.bytesPerSec = 2000;
    const reader = await open({});
    await world.clock.until(() => reader.get('form-0') !== undefined, 5 * MINUTE, 500);
    expect(line.count('timeout')).toBe(2);
  });

  test('shortens its long polls behind a proxy, reports no failure, and tries again', async () => {
    line.idleMs = 15_000;
    const reader = await open({});
    for (let second = 0; second < 240; second++) {
      await world.clock.advance(1000);
      expect(reader.reason()).toBeUndefined();
    }
    expect(line.count('cut')).toBe(1);
    await eu.keys().set('notice', 1);
    await world.clock.until(() => reader.get('notice') === 1, 100);
    line.idleMs = Number.POSITIVE_INFINITY;
    await world.clock.advance(5 * MINUTE);
    const [before, last] = line.passed.slice(-2).map(({ startMs }) => startMs);
    expect(Math.round((last - before) / 1000)).toBe(25);
  });

  test('shortens its long polls behind a firewall that forgets idle connections', async () => {
    [line.idleMs, line.dropsIdle] = [15_000, true];
    const reader = await open({});
    await world.clock.advance(4 * MINUTE);
    expect([line.count('timeout'), reader.reason()]).toEqual([1, undefined]);
  });

  test('is never cut by a proxy if longPollMs is below its limit', async () => {
    line.idleMs = 6000;
    await open({ longPollMs: 5000 });
    await world.clock.advance(MINUTE);
    expect([line.count('cut'), line.count('answered') > 10]).toEqual([0, true]);
  });

  test('tries the next address after one timeout at a silent one, and stays there', async () => {
    await eu.keys().set('notice', 1);
    line.silent.add('hangs');
    const reader = await open({ addresses: ['hangs', 'eu'] });
    await world.clock.until(() => reader.get('notice') === 1, 31_000, 100);
    await world.clock.advance(MINUTE);
    const later = line.passed.filter(
      ({ startMs }) => startMs > (line.passed[0]?.startMs ?? 0) + 99,
    );
    expect(later.filter(({ address }) => address === 'hangs')).toEqual([]);
  });
});

test('pushes shrink after resets, and grow again once the network carries long ones', async () => {
  const us = await openUs();
  line.maxBytes = 30_000;
  us.engine.pause();
  await fill(us, 100, 5000);
  us.engine.resume();
  await world.clock.until(() => eu.get('form-99') !== undefined, MINUTE, 10);
  expect(line.count('reset')).toBeLessThanOrEqual(6);
  line.maxBytes = Number.POSITIVE_INFINITY;
  us.engine.pause();
  await fill(us, 600, 4999);
  us.engine.resume();
  await world.clock.until(() => eu.get('form-599') !== undefined, MINUTE, 10);
  expect(Math.max(...line.passed.slice(-5).map(({ bytes }) => bytes))).toBeGreaterThan(400_000);
});

test('an outage is reported, and does not shorten later long polls', async () => {
  const us = await openUs();
  await world.clock.advance(3000);
  [line.idleMs, line.maxBytes] = [3000, 0];
  await eu.keys().set('notice', 1);
  await world.clock.until(() => us.status().reason === 'eu: reset');
  [line.idleMs, line.maxBytes] = [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY];
  await world.clock.advance(MINUTE);
  const [before, last] = line.passed.slice(-2).map(({ startMs }) => startMs);
  expect(Math.round((last - before) / 1000)).toBe(25);
});

test('a site pulls before its interval is over once it lags by more than maxLag', async () => {
  const us = await openUs({
    strategies: [new PullStrategy({ pullIntervalMs: 3_600_000, maxLag: 10 })],
  });
  await world.clock.advance(5000);
  await fill(eu, 10, 1);
  await world.clock.advance(MINUTE);
  expect(us.get('form-0')).toBeUndefined();
  expect(line.passed.length).toBeLessThan(10);
  await eu.keys().set('eleventh', 1);
  await world.clock.until(() => us.get('eleventh') === 1, 1100);
});

test('longPollMs is refused beside pullIntervalMs, and above what a site waits', () => {
  expect(() => new PullStrategy({ longPollMs: 5000, pullIntervalMs: 1 })).toThrow('longPollMs');
  expect(() => new PullStrategy({ longPollMs: 25_001 })).toThrow('from 100 to 25000');
});

test.each([
  ['eu.example.org', () => new HttpCarrier({ secrets: {} })],
  ['eu.example.org:7100', () => new TransportCarrier(new TcpTransport(), { address: 'a@b:1' })],
  ['a@127.0.0.1', () => new TransportCarrier(new TcpTransport(), { address: 'a@b:1' })],
])('the malformed address %s is refused before anything starts', async (address, make) => {
  const peer = { site: 'eu', addresses: [address] };
  const engine = { carrier: make() };
  await expect(world.unstarted('us', { peers: [peer], engine })).rejects.toThrow('address is ');
  const us = await world.unstarted('us', { engine });
  expect(() => us.engine.addPeer(peer)).toThrow('address is ');
  expect(() => observerWith({ addresses: [address], carrier: make() })).toThrow('address is ');
});
