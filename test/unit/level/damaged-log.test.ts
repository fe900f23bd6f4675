// A log that was damaged is refused, whatever it was that happened to it, and however often it is
// opened. One whose process ended at a bad moment is not.
import type { LogStore, LogWrite } from 'coxswain';
import { LevelStorage, type Pair } from 'coxswain/level';
import { ManualClock, SimulatedDisk } from 'coxswain/testkit';
import { describe, expect, test } from 'vitest';

const LOG = '/data/log';
const VOTE = '/data/vote';

function entry(index: number, term = 1) {
  const body = Uint8Array.of(index, 7);
  return { index, term, timeMs: index, kind: 'command', body } as const;
}

const writes: readonly LogWrite[] = [
  { meta: Uint8Array.of(1), hardState: { term: 1, votedFor: undefined, commit: 0 } },
  { entries: [entry(1), entry(2)] },
  { hardState: { term: 2, votedFor: 'b', commit: 2 }, entries: [entry(3, 2)] },
  { meta: Uint8Array.of(2), truncateFrom: 3, entries: [entry(3, 2), entry(4, 2)] },
  { entries: [entry(5, 2)], compactTo: 1 },
];

async function open(disk: SimulatedDisk): Promise<LogStore> {
  return (await LevelStorage.open('/data', { system: disk.system })).log;
}

/** A closed store, and what it was after each of its writes. */
async function store(): Promise<{ disk: SimulatedDisk; before: SimulatedDisk[] }> {
  const disk = new SimulatedDisk({ clock: new ManualClock() });
  const before: SimulatedDisk[] = [];
  const log = await open(disk);
  await log.load();
  for (const write of writes) {
    await log.write(write);
    before.push(copyOf(disk));
  }
  await log.close();
  return { disk, before };
}

function copyOf(disk: SimulatedDisk): SimulatedDisk {
  const copy = new SimulatedDisk({ clock: new ManualClock() });
  for (const path of disk.paths) copy.put(path, disk.get(path));
  return copy;
}

function pairsOf(disk: SimulatedDisk): readonly Pair[] {
  return disk.get(LOG) as readonly Pair[];
}

/** Refused as damaged each time, with what an operator can do. */
async function expectRefused(disk: SimulatedDisk, message: RegExp): Promise<void> {
  for (let time = 0; time < 4; time++) {
    const log = await open(disk);
    const loading = expect(log.load(), `time ${time}`).rejects;
    await loading.toMatchObject({
      code: 'ERR_STORE_CORRUPT',
      message: expect.stringMatching(message),
    });
    await expect(log.write({})).rejects.toMatchObject({ code: 'ERR_STORE_CORRUPT' });
    await log.close();
  }
}

describe('a log that was closed', () => {
  test('is refused if any one of its pairs is missing', async () => {
    const { disk } = await store();
    const pairs = pairsOf(disk);
    expect(pairs.length).toBeGreaterThan(3);
    for (const missing of pairs) {
      const copy = copyOf(disk);
      const rest = pairs.filter((pair) => pair !== missing);
      copy.put(LOG, rest);
      await expectRefused(copy, /missing|were durable.*Keep this data directory/);
    }
  });

  test('is refused if any one bit is flipped', async () => {
    const { disk } = await store();
    const pairs = pairsOf(disk);
    for (const damaged of pairs) {
      for (let at = 0; at < damaged[1].length; at += 3) {
        const value = Uint8Array.from(damaged[1], (byte, place) =>
          place === at ? byte ^ 4 : byte,
        );
        const copy = copyOf(disk);
        copy.put(
          LOG,
          pairs.map((pair) => (pair === damaged ? [pair[0], value] : pair)),
        );
        await expect((await open(copy)).load()).rejects.toMatchObject({
          code: 'ERR_STORE_CORRUPT',
        });
      }
    }
  });

  test('is refused if a block is from another log, or an old one', async () => {
    const { disk } = await store();
    const pairs = pairsOf(disk);
    for (const [at, [key]] of pairs.entries()) {
      const copy = copyOf(disk);
      const other = pairs[(at + 1) % pairs.length]?.[1] ?? key;
      copy.put(
        LOG,
        pairs.map((pair, place) => (place === at ? [key, other] : pair)),
      );
      await expectRefused(copy, /damaged|missing|older/);
    }
  });

  test('is refused if its end or all of it is missing', async () => {
    const { before, disk } = await store();
    for (const older of before) {
      const copy = copyOf(disk);
      copy.put(LOG, pairsOf(older));
      if (older === before.at(-1)) await (await open(copy)).load();
      else await expectRefused(copy, /were durable|older/);
    }
    disk.put(LOG, undefined);
    await expectRefused(disk, /the log is gone/);
  });

  test('is refused with an old identity record', async () => {
    const { disk } = await store();
    const old = Uint8Array.of(1);
    const pairs = pairsOf(disk).map(([key, value]) => [key, value.length === 1 ? old : value]);
    disk.put(LOG, pairs as unknown as readonly Pair[]);
    await expectRefused(disk, /identity record/);
  });

  test('is refused forever once LevelDB has dropped a part of it', async () => {
    const { disk } = await store();
    disk.put(LOG, pairsOf(disk), 'dropping 100 bytes; Corruption: checksum mismatch');
    await expectRefused(disk, /dropping 100 bytes/);
  });
});

describe('a vote file', () => {
  test.each([
    ['missing', undefined],
    ['emptied', new Uint8Array(0)],
    ['zeroed', new Uint8Array(8192)],
  ])('that is %s beside a log is not taken for a new one', async (_, content) => {
    const { disk } = await store();
    disk.put(VOTE, content);
    await expectRefused(disk, /vote file is missing or damaged/);
  });

  test('that is older than the log is refused', async () => {
    const { before, disk } = await store();
    disk.put(VOTE, before[1]?.get(VOTE));
    await expectRefused(disk, /vote file says term 1.*the log 2 and b/);
  });

  test('may be ahead of the log, if the process ended between the two writes', async () => {
    const { before, disk } = await store();
    const cut = before[1] as SimulatedDisk;
    cut.put(VOTE, before[2]?.get(VOTE));
    const { hardState, last } = await (await open(cut)).load();
    expect(hardState).toEqual({ term: 2, votedFor: 'b', commit: 0 });
    expect(last).toEqual({ index: 2, term: 1 });
    expect(disk.paths).toContain(VOTE);
  });
});

describe('a write', () => {
  test('that failed stops the log, and keeps what was confirmed', async () => {
    let isFull = false;
    const hook = ({ name }: { name: string }) => {
      if (isFull && name === 'put') throw Object.assign(new Error('EIO'), { code: 'EIO' });
      return undefined;
    };
    const disk = new SimulatedDisk({ clock: new ManualClock(), hook });
    const log = await open(disk);
    await log.load();
    await log.write({ entries: [entry(1)] });
    isFull = true;
    await expect(log.write({ entries: [entry(2)] })).rejects.toMatchObject({
      code: 'ERR_STORE_FAILED',
    });
    isFull = false;
    for (const call of [log.write({ entries: [entry(2)] }), log.read(1, 2, 1)]) {
      await expect(call).rejects.toMatchObject({ code: 'ERR_STORE_FAILED' });
    }
    await log.close();
    expect((await (await open(disk)).load()).last).toEqual({ index: 1, term: 1 });
  });

  test('is not confirmed before it is durable', async () => {
    let release = () => {};
    const hook = ({ name }: { name: string }, when: 'begin' | 'end') => {
      if (name !== 'put' || when === 'begin') return undefined;
      return new Promise<void>((resolve) => {
        release = resolve;
      });
    };
    const disk = new SimulatedDisk({ clock: new ManualClock(), hook });
    const log = await open(disk);
    await log.load();
    let isConfirmed = false;
    const writing = log.write({ entries: [entry(1)] }).then(() => {
      isConfirmed = true;
    });
    await new Promise((resolve) => void setImmediate(resolve));
    expect(isConfirmed).toBe(false);
    release();
    await writing;
  });

  test('is not confirmed after a failed removal, because LevelDB may lose it', async () => {
    const calls: string[] = [];
    const hook = ({ name }: { name: string }, when: 'begin' | 'end') => {
      if (name === 'clear' || name === 'put') calls.push(`${name} ${when}s`);
      if (name !== 'clear') return undefined;
      throw Object.assign(new Error('no space left'), { code: 'ENOSPC' });
    };
    const disk = new SimulatedDisk({ clock: new ManualClock(), hook });
    const log = await open(disk);
    await log.load();
    await log.write({ entries: [entry(1)] });
    const writing = log.write({ entries: [entry(2)], compactTo: 1 });
    const next = expect(log.write({ entries: [entry(3)] })).rejects;
    await writing;
    await next.toMatchObject({ code: 'ERR_DISK_FULL' });
    // Nothing was written beside it, or behind it.
    expect(calls).toEqual(['put begins', 'put ends', 'put begins', 'put ends', 'clear begins']);
  });
});
