// A folder of LevelStorage becomes one of FileStorage, and is never without an owner: the
// conversion is interrupted at every call of a simulated disk.
import type { LogEntry, Storage } from 'coxswain';
import { FileStorage } from 'coxswain/file';
import { LevelStorage } from 'coxswain/level';
import { type Content, type DiskHook, ManualClock, SimulatedDisk } from 'coxswain/testkit';
import { beforeAll, describe, expect, test } from 'vitest';
import { convertWith } from '../../../src/maintenance/convert.ts';
import { howMany } from '../../support/how-many.ts';
import { stoppedMember, withSnapshot } from '../../support/maintenance/stopped-member.ts';

const FOLDER = '/data';
/**
 * `npm run tool -- search` tries every call. `npm test` tries one in seven, and all of the last
 * ones, which replace the vote file.
 */
const STEP = howMany(7, 1);
const LAST_CALLS = 24;

/** The disk of a member that has stopped. */
let member: ReadonlyMap<string, Content> = new Map();
let stored: unknown;

beforeAll(async () => {
  const disk = diskOf(new Map());
  const storage = await LevelStorage.open(FOLDER, { system: disk.system });
  await copyInto(storage);
  await storage.close();
  member = new Map(disk.paths.map((path) => [path, disk.get(path) ?? new Uint8Array(0)]));
  stored = await contentOf(await LevelStorage.open(FOLDER, { system: diskOf(member).system }));
});

/** With a compacted and truncated log, a snapshot, and a vote that is newer than the log. */
async function copyInto(storage: Storage): Promise<void> {
  const from = await withSnapshot(await stoppedMember({ compactTo: 3 }));
  const { base, hardState, last, meta = new Uint8Array(0) } = await from.log.load();
  const entries = await from.log.read(base.index + 1, last.index + 1, 1e9);
  await storage.log.load();
  await storage.log.write({ reset: base, entries, meta, hardState });
  const wrong: LogEntry = { ...(entries.at(-1) as LogEntry), index: last.index + 1 };
  await storage.log.write({ entries: [wrong] });
  await storage.log.write({ truncateFrom: wrong.index });
  const snapshot = await from.snapshots.latest();
  if (snapshot === undefined) throw new Error('the member has a snapshot');
  const content = from.snapshots.read(snapshot.id);
  await storage.snapshots.save(snapshot, content, new AbortController().signal);
  await storage.log.write({ hardState: { ...hardState, term: hardState.term + 1 } });
}

function diskOf(content: ReadonlyMap<string, Content>, seed = 1, hook?: DiskHook): SimulatedDisk {
  const clock = new ManualClock();
  const disk = new SimulatedDisk({ clock, seed, ...(hook === undefined ? {} : { hook }) });
  // With little room, segments are short.
  disk.freeBytes = 2 * 1024 * 1024;
  for (const [path, each] of content) disk.put(path, each);
  return disk;
}

async function contentOf(storage: Storage): Promise<unknown> {
  const { meta, ...log } = await storage.log.load();
  const entries = await storage.log.read(log.base.index + 1, log.last.index + 1, 1e9);
  const snapshot = await storage.snapshots.latest();
  await storage.close();
  const bytes = (body: Uint8Array | undefined) => Buffer.from(body ?? []).toString('hex');
  const bodies = entries.map((entry) => ({ ...entry, body: bytes(entry.body) }));
  return { ...log, meta: bytes(meta), bodies, snapshot: { ...snapshot, header: [] } };
}

/** Opens the folder with the one storage that accepts it. */
async function openEither(disk: SimulatedDisk): Promise<FileStorage | LevelStorage> {
  const { system } = disk;
  const [one, other] = await Promise.allSettled([
    LevelStorage.open(FOLDER, { system: { ...system, lockFolder: noLock } }),
    FileStorage.open(FOLDER, { system: { ...system, lockFolder: noLock } }),
  ]);
  const refusals = [one, other].flatMap((each) => (each.status === 'rejected' ? each.reason : []));
  expect(refusals).toMatchObject([{ code: 'ERR_STORE_FORMAT' }]);
  if (one.status === 'fulfilled') return one.value;
  if (other.status === 'fulfilled') return other.value;
  throw refusals[0];
}

const noLock = async () => ({ check: async () => undefined, close: async () => undefined });

test('a converted folder has the same log, vote, identity and snapshot', async () => {
  const disk = diskOf(member);
  await convertWith(FOLDER, disk.system);
  const storage = await openEither(disk);
  expect(storage).toBeInstanceOf(FileStorage);
  expect(await contentOf(storage)).toEqual(stored);
  await expect(LevelStorage.open(FOLDER, { system: disk.system })).rejects.toMatchObject({
    code: 'ERR_STORE_FORMAT',
    message: expect.stringContaining('FileStorage wrote'),
  });
});

describe('a conversion that is interrupted at any call of the disk', () => {
  let calls = 0;
  beforeAll(async () => {
    const hook: DiskHook = () => void calls++;
    await convertWith(FOLDER, diskOf(member, 1, hook).system);
  });

  function tried(): readonly number[] {
    const all = Array.from({ length: calls }, (_, at) => at + 1);
    return all.filter((call) => call % STEP === 0 || call > calls - LAST_CALLS);
  }

  /** Runs a conversion up to this call. */
  async function interrupt(
    call: number,
    how: 'cutPower' | 'kill',
    seed = call,
  ): Promise<SimulatedDisk> {
    let left = call;
    let end = () => {};
    const ended = new Promise<void>((resolve) => {
      end = resolve;
    });
    const disk: SimulatedDisk = diskOf(member, seed, () => {
      if (--left !== 0) return undefined;
      disk[how]();
      end();
      return undefined;
    });
    void convertWith(FOLDER, disk.system);
    await ended;
    return disk;
  }

  test('by a power cut leaves all data to one storage, and can be repeated', async () => {
    for (const call of tried()) {
      const disk = await interrupt(call, 'cutPower');
      const storage = await openEither(disk);
      expect(await contentOf(storage), `call ${call}`).toEqual(stored);
      if (storage instanceof FileStorage) continue;
      await convertWith(FOLDER, disk.system);
      disk.cutPower();
      const again = await FileStorage.open(FOLDER, { system: disk.system });
      expect(await contentOf(again), `call ${call}`).toEqual(stored);
    }
  });

  test('by the end of the process loses nothing that is written afterwards', async () => {
    const hardState = { term: 99, votedFor: 'c', commit: 0 };
    // At the end there are changes that a power cut can undo or not.
    const last = Array.from({ length: howMany(40, 400) }, (_, at) => calls - (at % 20));
    const all = [...tried(), ...last];
    for (const [seed, call] of all.entries()) {
      const disk = await interrupt(call, 'kill', seed);
      const storage = await openEither(disk);
      await storage.log.load();
      await storage.log.write({ hardState });
      disk.cutPower();
      const again = await openEither(disk);
      expect((await again.log.load()).hardState, `call ${call}`).toEqual(hardState);
    }
  });

  test('by an error of the disk says so, and leaves all data to one storage', async () => {
    for (const call of tried()) {
      let left = call;
      const disk = diskOf(member, call, () => {
        if (--left === 0) throw Object.assign(new Error('EIO: bad sector'), { code: 'EIO' });
        return undefined;
      });
      const failed = await convertWith(FOLDER, disk.system).then(
        () => undefined,
        (error: Error) => error,
      );
      // A read that fails in this way is reported as damage.
      const cause = /bad sector|EIO|vote file is missing or damaged/;
      if (failed !== undefined) expect(failed.message, `call ${call}`).toMatch(cause);
      disk.kill();
      expect(await contentOf(await openEither(disk)), `call ${call}`).toEqual(stored);
    }
  });
});
