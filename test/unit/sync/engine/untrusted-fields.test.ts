// Every field from a peer or a reader is checked, and none expands without limit.
import { SyncObserver } from 'coxswain/sync';
import { decodeVersions, encodeVersions, type Version, versionToJson } from 'coxswain/versions';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { MsgpackReader } from '../../../../src/encoding/msgpack/index.ts';
import { loadChecksum } from '../../../../src/lib/checksum.ts';
import { MemoryBudget } from '../../../../src/sync/codec/memory-budget.ts';
import { MessageCodec } from '../../../../src/sync/codec/message-codec.ts';
import { matcherOf } from '../../../../src/sync/protocol/index.ts';
import { type EngineSite, SyncWorld } from '../../../support/sync/sync-world.ts';

const checksum = await loadChecksum();
const codec = new MessageCodec(checksum);
const header = {
  site: 'us@1',
  lines: {},
  versionVector: {},
  namespaces: ['shop'],
  revision: 1,
  wallMs: 0,
};
const cursor = { site: 'us@1', revision: 1, historyHash: 0 };
const next = { cursor, namespaces: ['shop'] };
const batch = { next, isMore: false, floor: 0, versions: [] };
const page = { namespace: 'shop', afterKey: '', same: [], versionVector: {}, revision: 1 };

let world: SyncWorld;
let eu: EngineSite;
beforeEach(async () => {
  world = new SyncWorld();
  eu = await world.site('eu', { peers: [{ site: 'us' }] });
});
afterEach(async () => {
  expect(await world.close(), 'timers that are left after every engine was closed').toBe(0);
});

const send = (message: object) =>
  world.lines.receiveAt('eu', 'us', codec.encode({ header, ...message }));
const sendJson = (from: string, message: object | string) => {
  const text = typeof message === 'string' ? message : JSON.stringify(message);
  return world.lines.receiveAt('eu', from, Buffer.from(text));
};

async function versionOfUs(fields: object): Promise<Version> {
  const us = await world.site('us');
  await us.keys().set('a', 1);
  return { ...us.latest('a'), ...fields };
}

test.each([
  ['standing.site', { header: { ...header, site: 'us' } }],
  ['standing.revision', { header: { ...header, revision: -1 } }],
  ['standing.wallMs', { header: { ...header, wallMs: 'now' } }],
  ['standing.known', { header: { ...header, versionVector: { 'eu@1': '9' } } }],
  ['standing.namespaces[0]', { header: { ...header, namespaces: [null] } }],
  ['standing.marks[0]', { header: { ...header, cursorHistory: [null] } }],
  ['standing.digests.runs', { header: { ...header, digests: { isAll: true } } }],
  ['standing.held.scan', { header: { ...header, checkpoint: { ...next, scan: 5 } } }],
  ['batch.after.cursor', { type: 'push', batch: { ...batch, after: {} } }],
  ['batch.floor', { type: 'push', batch: { ...batch, floor: Number.NaN } }],
  ['batch.page.same[0]', { type: 'push', batch: { ...batch, page: { ...page, same: [1] } } }],
])('a message with a wrong %s is refused, and nothing of it is kept', async (field, message) => {
  await expect(send({ type: 'handshake', ...message })).rejects.toMatchObject({
    code: 'ERR_FRAME',
    message: expect.stringContaining(` ${field} is damaged; accepted: `),
  });
  expect(eu.status().heardAt).toBe(0);
});

test('null means that a field is absent, and unknown fields are not stored', async () => {
  const later = { ...next, scan: null, ofLaterRelease: new Date(0) };
  await send({
    type: 'push',
    batch: { ...batch, after: null, historyHashes: null, page: null, next: later },
  });
  const response = await send({
    type: 'handshake',
    header: { ...header, checkpoint: null, cursorHistory: null },
  });
  expect(codec.decodeResponse(response).header.checkpoint).toEqual(next);
  expect(eu.status().taken).toBe(1);
});

test('a client that is not a peer is refused before its message is decoded', async () => {
  const asked = world.lines.receiveAt('eu', 'edge', Uint8Array.of(1, 2, 3));
  await expect(asked).rejects.toMatchObject({ code: 'ERR_PEER_REFUSED' });
});

test.each([
  ['key', { key: 'ü'.repeat(701) }],
  ['key', { key: '' }],
  ['createdBy', { createdBy: 'x'.repeat(1025) }],
  ['reason', { reason: 'x'.repeat(1025) }],
  ['contentType', { contentType: 'x'.repeat(1025) }],
  ['labels', { labels: Object.fromEntries(Array.from({ length: 65 }, (_, at) => [at, ''])) }],
])('a version whose %s no site could write is refused, or waits alone', async (field, fields) => {
  const version = await versionOfUs(fields);
  const message = expect.stringContaining(`refused for ${field}; accepted`);
  const pushed = sendJson('us', { type: 'push', versions: [versionToJson(version)] });
  await expect(pushed).rejects.toMatchObject({ code: 'ERR_VERSION_RECORD', message });
  const longest = { key: 'ü'.repeat(700), createdBy: 'x'.repeat(1024) };
  const versions = [version, await versionOfUs(longest)];
  await send({ type: 'push', batch: { ...batch, versions } });
  expect(eu.engine.deadLetters.list()).toMatchObject([{ reason: 'type', message }]);
  expect(eu.get(longest.key)).toBe(1);
});

test('shared prefixes and repeated strings count with their whole length', async () => {
  const version = await versionOfUs({});
  const long = 'k'.repeat(10_000);
  for (const fields of [{ key: long }, { createdBy: long }, { key: `ē${long.slice(5000)}` }]) {
    const versions = Array.from({ length: 200 }, () => ({ ...version, ...fields }));
    const bytes = codec.encode({ type: 'push', header, batch: { ...batch, versions } });
    expect(bytes.length).toBeLessThan(20_000);
    expect(() => codec.decodeRequest(bytes, new MemoryBudget(2e6).alone())).toThrow('expands to');
    expect(() => codec.decodeRequest(bytes, new MemoryBudget(3e6).alone())).not.toThrow();
  }
});

test('decodeVersions refuses a short block that stands for a hundred megabytes', async () => {
  const version = await versionOfUs({ createdBy: 'k'.repeat(100_000) });
  const block = encodeVersions(Array(1200).fill(version), checksum);
  expect(() => decodeVersions(block, checksum)).toThrow('the block expands to more than');
});

test('messages in progress share one memory budget, which is free again afterwards', async () => {
  const budget = new MemoryBudget(100);
  const take = (bytes: number) => budget.run(async (charge) => charge(bytes));
  const [first, second] = [take(60), take(60)];
  await expect(second).rejects.toMatchObject({ code: 'ERR_QUEUE_FULL', retryable: true });
  await first;
  await expect(take(101)).rejects.toMatchObject({ code: 'ERR_COMMAND_TOO_LARGE' });
  await take(100);
});

test('nested MessagePack lists cannot each announce all remaining bytes', () => {
  const bytes = Buffer.concat([Buffer.from('dc0100dc0100', 'hex'), Buffer.alloc(256)]);
  expect(() => new MsgpackReader().read(bytes)).toThrow('announce too many items');
  expect(() => new MsgpackReader(2).read(Uint8Array.of(0x93, 1, 2, 3))).toThrow('too many items');
  expect(new MsgpackReader(3).read(Uint8Array.of(0x93, 1, 2, 3))).toEqual([1, 2, 3]);
});

test.each([
  ['d7ffee6b27fc7fffffff', 2_147_483_647_999],
  ['c70cff3b9ac9ffffffffffffffffff', -1],
])('the MessagePack timestamp %s falls into the millisecond %i', (hex, ms) => {
  expect(new MsgpackReader().read(Buffer.from(hex, 'hex'))).toEqual(new Date(ms));
});

test('JSON that is too deep or too long is refused; brackets in strings are not', async () => {
  const deep = `{"type":"meet","more":${'['.repeat(1010)}${']'.repeat(1010)}}`;
  await expect(sendJson('edge', deep)).rejects.toThrow('nested deeper than 1010');
  await sendJson('edge', { type: 'meet', more: `"\\"${'['.repeat(2000)}` });
  const long = sendJson('edge', { type: 'meet', more: 'x'.repeat(2 ** 20) });
  await expect(long).rejects.toMatchObject({ code: 'ERR_COMMAND_TOO_LARGE' });
});

test('beyond 1,000 waiting readers, others poll, and peers still wait', async () => {
  const pull = { type: 'pull', after: eu.machine.revision, wait: 25 };
  const waiting = Array.from({ length: 1000 }, () => sendJson('edge', pull));
  await expect(sendJson('edge', pull)).rejects.toMatchObject({ code: 'ERR_QUEUE_FULL' });
  const us = await world.site('us', { peers: ['eu'] });
  const observer = observerWith({});
  await world.value(observer.start());
  await world.clock.advance(5000);
  expect([observer.status().reason, us.status().reason]).toEqual([undefined, undefined]);
  await eu.keys().set('news', 1);
  await world.value(Promise.all(waiting));
  await world.clock.until(() => observer.get('news') === 1, 2000);
  await world.value(observer.close());
});

function observerWith(options: object): SyncObserver {
  const source = { name: 'edge', source: 'eu', addresses: ['eu'], namespace: 'shop' };
  const [{ clock }, carrier] = [world, world.lines.carrier('edge')];
  return new SyncObserver({ ...source, carrier, clock, ...options });
}

test('a reader may send 10,000 prefixes; an observer with more filters locally', async () => {
  const prefixes = Array.from({ length: 10_001 }, (_, at) => `user/${at}/`);
  const listed = sendJson('edge', { type: 'list', namespace: 'shop', prefixes });
  await expect(listed).rejects.toThrow('a list of at most 10000 strings');
  for (const key of ['user/7/name', 'user/x/name']) await eu.keys().set(key, 1);
  const observer = observerWith({ prefixes });
  await world.value(observer.start());
  expect(observer.list().map(({ key }) => key)).toEqual(['user/7/name']);
  await world.value(observer.close());
});

test('a key matches a short prefix also when a longer one sorts between them', () => {
  const keys = ['', 'a', 'ab', 'ac', 'b', 'ba', 'bb', 'bbb', 'c'];
  expect(keys.filter(matcherOf(['bb', 'ab', 'a', 'aa']))).toEqual(['a', 'ab', 'ac', 'bb', 'bbb']);
  expect([keys.filter(matcherOf([])), keys.filter(matcherOf(['', 'b']))]).toEqual([[], keys]);
});
