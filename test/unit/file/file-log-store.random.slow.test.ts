// The log in segments, on simulated disks with little room, so that segments are short.
import type { LogWrite } from 'coxswain';
import { FileStorage } from 'coxswain/file';
import { type DiskHook, ManualClock, SimulatedDisk } from 'coxswain/testkit';
import { describe, expect, test } from 'vitest';
import { createPrng, nextInteger } from '../../../src/lib/prng.ts';
import { systemError } from '../../../src/testkit/disk/index.ts';
import { compareWithMemory, Writes } from '../../support/disk/random-writes.ts';
import { howMany } from '../../support/how-many.ts';

const FREE_BYTES = 2 * 1024 * 1024;

function diskOf(seed: number, hook?: DiskHook): SimulatedDisk {
  const clock = new ManualClock();
  const disk = new SimulatedDisk({ clock, seed, ...(hook === undefined ? {} : { hook }) });
  disk.freeBytes = FREE_BYTES;
  return disk;
}

function open(disk: SimulatedDisk): Promise<FileStorage> {
  return FileStorage.open('/data', { system: disk.system });
}

function entry(index: number, bytes = 2, term = 1) {
  const body = new Uint8Array(bytes).fill(index);
  return { index, term, timeMs: index, kind: 'command', body } as const;
}

function segmentsOf(disk: SimulatedDisk): readonly string[] {
  return disk.paths.filter((path) => path.endsWith('.seg')).map((path) => path.slice(-14));
}

test('FileStorage and MemoryStorage hold the same log after random writes', async () => {
  for (let seed = 1; seed <= howMany(20, 250); seed++) {
    const disk = diskOf(seed);
    await compareWithMemory(seed, 60, () => open(disk));
  }
});

describe('segments', () => {
  test('follow each other, and go when a snapshot has replaced them', async () => {
    const disk = diskOf(1);
    const { log } = await open(disk);
    await log.load();
    for (let index = 1; index <= 40; index++) await log.write({ entries: [entry(index, 10_000)] });
    const before = segmentsOf(disk).length;
    expect(before).toBeGreaterThan(4);
    expect((await log.read(1, 41, 1e9)).map(({ index }) => index)).toHaveLength(40);
    await log.write({ compactTo: 30 });
    await log.close();
    expect(segmentsOf(disk).length).toBeLessThan(before / 2);
    const again = await open(disk);
    expect((await again.log.load()).base.index).toBe(30);
    expect((await again.log.read(31, 41, 1e9)).map(({ body }) => body[0])).toEqual(
      Array.from({ length: 10 }, (_, at) => at + 31),
    );
  });

  test('grow while records are long, and get their zeros again for short ones', async () => {
    const disk = diskOf(1);
    disk.freeBytes = 1e9;
    const { log } = await open(disk);
    await log.load();
    for (let index = 1; index <= 100; index++) await log.write({ entries: [entry(index, 80_000)] });
    expect(segmentsOf(disk).length).toBeLessThanOrEqual(2);
    expect(1e9 - disk.freeBytes).toBeLessThan(11e6);
    const before = segmentsOf(disk).length;
    for (let index = 101; index <= 200; index++) await log.write({ entries: [entry(index)] });
    expect(segmentsOf(disk)).toHaveLength(before + 1);
    await log.close();
    const again = await open(disk);
    await again.log.load();
    expect((await again.log.read(1, 201, 1e9)).map(({ body }) => body[0])).toEqual(
      Array.from({ length: 200 }, (_, at) => at + 1),
    );
  });

  test('keep the identity of the member when the first one has gone', async () => {
    const disk = diskOf(1);
    const { log } = await open(disk);
    await log.load();
    await log.write({ meta: Uint8Array.of(7) });
    const [first] = segmentsOf(disk);
    for (let index = 1; index <= 40; index++) await log.write({ entries: [entry(index, 10_000)] });
    await log.write({ compactTo: 30 });
    await log.close();
    expect(segmentsOf(disk)).not.toContain(first);
    expect((await (await open(disk)).log.load()).meta).toEqual(Uint8Array.of(7));
  });

  test('are freed by the write that compacts all entries, without a later one', async () => {
    const disk = diskOf(1);
    disk.freeBytes = 1e9;
    const { log } = await open(disk);
    await log.load();
    for (let index = 1; index <= 6; index++)
      await log.write({ entries: [entry(index, 1_200_000)] });
    const before = segmentsOf(disk);
    await log.write({ compactTo: 6 });
    await log.close();
    expect(segmentsOf(disk).filter((name) => before.includes(name))).toEqual([]);
    expect((await (await open(disk)).log.load()).base.index).toBe(6);
  });

  test('that could not be removed are removed before later ones', async () => {
    let failures = 1;
    const disk = diskOf(1, ({ name, path }) => {
      if (name !== 'remove' || !path.endsWith('.seg') || failures-- <= 0) return undefined;
      throw systemError('EIO', 'i/o error', path);
    });
    const { log } = await open(disk);
    await log.load();
    for (let index = 1; index <= 40; index++) {
      const compactTo = index % 20 === 0 ? index - 5 : 0;
      await log.write({ entries: [entry(index, 10_000)], compactTo });
    }
    await log.close();
    expect(failures).toBeLessThan(0);
    expect((await (await open(disk)).log.load()).base.index).toBe(35);
    expect(segmentsOf(disk).length).toBeLessThan(4);
  });

  /** One process: it writes one entry, and closes the log. */
  async function append(disk: SimulatedDisk, index: number): Promise<void> {
    const { log } = await open(disk);
    expect((await log.load()).last.index).toBe(index - 1);
    await log.write({ entries: [entry(index)] });
    expect(await log.read(1, index + 1, 1e9)).toHaveLength(index);
    await log.close();
  }

  test('are continued by the next start, so that starts leave no files behind', async () => {
    const disk = diskOf(1);
    for (let index = 1; index <= 30; index++) await append(disk, index);
    expect(segmentsOf(disk)).toEqual(['0000000001.seg']);
  });

  test('are not continued if an unfinished write has left bytes in them', async () => {
    const disk = diskOf(1);
    await append(disk, 1);
    const file = await disk.system.files.open('/data/segments/0000000001.seg', 'write');
    await file.write(40_000, Uint8Array.of(1));
    await file.close();
    for (const index of [2, 3]) await append(disk, index);
    expect(segmentsOf(disk)).toEqual(['0000000001.seg', '0000000002.seg']);
  });

  test('are continued only after a record whose sync has failed was made durable', async () => {
    let isFailing = false;
    const disk = diskOf(1, ({ name, path }, when) => {
      if (!isFailing || name !== 'sync' || when !== 'begin' || !path.endsWith('.seg')) return;
      throw systemError('EIO', 'i/o error', path);
    });
    const { log } = await open(disk);
    await log.load();
    await log.write({ entries: [entry(1)] });
    isFailing = true;
    await expect(log.write({ entries: [entry(2, 5000)] })).rejects.toThrow('EIO');
    isFailing = false;
    disk.kill();
    await append(disk, 3);
    disk.cutPower();
    await append(disk, 4);
    expect(segmentsOf(disk)).toHaveLength(1);
  });

  test('of many restarts take little room', async () => {
    const disk = diskOf(1);
    for (let start = 0; start < 20; start++) {
      const { log } = await open(disk);
      await log.load();
      await log.write({ hardState: { term: start + 1, votedFor: 'a', commit: 0 } });
      await log.close();
    }
    expect(FREE_BYTES - disk.freeBytes).toBeLessThan(20 * 5000 + 3 * 65_536);
  });

  test('are begun on a full disk with the spare file, and compacted there', async () => {
    const disk = diskOf(1);
    const first = await open(disk);
    await first.log.load();
    for (let index = 1; index <= 40; index++) {
      await first.log.write({ entries: [entry(index, 10_000)] });
    }
    await first.close();
    disk.freeBytes = 0;
    const { log } = await open(disk);
    await log.load();
    await log.write({ hardState: { term: 2, votedFor: 'a', commit: 0 } });
    await log.write({ compactTo: 40 });
    await log.close();
    expect(disk.freeBytes).toBeGreaterThan(300_000);
  });
});

/** What a log holds, as far as users can tell. */
async function contentOf(storage: FileStorage): Promise<string> {
  const { base, hardState, last, meta, runs } = await storage.log.load();
  const entries =
    last.index > base.index ? await storage.log.read(base.index + 1, last.index + 1, 1e9) : [];
  const bodies = entries.map(({ body, index }) => `${index}:${[...body]}`);
  return JSON.stringify([base, hardState, last, [...(meta ?? [])], runs, bodies]);
}

describe('a power cut', () => {
  test('at any call of the disk loses nothing that was confirmed', async () => {
    const runs = howMany(60, 500);
    for (let seed = 1; seed <= runs; seed++) await cutOnce(seed);
  });
});

/** Writes until the power is cut at a random call, opens the log again, and writes on. */
async function cutOnce(seed: number): Promise<void> {
  const prng = createPrng(seed);
  const writes = new Writes(prng);
  let calls = nextInteger(prng, 1, 250);
  let cut = () => {};
  const end = new Promise<void>((resolve) => {
    cut = resolve;
  });
  const disk: SimulatedDisk = diskOf(seed, () => {
    if (--calls !== 0) return undefined;
    disk.cutPower();
    cut();
    return undefined;
  });
  const mirror = diskOf(seed);
  const model = await open(mirror);
  await model.log.load();
  const allowed: string[] = [];
  const live = async () => {
    const storage = await open(disk);
    await storage.log.load();
    for (;;) {
      const write = writes.next();
      const before = await contentOf(await copied(mirror));
      await model.log.write(write);
      allowed.splice(0, 2, before, await contentOf(await copied(mirror)));
      await storage.log.write(write);
      allowed.shift();
    }
  };
  void live();
  await end;
  const again = await open(disk);
  const found = await contentOf(again);
  const fresh = JSON.stringify(JSON.parse(found));
  if (allowed.length > 0) expect(withoutVote(allowed), `seed ${seed}`).toContain(voteless(fresh));
  const next: LogWrite = { hardState: { term: 1e6, votedFor: 'b', commit: 0 } };
  await again.log.write(next);
  await again.close();
  expect((await (await open(disk)).log.load()).hardState.term, `seed ${seed}`).toBe(1e6);
}

/** A new term and vote may be there without the rest of their write. */
function voteless(content: string): string {
  const parts = JSON.parse(content) as unknown[];
  parts.splice(1, 1);
  return JSON.stringify(parts);
}

function withoutVote(contents: readonly string[]): readonly string[] {
  return contents.map(voteless);
}

async function copied(disk: SimulatedDisk): Promise<FileStorage> {
  const copy = diskOf(1);
  for (const path of disk.paths) copy.put(path, disk.get(path));
  return open(copy);
}
