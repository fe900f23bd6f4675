// Versions that the state keeps in a packed form come back as they were.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { PackedVersion, unpacked, VersionPacker } from '../../../src/kv/state/packed-version.ts';
import { TestMachine } from '../../support/kv/machine.ts';

const count = fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER });
const digits = (bytes) =>
  fc.uint8Array({ minLength: bytes, maxLength: bytes }).map((b) => Buffer.from(b).toString('hex'));
const bytes = fc.uint8Array({ maxLength: 1100, size: 'max' });
const dot = fc.record({ site: fc.constantFrom('eu@1', '东@1'), revision: count });
const stamp = fc.tuple(dot, fc.option(dot), digits(8)).map(([own, other, hlc]) => {
  const ctx = { [own.site]: own.revision, ...(other && { [other.site]: other.revision }) };
  return { dot: { ...own }, ctx, hlc };
});

/** Each changes one thing, so that neighbours are alike in all else. */
const change = fc.oneof(
  fc.record({ key: fc.string({ unit: 'grapheme' }), version: count, revision: count }),
  fc.record({ namespace: fc.string() }),
  fc.record({ createdBy: fc.string() }),
  fc.record({ contentType: fc.string() }),
  fc.record({ kind: fc.constantFrom('merge', 'import') }),
  fc.record({ content: bytes }),
  fc.record({ content: bytes.map((each) => Buffer.from(each)) }),
  fc.record({ checksumAlgorithm: fc.constant('sha256'), checksum: digits(32) }),
  fc.record({ createdAt: fc.double({ min: 0, noNaN: true }) }),
  fc.record({ stamp }),
  fc.record({ parents: fc.array(dot, { maxLength: 2 }) }),
  fc.constantFrom({ reason: '' }, { labels: {} }, { rolledBackTo: 1 }, { settled: true }),
  fc.constant({ content: undefined, deleted: true }),
);

const PLAIN = {
  key: 'a',
  namespace: 'n',
  version: 1,
  revision: 1,
  deleted: false,
  kind: 'write',
  content: Uint8Array.of(0, 0x80, 0xff),
  contentType: undefined,
  parents: [],
  checksum: '0123456789abcdef',
  checksumAlgorithm: 'xxh64',
  createdAt: 1,
  createdBy: '',
  stamp: { dot: { site: 'eu@1', revision: 1 }, ctx: { 'eu@1': 1 }, hlc: 'fedcba9876543210' },
};

test('packed versions come back with every field, and with the same kind of bytes', () => {
  const property = fc.property(fc.array(change, { maxLength: 120, size: 'max' }), (changes) => {
    const packer = new VersionPacker();
    const versions = changes.map((each) => ({ ...PLAIN, ...each }));
    const kept = versions.map((version) => packer.pack(version));
    expect(kept.map(unpacked)).toStrictEqual(versions);
  });
  fc.assert(property, { numRuns: 30 });
});

test('a content of 1 KiB is packed whole beside the longest checksum', () => {
  const content = new Uint8Array(1024).fill(7);
  const version = { ...PLAIN, content, checksumAlgorithm: 'sha256', checksum: 'a'.repeat(64) };
  const kept = new VersionPacker().pack(version);
  expect(kept).toBeInstanceOf(PackedVersion);
  expect(unpacked(kept)).toStrictEqual(version);
});

test('a transaction that was read before an epoch has its new dots afterwards', async () => {
  const site = await TestMachine.create({ site: 'eu@1' });
  const writer = () => site.machine.siteLog.after(0).versions[0].stamp.dot.site;
  site.set('a', '1');
  expect(writer()).toBe('eu@1');
  site.apply({ type: 'epoch', from: 'eu@1', epoch: '2', since: 0, cluster: '' });
  expect(writer()).toBe('eu@2');
});
