// What a power cut leaves of a write, and what damage does to one that was finished.
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Level } from 'level';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { isUnfinished, readJournal } from '../../../src/level/journal-format.ts';

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'coxswain-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

/** One write for each length, of bytes that differ. */
async function journalOf(...lengths: readonly number[]): Promise<Buffer> {
  const level = new Level<string, Uint8Array>(folder, { valueEncoding: 'view' });
  await level.open();
  for (const [at, length] of lengths.entries()) {
    await level.put(
      `key ${at}`,
      Uint8Array.from({ length }, (_, place) => 1 + (place % 200)),
    );
  }
  const name = readdirSync(folder).find((each) => each.endsWith('.log')) ?? '';
  const bytes = readFileSync(join(folder, name));
  await level.close();
  return bytes;
}

/** By LevelDB's own number of a write, counted from 1. */
const isAfter = (last: number) => (content: Buffer) => {
  return content.length > 12 && content.readUInt32LE(0) > last && content.readUInt32LE(0) < 100;
};

function judge(bytes: Buffer): string {
  const journal = readJournal(bytes);
  const { length } = journal.records;
  if (journal.end === bytes.length) return `${length} sound`;
  const isCut = isUnfinished(bytes, journal, isAfter(length + 1));
  return `${length} sound, then ${isCut ? 'unfinished' : 'damaged'}`;
}

test('every write is read, also where it goes over blocks, or fills one', async () => {
  const bytes = await journalOf(10, 100_000, 0, 32_000, 700, 32_700, 5);
  const { records } = readJournal(bytes);
  expect(records.map((record) => record.readUInt32LE(0))).toEqual([1, 2, 3, 4, 5, 6, 7]);
  expect(judge(bytes)).toBe('7 sound');
});

test('a write that ends anywhere before its end was never finished', async () => {
  const bytes = await journalOf(10, 40_000);
  const { length } = await journalOf(10);
  for (let end = length + 1; end < bytes.length; end += 97) {
    expect(judge(bytes.subarray(0, end)), `${end}`).toBe('1 sound, then unfinished');
  }
});

test('a write of which some sectors were not stored was never finished', async () => {
  const bytes = await journalOf(10, 40_000);
  const old = [
    Buffer.alloc(512),
    Buffer.alloc(512, 255),
    Buffer.from('an old text. '.repeat(40)),
    // An old journal has sound records, but none of a later write.
    bytes,
  ];
  for (const content of old) {
    for (let sector = 512; sector < bytes.length; sector += 512) {
      const torn = Buffer.from(bytes);
      content.copy(torn, sector, 0, 512);
      expect(judge(torn), `sector ${sector / 512}`).toBe('1 sound, then unfinished');
      const lost = Buffer.from(bytes);
      for (let at = sector; at < lost.length; at += 512) content.copy(lost, at, 0, 512);
      expect(judge(lost), `from sector ${sector / 512}`).toBe('1 sound, then unfinished');
    }
  }
});

test('the last write is damaged when any byte of it is another', async () => {
  const bytes = await journalOf(10, 900);
  const { length } = await journalOf(10);
  const seen = new Map<string, number>();
  for (let at = length; at < bytes.length; at++) {
    for (const bit of [1, 16, 128]) {
      const flipped = Buffer.from(bytes);
      flipped[at] = (flipped[at] ?? 0) ^ bit;
      const said = judge(flipped);
      seen.set(said, (seen.get(said) ?? 0) + 1);
    }
  }
  expect([...seen.keys()]).toEqual(['1 sound, then damaged']);
});

test('a write is damaged when a later one is sound, whatever has become of it', async () => {
  const bytes = await journalOf(10, 900, 50, 900);
  const { length } = await journalOf(10);
  for (let at = length; at < length + 900; at += 7) {
    for (const count of [1, 4, 30]) {
      const changed = Buffer.from(bytes).fill(0, at, Math.min(at + count, length + 900));
      if (changed.equals(bytes)) continue;
      expect(judge(changed), `${count} at ${at}`).toBe('1 sound, then damaged');
    }
  }
});
