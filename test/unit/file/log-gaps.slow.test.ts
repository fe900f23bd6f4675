// What a log with a damaged record still knows, and what a salvage makes of several such logs.
import { expect, test } from 'vitest';
import { diskSystem } from '../../../src/disk/index.ts';
import { FileStorage } from '../../../src/file/index.ts';
import { salvageLog } from '../../../src/file/internal.ts';
import { planSalvage } from '../../../src/maintenance/salvage-plan.ts';
import { flipText } from '../../support/disk/flip.ts';
import { tempFolder } from '../../support/open-cluster/members.ts';

const system = { clock: diskSystem.clock, files: diskSystem.files };
const entry = (index, term) => {
  return { index, term, timeMs: 0, kind: 'command', body: Buffer.from(`<${index}@${term}>`) };
};
/** A write of entries from `from` on, with these terms. */
const write = (from, ...terms) => {
  return { truncateFrom: from, entries: terms.map((term, at) => entry(from + at, term)) };
};
const meta = (text) => ({ meta: Buffer.from(text) });

async function written(writes, damaged) {
  const folder = tempFolder();
  const storage = await FileStorage.open(folder, { system });
  await storage.log.load();
  await storage.log.write({ ...meta('first'), hardState: { term: 9, commit: 0 } });
  for (const each of writes) await storage.log.write(each);
  await storage.close();
  if (damaged !== undefined) flipText(folder, damaged);
  return folder;
}

async function loaded(folder) {
  const storage = await FileStorage.open(folder, { system });
  try {
    const { base, damage, last } = await storage.log.load();
    const entries = await storage.log.read(base.index + 1, last.index + 1, 1000);
    return { damage, text: entries.map(({ body }) => Buffer.from(body)).join('') };
  } finally {
    await storage.close();
  }
}

async function remains(writes, damaged, commit = 0) {
  const log = await salvageLog(await written(writes, damaged), diskSystem.files);
  return { ...log, commit, snapshot: undefined, isDiverged: false };
}

async function textOf({ plan }) {
  const read = plan.steps.map(({ from, piece, until }) => piece.read(from, until, 1000));
  return (await Promise.all(read))
    .flat()
    .map(({ body }) => Buffer.from(body))
    .join('');
}

const replaced = [write(1, 1, 1, 1), write(2, 2, 2), write(4, 2), meta('last')];

test('entries that a lost record has replaced do not come back', async () => {
  await expect(loaded(await written(replaced, '<2@2>'))).rejects.toThrow('is damaged');
});

test('a lost record without entries costs nothing, unless it may have the last meta', async () => {
  const writes = [write(1, 1), meta('lost'), { hardState: { term: 9, commit: 1 } }, write(2, 1)];
  await expect(loaded(await written(writes, 'lost'))).rejects.toThrow('is damaged');
  const found = await loaded(await written([...writes, meta('last')], 'lost'));
  expect(found).toEqual({ text: '<1@1><2@1>', damage: expect.stringContaining('is damaged') });
});

test('a salvage takes no entries from a log that has another term there', async () => {
  const damaged = await remains(replaced, '<2@2>');
  const deposed = await remains([write(1, 1, 1, 1, 1)]);
  expect(planSalvage([damaged, deposed]).missing).toBe(3);
  const behind = await remains([write(1, 1, 2, 2)]);
  const choice = planSalvage([damaged, deposed, behind]);
  expect([choice.missing, await textOf(choice)]).toEqual([undefined, '<1@1><2@2><3@2><4@2>']);
});

test('a salvage notices that the newest entry was in the damaged last record', async () => {
  const damaged = await remains([write(1, 1), write(2, 1)], '<2@1>');
  expect(planSalvage([damaged])).toMatchObject({ missing: 2, plan: { last: { index: 1 } } });
});

test('a salvage prefers a committed entry to a higher term', async () => {
  const sources = [await remains([write(1, 1, 3)]), await remains([write(1, 1, 2)], undefined, 2)];
  expect(await textOf(planSalvage(sources))).toBe('<1@1><2@2>');
});

test('a shortened salvage keeps no entry that a lost record may have replaced', async () => {
  const committed = { hardState: { term: 9, commit: 1 } };
  const damaged = await remains([replaced[0], committed, ...replaced.slice(1)], '<2@2>');
  expect(await textOf(planSalvage([damaged]))).toBe('<1@1>');
  const behind = await remains([write(1, 1, 1)]);
  expect(await textOf(planSalvage([damaged, behind]))).toBe('<1@1>');
});

test('a shortened salvage keeps the entries before a committed one of their term', async () => {
  const committed = { hardState: { term: 9, commit: 4 } };
  const writes = [write(1, 1, 1), write(3, 1), write(4, 1), committed, write(5, 2), write(6, 2)];
  const folder = await written(writes, '<3@1>');
  flipText(folder, '<5@2>');
  const log = await salvageLog(folder, diskSystem.files);
  const source = { ...log, commit: 4, snapshot: undefined, isDiverged: false };
  expect(await textOf(planSalvage([source]))).toBe('<1@1><2@1>');
});
