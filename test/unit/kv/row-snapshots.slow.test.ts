// Snapshots from format 6 on, which hold rows as they are.
import { Readable } from 'node:stream';
import { KvMachine } from 'coxswain/kv';
import { expect, test, vi } from 'vitest';
import { RowCursor } from '../../../src/kv/state/rows/row.ts';
import { RowStore } from '../../../src/kv/state/rows/row-store.ts';
import { TestMachine } from '../../support/kv/machine.ts';

const bytesOf = ({ machine }: TestMachine) => Buffer.concat([...machine.snapshot()]);
const historyOf = ({ machine }: TestMachine, key: string) =>
  machine.query({ type: 'history', namespace: 'n', key, limit: 100 }).versions.map((version) => ({
    ...version,
    content: version.content && Buffer.from(version.content).toString(),
  }));

/** Rows and objects alternate, within one key too, and fill several blocks. */
async function mixed(toBytes = (text: string): Uint8Array => Buffer.from(text)) {
  const site = await TestMachine.create({ keepRevisions: 500, keepVersions: 3 });
  for (let at = 0; at < 3000; at++) {
    const key = `${at % 3 === 0 ? 'größe 👋' : 'key'} ${at % 701}`;
    const content = toBytes(String(at).repeat(at % 97 === 0 ? 2000 : at % 40));
    const labels = at % 11 === 0 ? { labels: { ticket: `${at}` } } : {};
    site.write([{ key, content }], { by: `author ${at % 300}`, ...labels });
    if (at % 13 === 0) site.write([{ key, delete: true }]);
  }
  return site;
}

async function restored(bytes: Uint8Array): Promise<KvMachine> {
  const machine = await KvMachine.create();
  await machine.restore(Readable.from([bytes]));
  return machine;
}

test('a restored machine has every version, and goes on like the original', async () => {
  const site = await mixed();
  const copy = await site.copy();
  for (let at = 0; at < 701; at++) {
    for (const key of [`key ${at}`, `größe 👋 ${at}`]) {
      expect(historyOf(copy, key)).toEqual(historyOf(site, key));
    }
  }
  for (let at = 0; at < 701; at++) {
    for (const each of [site, copy]) each.set(`key ${at}`, 'later');
  }
  expect(copy.machine.digest()).toBe(site.machine.digest());
  expect(copy.list()).toEqual(site.list());
});

test('a restored machine has the history hash of every revision that can be read', async () => {
  const site = await TestMachine.create({ keepRevisions: 17_000 });
  for (let at = 0; at < 18_000; at++) site.set(`${at % 50}`, `${at}`);
  const marksOf = ({ machine }: TestMachine) =>
    Array.from({ length: 18_001 }, (_, revision) => machine.siteLog.markAt(revision));
  expect(new Set(marksOf(site)).size).toBeGreaterThan(17_000);
  expect(marksOf(await site.copy({}, 100_000))).toEqual(marksOf(site));
});

test('equal states give equal snapshots, whatever their past and their kind of bytes', async () => {
  const site = await mixed();
  let count = 0;
  const alternating = (text: string) =>
    count++ % 2 === 0 ? Buffer.from(text) : new TextEncoder().encode(text);
  expect(bytesOf(await site.copy()).equals(bytesOf(site))).toBe(true);
  expect(bytesOf(await mixed(alternating)).equals(bytesOf(site))).toBe(true);
});

test('a short version takes less than 70 bytes beside its name and content', async () => {
  const site = await TestMachine.create();
  for (let at = 1000; at < 3000; at++) site.set(`${at}`, 'text');
  expect(bytesOf(site).length / 2000 - 'n/1000text'.length).toBeLessThan(70);
});

test('a content that was damaged in a snapshot changes the digest', async () => {
  const site = await TestMachine.create();
  site.set('key', 'original');
  const bytes = bytesOf(site);
  expect((await restored(bytes)).digest()).toBe(site.machine.digest());
  bytes.write('O', bytes.indexOf('original'));
  expect((await restored(bytes)).digest()).not.toBe(site.machine.digest());
});

test.each([
  ['a length of 0', 4, 0],
  ['a length beyond the block', 4, 255],
  ['a name that is longer than the row', 6, 200],
  ['the mark of an object', 7, 0x80],
  ['unknown attributes', 8, 1],
])('a row with %s is refused as corrupt', async (_, offset, byte) => {
  const site = await TestMachine.create();
  site.set('key', 'text');
  const bytes = bytesOf(site);
  bytes[bytes.indexOf('n/keytext') - 56 + offset] = byte;
  await expect(restored(bytes)).rejects.toMatchObject({ code: 'ERR_STORE_CORRUPT' });
});

/** One key that another site has written, and this site has edited. */
async function edited(machineVersion?: number) {
  const site = new TestMachine(await KvMachine.create({ site: 'eu@1' }), machineVersion);
  site.set('key', 'first');
  site.apply({ type: 'epoch', from: 'eu@1', epoch: '2', since: 1, cluster: 'c' });
  site.write([{ key: 'key', content: Buffer.from('second') }], { labels: { ticket: 'T-1' } });
  return site;
}

test.each([16, 17])(
  'a restore under version %i encodes no edited version again',
  async (version) => {
    const site = await edited(version);
    const bytes = bytesOf(site);
    const [push, decode] = [
      vi.spyOn(RowStore.prototype, 'push'),
      vi.spyOn(RowCursor.prototype, 'version'),
    ];
    const copy = await restored(bytes);
    const counts = [push.mock.calls.length, decode.mock.calls.length];
    vi.restoreAllMocks();
    expect(counts).toEqual([0, 0]);
    expect(copy.digest()).toBe(site.machine.digest());
  },
);

test('damage to any byte of the extras is refused, or changes the digest', async () => {
  const site = await edited();
  const bytes = bytesOf(site);
  const [from, end] = [bytes.indexOf('second') + 6, bytes.indexOf('T-1') + 5];
  expect(end - from).toBeGreaterThan(80);
  for (let at = from; at < end; at++) {
    const damaged = Buffer.from(bytes);
    damaged[at] ^= 1;
    const outcome = await restored(damaged).then(
      (machine) => machine.digest(),
      (error) => expect(error.code).toBe('ERR_STORE_CORRUPT'),
    );
    expect(outcome, `byte ${at - from}`).not.toBe(site.machine.digest());
  }
});
