// Pins the bytes of every message type and of peer records. Sites that run other releases read
// them, so `wire-format.json` may gain entries, but an entry must not change while its
// release is supported.
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { loadChecksum } from '../../../src/lib/checksum.ts';
import { SUMMARY_BYTES } from '../../../src/reconcile/index.ts';
import { MessageCodec } from '../../../src/sync/codec/message-codec.ts';
import { decodeRecord, encodeRecord } from '../../../src/sync/protocol/formats/peer-record.ts';
import { encodeVersions } from '../../../src/versions/index.ts';

const GOLDEN = JSON.parse(readFileSync(new URL('./wire-format.json', import.meta.url), 'utf8'));
const checksum = await loadChecksum();
const codec = new MessageCodec(checksum);

const version = {
  key: 'k',
  namespace: 'shop',
  version: 1,
  revision: 7,
  content: undefined,
  deleted: true,
  kind: 'delete',
  checksum: 'ef46db3751d8e999',
  checksumAlgorithm: 'xxh64',
  parents: [],
  createdAt: 1000,
  createdBy: 'ada',
  stamp: { dot: { site: 'eu@1', revision: 7 }, ctx: { 'eu@1': 7 }, hlc: '0000000003e80000' },
};
const namespaces = ['shop'];
const cursor = { site: 'eu@1', revision: 7, historyHash: 1234 };
const cursorHistory = [cursor, { site: 'eu@0', revision: 2, historyHash: 99 }];
const scan = { namespace: 'shop', afterKey: 'j' };
const checkpoint = { cursor, namespaces };
const scanning = { cursor, scan, namespaces };
const versionVector = { 'eu@1': 7, 'us@1': 3 };
const historyHashes = { 'eu@1': 1234 };
const digests = { runs: [{ upTo: 'm', digest: 77 }], isAll: false };
const same = [['j', 'm']];
const header = {
  site: 'us@1',
  runId: 5,
  lines: { 'us@1': { head: 3, runs: [[0, '0123456789abcdef', 8]] } },
  checkpoint,
  versionVector,
  historyHashes,
  namespaces,
  revision: 3,
  wallMs: 9,
};
const batch = {
  after: checkpoint,
  next: checkpoint,
  transactions: 1,
  versionVector,
  historyHashes,
  isMore: false,
  floor: 2,
};
const page = { ...scan, upTo: 'z', same, versionVector, revision: 7 };
const bytesOf = (length: number) => Uint8Array.from({ length }, (_, at) => at);

const REQUESTS = {
  'first handshake': {
    type: 'handshake',
    header: { ...header, checkpoint: undefined },
    wantsCursorHistory: false,
  },
  'waiting handshake': {
    type: 'handshake',
    above: 7,
    waitMs: 100,
    header,
    wantsCursorHistory: true,
  },
  'handshake with cursor history': { type: 'handshake', header: { ...header, cursorHistory } },
  pull: { type: 'pull', limits: { maxKeys: 10, maxBytes: 2000 }, waitMs: 25_000, header },
  'pull during a scan': {
    type: 'pull',
    limits: { maxKeys: 10, maxBytes: 2000 },
    waitMs: 0,
    header: { ...header, checkpoint: scanning, digests },
  },
  push: { type: 'push', batch: { ...batch, versions: [version] }, to: 6, header },
  compare: { type: 'compare', summary: bytesOf(4 + SUMMARY_BYTES), plan: bytesOf(12), header },
  cells: { type: 'cells', sketch: 1, from: 2, to: 9, header, wantsCursorHistory: true },
  'find by hash': { type: 'find', hashes: bytesOf(8), planId: 4, header },
  'find by name': {
    type: 'find',
    hashes: bytesOf(0),
    names: [['shop', ['k']]],
    isWhole: true,
    header,
  },
  range: { type: 'range', ...scan, digests, header },
};

const RESPONSES = {
  'header only': { header, batch: undefined, wantsCursorHistory: true },
  batch: { header, batch: { ...batch, versions: [version] }, wantsCursorHistory: false },
  'scan page': { header, batch: { ...batch, next: scanning, page, versions: [version] } },
  equal: { header, isEqual: true },
  'still reading': { header, isReading: true },
  'other plan': { header, plan: bytesOf(12) },
  cells: { header, cells: bytesOf(21), sketch: 1 },
  found: { header, found: encodeVersions([version], checksum), same, upTo: 'z' },
};

const RECORDS = {
  'after a batch': { checkpoint, versionVector, historyHashes, namespaces, cursorHistory },
  'during a scan': {
    checkpoint: scanning,
    versionVector: {},
    historyHashes: {},
    namespaces,
    cursorHistory: [],
  },
  'without history hashes': { checkpoint, versionVector, namespaces, cursorHistory },
};

/** Drops undefined fields and the received block, and makes all byte arrays comparable. */
function plain(message: object): unknown {
  const json = JSON.stringify(message, function (this: Record<string, unknown>, name, value) {
    if (name === 'block') return undefined;
    return this[name] instanceof Uint8Array ? [...this[name]] : value;
  });
  return JSON.parse(json);
}

const hexOf = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex');

describe('the wire format', () => {
  test.each(Object.entries(REQUESTS))('of the request "%s" is unchanged', (name, request) => {
    expect(hexOf(codec.encode(request))).toBe(GOLDEN.requests[name]);
    const decoded = codec.decodeRequest(Buffer.from(GOLDEN.requests[name], 'hex'));
    expect(plain(decoded)).toEqual(plain(request));
  });

  test.each(Object.entries(RESPONSES))('of the response "%s" is unchanged', (name, response) => {
    expect(hexOf(codec.encode(response))).toBe(GOLDEN.responses[name]);
    const decoded = codec.decodeResponse(Buffer.from(GOLDEN.responses[name], 'hex'));
    expect(plain(decoded)).toEqual(plain(response));
  });

  test('of release 0.6 is refused', () => {
    const [request, response] = GOLDEN['0.6'].map((hex: string) => Buffer.from(hex, 'hex'));
    const refusal = expect.objectContaining({ code: 'ERR_PEER_REFUSED' });
    expect(() => codec.decodeRequest(request)).toThrow(refusal);
    expect(() => codec.decodeResponse(response)).toThrow(refusal);
  });
});

test.each(Object.entries(RECORDS))('the stored peer record %s is unchanged', (name, record) => {
  expect(Buffer.from(encodeRecord(record)).toString()).toBe(GOLDEN.records[name]);
  expect(decodeRecord(Buffer.from(GOLDEN.records[name]))).toEqual({ format: 1, ...record });
});
