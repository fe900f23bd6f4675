// What a process wrote last is read by the next one, and may still be lost when the power goes.
import { LevelStorage } from 'coxswain/level';
import { type DiskCall, ManualClock, SimulatedDisk } from 'coxswain/testkit';
import { expect, test } from 'vitest';

const SEEDS = 20;
const SIGNAL = new AbortController().signal;

const voteOf = (term: number) => ({ hardState: { term, votedFor: 'a', commit: 0 } });

interface Mishap {
  readonly call: DiskCall['name'];
  readonly path: string;
  /** What the process does that is killed before it makes that call. Default: it opens. */
  readonly before?: (storage: LevelStorage) => Promise<unknown>;
  /** What the next one does before the power goes. */
  readonly after: (storage: LevelStorage) => Promise<unknown>;
}

/** What a third process finds there, on disks of many seeds. */
async function findAfter({ after, before, call, path }: Mishap): Promise<Set<string>> {
  const found = new Set<string>();
  for (let seed = 1; seed <= SEEDS; seed++) {
    let isArmed = before === undefined;
    let killed = () => {};
    const end = new Promise<void>((resolve) => {
      killed = resolve;
    });
    const hook = (made: DiskCall) => {
      if (!isArmed || made.name !== call || made.path !== path) return undefined;
      isArmed = false;
      disk.kill();
      killed();
      return undefined;
    };
    const disk = new SimulatedDisk({ clock: new ManualClock(), seed, hook });
    const open = () => LevelStorage.open('/data', { system: disk.system });
    const live = async () => {
      const storage = await open();
      await storage.log.load();
      await storage.log.write(voteOf(1));
      isArmed = true;
      await before?.(storage);
    };
    void live();
    await end;
    const next = await open();
    await next.log.load();
    await after(next);
    disk.cutPower();
    const last = await open();
    const { hardState } = await last.log.load();
    found.add(`term ${hardState.term}, snapshot ${(await last.snapshots.latest())?.index}`);
  }
  return found;
}

test('a vote that was read is made durable before it counts', async () => {
  const found = await findAfter({
    call: 'sync',
    path: '/data/vote',
    before: (storage) => storage.log.write(voteOf(2)),
    after: (storage) => storage.log.write(voteOf(2)),
  });
  expect([...found]).toEqual(['term 2, snapshot undefined']);
});

test('a process that ends before it has stored its vote leaves no log that is ahead', async () => {
  const found = await findAfter({
    call: 'write',
    path: '/data/vote',
    before: (storage) => storage.log.write(voteOf(2)),
    after: async () => {},
  });
  expect([...found]).toEqual(['term 1, snapshot undefined']);
});

test('a vote file whose creation was interrupted survives a power cut', async () => {
  const found = await findAfter({
    call: 'write',
    path: '/data/vote',
    after: (storage) => storage.log.write(voteOf(2)),
  });
  expect([...found]).toEqual(['term 2, snapshot undefined']);
});

test('a snapshot that was found at the start survives a power cut', async () => {
  const info = { id: 'one', index: 7, term: 1, header: Uint8Array.of(1) };
  const found = await findAfter({
    call: 'syncFolder',
    path: '/data/snapshots',
    before: (storage) => storage.snapshots.save(info, inOne(), SIGNAL),
    after: async (storage) => {
      expect((await storage.snapshots.latest())?.index).toBe(7);
    },
  });
  expect([...found]).toEqual(['term 1, snapshot 7']);
});

async function* inOne(): AsyncGenerator<Uint8Array> {
  yield Uint8Array.of(1, 2, 3);
}
