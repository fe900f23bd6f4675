// Scrubbing finds damage in every record that the next start would read.
import { expect, onTestFinished, test } from 'vitest';
import { diskSystem } from '../../../src/disk/index.ts';
import { FileStorage } from '../../../src/file/index.ts';
import { silentLogger } from '../../../src/host/index.ts';
import { Scrubber } from '../../../src/node/log/scrubber.ts';
import { flipText } from '../../support/disk/flip.ts';
import { tempFolder } from '../../support/open-cluster/members.ts';

const system = { clock: diskSystem.clock, files: diskSystem.files };
const meta = (text) => ({ meta: Buffer.from(text) });
const write = (index, text = 'sound') => {
  return { entries: [{ index, term: 1, timeMs: 0, kind: 'command', body: Buffer.from(text) }] };
};

async function opened(folder, writes = []) {
  const storage = await FileStorage.open(folder, { system });
  onTestFinished(() => storage.close());
  const { damage } = await storage.log.load();
  for (const each of writes) await storage.log.write(each);
  return { damage, storage };
}

/** Scrubs a log that ends with entry 2 once. `meanwhile` runs during each pause. */
function problemsIn(storage, base, meanwhile = async () => undefined) {
  return new Promise((resolve, reject) => {
    const problems = [];
    const after = (_, callback) => {
      meanwhile().then(callback, reject);
      return () => undefined;
    };
    const counting = {
      set scrubs(_) {
        resolve(problems);
      },
    };
    new Scrubber({
      state: { applied: 2, log: { base: { index: base }, durable: 2 }, snapshots: {} },
      options: { storage, scrubEveryMs: 1 },
      clock: { now: () => 0, after },
      meter: { counting },
      logger: { ...silentLogger, warn: ({ err }) => reject(err) },
      repair: { logIsDamaged: (problem) => problems.push(problem) },
    }).expire(1);
  });
}

test.each([
  ['before the first entry', [meta('victim'), write(1), write(2)], 0],
  ['after the last entry', [write(1, 'long'.repeat(200_000)), write(2), meta('victim')], 0],
  ['that compacts the whole log', [write(1), write(2), { ...meta('victim'), compactTo: 2 }], 2],
  ['with a compacted entry', [write(1, 'victim'), write(2), { compactTo: 2 }], 2],
])('scrubbing finds damage in a record %s', async (_, writes, base) => {
  for (const restarts of [false, true]) {
    const folder = tempFolder();
    let { storage } = await opened(folder, [{ hardState: { term: 1, commit: 0 } }, ...writes]);
    if (restarts) ({ storage } = await storage.close().then(() => opened(folder)));
    expect(await problemsIn(storage, base)).toEqual([]);
    flipText(folder, 'victim');
    expect(await problemsIn(storage, base)).toEqual([expect.stringContaining('is damaged')]);
    if (base < 2) await storage.log.write({ compactTo: 2 });
    await storage.close();
    expect((await opened(folder)).damage).toBeUndefined();
  }
});

test('scrubbing does not take a segment that is removed meanwhile for damage', async () => {
  const writes = [write(1), write(2, 'long'.repeat(200_000)), { compactTo: 1 }];
  const { storage } = await opened(tempFolder(), writes);
  await storage.log.seal();
  const remove = async () => {
    await storage.log.write({ compactTo: 2 });
    await expect.poll(await storage.log.seal(), { timeout: 30_000 }).toBe(true);
  };
  expect(await problemsIn(storage, 2, remove)).toEqual([]);
});

test('a damaged record fails only the reads that need one of its entries', async () => {
  const folder = tempFolder();
  const { storage } = await opened(folder, [write(1), write(2, 'victim'), write(3), write(4)]);
  const read = async (from, until) =>
    (await storage.log.read(from, until, Infinity)).map(({ index }) => index);
  flipText(folder, 'victim');
  expect(await read(1, 2)).toEqual([1]);
  expect(await read(3, 5)).toEqual([3, 4]);
  await expect(read(2, 5)).rejects.toMatchObject({ code: 'ERR_STORE_CORRUPT' });
  await expect(read(1, 5)).rejects.toMatchObject({ code: 'ERR_STORE_CORRUPT' });
});

test('a read never returns an entry that a damaged record had replaced', async () => {
  const folder = tempFolder();
  const writes = [
    write(1),
    write(2, 'replaced'),
    { truncateFrom: 2, ...write(2, 'victim') },
    write(3),
  ];
  const { storage } = await opened(folder, writes);
  flipText(folder, 'victim');
  await expect(storage.log.read(2, 4, Infinity)).rejects.toMatchObject({
    code: 'ERR_STORE_CORRUPT',
  });
});
