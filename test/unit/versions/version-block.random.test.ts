import { isDeepStrictEqual } from 'node:util';
import { decodeVersions, encodeVersions, type Version } from 'coxswain/versions';
import * as fc from 'fast-check';
import { beforeAll, describe, expect, test } from 'vitest';
import { type Checksum, loadChecksum } from '../../../src/lib/checksum.ts';
import { VersionEncoder } from '../../../src/versions/internal.ts';
import { anyVersion } from '../../support/versions/any-version.ts';
import { stampOf, versionOf } from '../../support/versions/records.ts';
import { check } from '../../support/versions/runs.ts';

let checksum: Checksum;
beforeAll(async () => {
  checksum = await loadChecksum();
});

/** What a store of users writes: keys that ascend, one writer, one site. */
const USERS = Array.from({ length: 1000 }, (_, at) =>
  versionOf({
    key: `user:${String(at).padStart(8, '0')}`,
    revision: at + 1,
    content: new Uint8Array(100).fill(at),
    contentType: 'application/json',
    createdAt: 1_700_000_000_000 + at,
    stamp: stampOf('eu@1', at + 1),
  }),
);

/** With the checksum that goes with the rows, so that only the rows are wrong. */
function forge(block: Uint8Array): Uint8Array {
  const forged = Uint8Array.from(block);
  new DataView(forged.buffer).setBigUint64(6, checksum(forged.subarray(14), 0n));
  return forged;
}

describe('a block of versions', () => {
  test('gives back every version that a site may send', async () => {
    const holds = (versions: readonly Version[]) => {
      const again = decodeVersions(encodeVersions(versions, checksum), checksum);
      if (!isDeepStrictEqual(again, versions)) expect(again).toEqual(versions);
    };
    await check(fc.array(anyVersion, { maxLength: 4 }), holds, 0.1);
  });

  test('is the same when the encoder has written longer blocks before', () => {
    const encoder = new VersionEncoder(checksum);
    for (const versions of [USERS, USERS.slice(5, 7), [], USERS.slice(0, 900)]) {
      expect(Buffer.compare(encoder.encode(versions), encodeVersions(versions, checksum))).toBe(0);
    }
  });

  test('takes at most 30 bytes a version beside its key and content', () => {
    const payload = USERS.reduce(
      (sum, { content, key }) => sum + key.length + (content?.length ?? 0),
      0,
    );
    const block = encodeVersions(USERS, checksum);
    expect((block.length - payload) / USERS.length).toBeLessThan(30);
  });

  test('is refused when any of its bits is changed, or any byte is missing', () => {
    const block = encodeVersions(USERS.slice(0, 3), checksum);
    const refused = expect.objectContaining({ code: 'ERR_FRAME' });
    for (let bit = 0; bit < block.length * 8; bit++) {
      const damaged = Uint8Array.from(block);
      damaged[bit >> 3] ^= 1 << (bit & 7);
      expect(() => decodeVersions(damaged, checksum)).toThrow(refused);
    }
    for (let length = 0; length < block.length; length++) {
      expect(() => decodeVersions(block.subarray(0, length), checksum)).toThrow(refused);
    }
  });

  test('comes to a typed error, and no long wait, when somebody has forged its rows', async () => {
    const block = encodeVersions(USERS.slice(0, 3), checksum);
    const changes = fc.array(fc.tuple(fc.nat({ max: block.length - 15 }), fc.nat({ max: 255 })), {
      minLength: 1,
      maxLength: 4,
    });
    await check(changes, (places) => {
      const forged = Uint8Array.from(block);
      for (const [at, value] of places) forged[14 + at] = value;
      try {
        decodeVersions(forge(forged), checksum);
      } catch (error) {
        expect(['ERR_FRAME', 'ERR_VERSION_RECORD']).toContain(error.code);
      }
    });
  });

  test('is refused in a newer format, with the formats that are known', () => {
    const block = encodeVersions([], checksum);
    block[0] = 2;
    expect(() => decodeVersions(block, checksum)).toThrow(
      'versions of format 2.0; this build reads',
    );
  });

  test('cannot hold a text with half a character, and names it', () => {
    const version = versionOf({ key: 'a\uD800' });
    expect(() => encodeVersions([version], checksum)).toThrow(
      expect.objectContaining({
        code: 'ERR_VERSION_RECORD',
        message: expect.stringContaining('a\\ud800'),
      }),
    );
  });
});
