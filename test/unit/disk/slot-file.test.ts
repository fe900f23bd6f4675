import { expect, test } from 'vitest';
import { SlotFile, type SlotFormat } from '../../../src/disk/slot-file.ts';
import { loadChecksum } from '../../../src/lib/checksum.ts';
import { FragileFiles } from '../../support/disk/fragile-files.ts';

function format(version: number): SlotFormat<{ readonly byte: number }> {
  return {
    version,
    initial: { byte: 0 },
    encode: ({ byte }) => Uint8Array.of(byte),
    decode: (reader) => ({ byte: reader.u8() }),
    advice: (found) => `it has format ${found}`,
  };
}

test('a file in another format is refused, and does not stay open', async () => {
  const files = new FragileFiles();
  const place = { folder: '/data', name: 'vote', files, checksum: await loadChecksum() };
  const written = await SlotFile.open(place, format(1));
  await written.write({ byte: 7 });
  await written.close();
  await expect(SlotFile.open(place, format(2))).rejects.toMatchObject({
    code: 'ERR_STORE_FORMAT',
    message: expect.stringContaining('it has format 1'),
  });
  expect(files.openFiles).toBe(0);
  expect((await SlotFile.open(place, format(1))).record).toEqual({ byte: 7 });
});

test.each(['open', 'rename', 'syncFolder'])(
  'a write is durable after a repair had no room for its %s',
  async (call) => {
    const files = new FragileFiles();
    const place = { folder: '/data', name: 'vote', files, checksum: await loadChecksum() };
    const file = await SlotFile.open(place, format(1));
    await file.write({ byte: 1 });
    await files.remove('/data/vote');
    const working = files[call].bind(files);
    files[call] = async (path, how) => {
      if (how === 'read') return working(path, how);
      throw Object.assign(new Error('no space'), { code: 'ENOSPC' });
    };
    await expect(file.repair()).rejects.toMatchObject({ code: 'ERR_DISK_FULL' });
    files[call] = working;
    await file.write({ byte: 2 });
    expect((await SlotFile.open(place, format(1))).record).toEqual({ byte: 2 });
    expect(await file.repair()).toBe(false);
  },
);
