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
