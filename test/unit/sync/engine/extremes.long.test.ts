// The extremes of every limit, between real nodes over HTTP, and with an observer.
import { createMemoryCluster } from 'coxswain';
import { HttpCarrier } from 'coxswain/carriers';
import { byteValues, KvClient, KvMachine, proposeWrites } from 'coxswain/kv';
import { SyncEngine, SyncObserver, type SyncPeer, VersionReceiver } from 'coxswain/sync';
import { expect, onTestFinished, test, vi } from 'vitest';
import { SECRET, serve } from '../../../support/carriers/sites.ts';

const MIB = 2 ** 20;
const WAIT = { timeoutMs: 100_000 };
const namespace = 'shop';

async function open(name: string, peer: SyncPeer, maxCommandBytes = MIB) {
  const machine = await KvMachine.create({ site: `${name}@1` });
  const limits = { maxCommandBytes };
  const cluster = await createMemoryCluster({ size: 1, stateMachine: () => machine, limits });
  const proposer = await cluster.leader();
  const options = { proposer, machine, namespace };
  const receiver = new VersionReceiver(options);
  const carrier = new HttpCarrier({ secrets: { [peer.site]: SECRET, edge: `${SECRET}-too` } });
  const engine = new SyncEngine({
    proposer,
    machine,
    receivers: [receiver],
    carrier,
    peers: [peer],
  });
  onTestFinished(() => engine.close().then(() => cluster.close()));
  await engine.start();
  const keys = new KvClient({ ...options, codec: byteValues() });
  return { address: await serve(carrier.handler), engine, keys, machine, proposer, receiver };
}

async function start(maxCommandBytes = MIB) {
  const eu = await open('eu', { site: 'us' }, maxCommandBytes);
  const us = await open('us', { site: 'eu', addresses: [eu.address] }, maxCommandBytes);
  const carrier = new HttpCarrier({ secrets: { eu: `${SECRET}-too` } });
  const source = { source: 'eu', addresses: [eu.address], namespace, codec: byteValues() };
  const observer = new SyncObserver({ name: 'edge', carrier, ...source });
  onTestFinished(() => observer.close());
  await observer.start(WAIT);
  await us.engine.waitFor('eu', { taken: 0 }, WAIT);
  /** Waits for a later write, and returns the number of keys at `us` and at the observer. */
  const counts = async () => {
    const { revision } = await eu.keys.set('later', Buffer.from('1'));
    us.engine.resume();
    await us.engine.waitFor('eu', { taken: revision }, WAIT);
    await us.engine.waitFor('eu', {}, WAIT);
    const isThere = () => expect(observer.version('later')?.revision).toBe(revision);
    await vi.waitFor(isThere, { timeout: WAIT.timeoutMs });
    expect([eu, us].flatMap(({ engine }) => engine.deadLetters.list())).toEqual([]);
    const live = [...us.machine.siteLog.behind(namespace, '')].filter(({ deleted }) => !deleted);
    return [live.length - 1, observer.status().keys - 1];
  };
  return { eu, us, counts };
}

test.each([
  [MIB, MIB - 1600],
  [5 * MIB, 4 * MIB],
])('a conflict about the longest value and key, with commands of %i', async (limit, length) => {
  const { counts, eu, us } = await start(limit);
  const key = 'k'.repeat(1400);
  us.engine.pause();
  await eu.keys.set(key, Buffer.alloc(length, 0xfe));
  await us.keys.set(key, Buffer.alloc(length, 0xff));
  expect(await counts()).toEqual([1, 1]);
  const [one, other] = [eu, us].map(({ machine }) => machine.siteLog.latest(namespace, key));
  expect(one?.checksum).toBe(other?.checksum);
});

test('the longest transaction arrives whole when it is all conflicts', async () => {
  const { counts, eu, us } = await start();
  us.engine.pause();
  for (const [site, letter] of [
    [us, 'u'],
    [eu, 'e'],
  ] as const) {
    const content = Buffer.from(JSON.stringify(letter.repeat(970)));
    const writes = Array.from({ length: 1024 }, (_, at) => ({ namespace, key: `k${at}`, content }));
    await proposeWrites(site.proposer, { writes });
  }
  const before = us.machine.revision;
  expect(await counts()).toEqual([1024, 1024]);
  const change = us.machine.changeAfter(before, { name: 'shop/k', isPrefix: true });
  expect(change?.versions).toHaveLength(1024);
});

test.each([
  [25_000, 10],
  [2000, 1400],
])('a lease ends with %i keys of %i bytes', async (count, length) => {
  const { counts, eu } = await start();
  const write = { namespace, content: Buffer.from('1'), lease: await eu.keys.grant(600_000) };
  for (let from = 0; from < count; from += 500) {
    const keyOf = (at: number) => `${from + at}`.padEnd(length, '\u0001');
    const writes = Array.from({ length: 500 }, (_, at) => ({ ...write, key: keyOf(at) }));
    await proposeWrites(eu.proposer, { writes });
  }
  expect(await counts()).toEqual([count, count]);
  await eu.keys.revoke(write.lease);
  expect(await counts()).toEqual([0, 0]);
});

test('a transaction arrives whose labels, once for each key, fill several messages', async () => {
  const { counts, eu } = await start();
  const texts = Array.from({ length: 64 }, (_, at) => `${at}`.padEnd(1024, 'x'));
  const labels = Object.fromEntries(texts.map((text) => [text, text]));
  const content = Buffer.from('1');
  const writes = Array.from({ length: 140 }, (_, at) => ({ namespace, key: `${at}`, content }));
  await proposeWrites(eu.proposer, { writes, labels });
  expect(await counts()).toEqual([140, 140]);
});
