// Versions that the state keeps as rows of bytes come back as they were, and free their memory.
import { Readable } from 'node:stream';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { AttributeTable, attributesOf } from '../../../src/kv/state/rows/attributes.ts';
import { NO_KEY } from '../../../src/kv/state/rows/hash-index.ts';
import { RowStore } from '../../../src/kv/state/rows/row-store.ts';
import { Slabs } from '../../../src/kv/state/rows/slabs.ts';
import { StateHash } from '../../../src/kv/state/state-hash.ts';
import { Random } from '../../../src/testkit/index.ts';
import { TestMachine } from '../../support/kv/machine.ts';

const count = fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER });
const digits = (bytes) =>
  fc.uint8Array({ minLength: bytes, maxLength: bytes }).map((b) => Buffer.from(b).toString('hex'));
const bytes = fc.uint8Array({ maxLength: 4200, size: 'max' });
const dot = fc
  .tuple(fc.constantFrom('eu@1', '东@1'), count)
  .map(([site, revision]) => ({ site, revision }));
const stamp = fc.tuple(dot, fc.option(dot), digits(8)).map(([own, other, hlc]) => {
  const ctx = { [own.site]: own.revision, ...(other && { [other.site]: other.revision }) };
  return { dot: { ...own }, ctx, hlc };
});

/** Each changes one thing, so that neighbours are alike in all else. */
const change = fc.oneof(
  fc.record({ key: fc.string({ unit: 'binary' }), version: fc.integer({ min: 1, max: 2 ** 47 }) }),
  fc.record({ namespace: fc.constantFrom('', 'ü', '.sync', '😀') }),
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
  fc.constantFrom({ labels: { half: '\ud800' } }, { labels: { long: 'x'.repeat(5000) } }),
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

const add = (rows, version) => rows.push(rows.find(version), version);

test('a version comes back from its row with every field, and its kind of bytes', async () => {
  const property = fc.property(fc.array(change, { maxLength: 120, size: 'max' }), (changes) => {
    const rows = new RowStore();
    const versions = changes.map((each, at) => ({ ...PLAIN, ...each, revision: 2 ** 40 + at }));
    const addresses = versions.map((version) => rows.table.latest(add(rows, version)));
    const read = addresses.map((address) => rows.rowAt(address).version());
    // Comparing kilobytes element by element would take most of the time.
    const brief = ({ content, ...rest }) => [rest, content?.constructor, content?.join()];
    expect(read.map(brief)).toStrictEqual(versions.map(brief));
  });
  await fc.assert(property, { numRuns: 30 });
});

test('the longest name, content and checksum fit into one row', () => {
  const long = { namespace: '😀'.repeat(350), key: '😀'.repeat(350), checksum: 'a'.repeat(64) };
  const content = new Uint8Array(4096).fill(7);
  const version = { ...PLAIN, ...long, content, checksumAlgorithm: 'sha256' };
  const rows = new RowStore();
  const row = rows.latest(add(rows, version));
  expect(row.isObject).toBe(false);
  expect(row.version()).toStrictEqual(version);
});

test.each([1, 2, 3])('rows are found by name, and listed as strings sort: seed %i', (seed) => {
  const draw = new Random(seed, 'names');
  const rows = new RowStore();
  const known = new Set<string>();
  const nameOf = (id) => rows.latest(id).name;
  for (let step = 0; step < 12_000; step++) {
    // Ascending, descending and random keys split the leaves in different ways.
    const number = [step, 20_000 - step, draw.integer(0, 3000)][seed - 1];
    const key = `${draw.pick(['a', '！', '😀', 'é', '\ud83d'])}${String(number).padStart(5, '0')}`;
    const id = rows.findName(`n/${key}`);
    expect(id !== NO_KEY).toBe(known.has(`n/${key}`));
    if (id === NO_KEY) known.add(nameOf(add(rows, { ...PLAIN, key })));
    else if (known.delete(`n/${key}`)) rows.remove(id);
  }
  const sorted = [...known].sort();
  expect([...rows.idsFrom('')].map(nameOf)).toEqual(sorted);
  const from = `n/é${'9'.repeat(10_000)}`;
  expect([...rows.idsFrom(from)].map(nameOf)).toEqual(sorted.filter((name) => name >= from));
  expect(rows.findName(from)).toBe(NO_KEY);
  for (const name of draw.shuffle(sorted)) rows.remove(rows.findName(name));
  expect([...rows.idsFrom('')]).toEqual([]);
});

test('compaction keeps the slabs within a quarter more than the live rows', () => {
  const draw = new Random(1, 'slabs');
  const slabs = new Slabs();
  const addresses = Array.from({ length: 20_000 }, (_, owner) => slabs.allocate(owner, 200));
  for (let step = 0; step < 100_000; step++) {
    const owner = draw.integer(0, addresses.length - 1);
    slabs.free(addresses[owner]);
    addresses[owner] = slabs.allocate(owner, 200);
    slabs.compact((moved, address) => {
      addresses[moved] = address;
    });
  }
  const bytes = () => slabs.all.reduce((sum, slab) => sum + (slab?.bytes.length ?? 0), 0);
  expect(bytes()).toBeLessThan(1.25 * 20_000 * 200);
  for (const address of addresses) slabs.free(address);
  expect(bytes()).toBeLessThanOrEqual(256 * 1024);
});

test('attributes that no row uses any more are dropped', () => {
  const table = new AttributeTable();
  const kept = table.acquire(attributesOf(PLAIN));
  for (let lease = 0; lease < 100; lease++) {
    table.release(table.acquire(attributesOf({ ...PLAIN, createdBy: `lease ${lease}` })));
    table.release(table.acquire(attributesOf(PLAIN)));
  }
  expect(table.all).toEqual([attributesOf(PLAIN), undefined]);
  expect(table.acquire(attributesOf(PLAIN))).toBe(kept);
});

test('a restore refuses a snapshot that lacks some of its latest versions', async () => {
  const site = await TestMachine.create();
  for (let at = 0; at < 1000; at++) site.set(`k${at}`, '1');
  const blocks = [...site.machine.snapshot()];
  const restored = site.machine.restore(Readable.from(blocks.slice(0, -1)));
  await expect(restored).rejects.toMatchObject({ code: 'ERR_STORE_CORRUPT' });
  expect(site.list()).toHaveLength(1000);
});

test('a transaction that was read before an epoch has its new dots afterwards', async () => {
  const site = await TestMachine.create({ site: 'eu@1' });
  const writer = () => site.machine.siteLog.after(0).versions[0].stamp.dot.site;
  site.set('a', '1');
  expect(writer()).toBe('eu@1');
  site.apply({ type: 'epoch', from: 'eu@1', epoch: '2', since: 0, cluster: '' });
  expect(writer()).toBe('eu@2');
});

test('a row has the hash of its version, whichever fields it has', async () => {
  const text = fc.string({ unit: 'binary-ascii', maxLength: 300, size: 'max' });
  const site = fc.constantFrom('eu@1', 'eu@10', 'e@1', 'us@0123456789abcdef0123456789abcdef.7');
  const revision = fc.oneof(count, fc.integer({ min: 1, max: 70_000 }), fc.constant(127));
  const anyDot = fc.oneof(
    fc.tuple(site, revision).map(([site, revision]) => ({ site, revision })),
    fc.tuple(site, revision).map(([site, revision]) => ({ revision, site })),
  );
  const shared = fc
    .tuple(anyDot, fc.dictionary(site, revision), digits(8))
    .map(([dot, others, hlc]) => ({ hlc, ctx: { ...others, [dot.site]: dot.revision }, dot }));
  const usual = fc.record(
    {
      stamp: shared,
      parents: fc.array(anyDot, { maxLength: 3 }),
      labels: fc.dictionary(fc.constantFrom('a', 'ab', 'b', '10', '9', '', 'ü'), text),
      settled: fc.boolean(),
      rolledBackTo: revision,
    },
    { requiredKeys: [] },
  );
  const property = fc.property(usual, fc.option(change), (fields, other) => {
    const version = { ...PLAIN, ...fields, ...other };
    const rows = new RowStore();
    const [ofRow, ofVersion] = [new StateHash(), new StateHash()];
    ofRow.loose = ofVersion.loose = undefined;
    ofRow.row(1, rows.latest(add(rows, version)));
    ofVersion.version(1, version);
    expect(ofRow.text).toBe(ofVersion.text);
  });
  await fc.assert(property, { numRuns: 1000 });
});
