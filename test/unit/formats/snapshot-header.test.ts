import { describe, expect, it } from 'vitest';
import { firstMembers } from '../../../src/formats/entries/members-entry.ts';
import { chainOf, withPrevious } from '../../../src/formats/snapshots/snapshot-chain.ts';
import {
  decodeSnapshotHeader,
  encodeSnapshotHeader,
  type SnapshotHeader,
} from '../../../src/formats/snapshots/snapshot-header.ts';

const members = firstMembers(['c', 'a', 'b'].map((id) => ({ id, address: `${id}:1` })));
const header: SnapshotHeader = { timeMs: 2 ** 45, machineVersion: 3, configIndex: 77, members };
const bad = expect.objectContaining({ code: 'ERR_FRAME' });

describe('the header of a snapshot', () => {
  it('brings back log time, version and members', () => {
    expect(decodeSnapshotHeader(encodeSnapshotHeader(header))).toEqual(header);
    const most = { timeMs: 2 ** 53 - 1, machineVersion: 2 ** 32 - 1, configIndex: 2 ** 53 - 1 };
    const extremes = { ...most, members };
    expect(decodeSnapshotHeader(encodeSnapshotHeader(extremes))).toEqual(extremes);
  });

  it('keeps its bytes from version to version', () => {
    const bytes = encodeSnapshotHeader({ ...header, members: firstMembers([]) });
    expect(Buffer.from(bytes).toString('hex')).toBe(
      `01${'0000200000000000'}${'00000003'}${'000000000000004d'}${'00000000'}`,
    );
  });

  it('says what time of day it was, and what the log may hold, from format 2 on', () => {
    const later = { ...header, added: { features: 2, wallMs: 2 ** 44 } };
    const bytes = encodeSnapshotHeader(later);
    expect(decodeSnapshotHeader(bytes)).toEqual(later);
    expect(Buffer.from(bytes.subarray(0, 33)).toString('hex')).toBe(
      `02${'0000200000000000'}${'00000003'}${'000000000000004d'}${'00000002'}${'0000100000000000'}`,
    );
    const none = encodeSnapshotHeader({ ...header, added: { features: 1, wallMs: 5 } });
    expect(() => decodeSnapshotHeader(none)).toThrow(bad);
  });

  it('of an incremental snapshot gives back each earlier part as it was saved', () => {
    const saved = [];
    for (const at of [1, 2, 3]) {
      const own = { ...header, timeMs: at, added: { features: 2, wallMs: 10 * at } };
      const bytes = encodeSnapshotHeader(at === 1 ? own : withPrevious(own, saved.at(-1)));
      saved.push({ id: `part-${at}`, index: 10 + at, term: at, bytes: at, header: bytes });
    }
    expect(chainOf(saved[2])).toEqual(saved);
    expect(saved.map((part) => part.header[0])).toEqual([2, 3, 3]);
  });

  it('of a newer format is told apart from a damaged one', () => {
    const bytes = encodeSnapshotHeader(header);
    bytes[0] = 5;
    expect(() => decodeSnapshotHeader(bytes)).toThrow(
      expect.objectContaining({ code: 'ERR_STORE_FORMAT' }),
    );
    bytes[0] = 0;
    expect(() => decodeSnapshotHeader(bytes)).toThrow(bad);
  });

  it('is refused when it is short, long, or of a machine without a version', () => {
    const bytes = encodeSnapshotHeader(header);
    for (let length = 0; length < bytes.length; length++) {
      expect(() => decodeSnapshotHeader(bytes.subarray(0, length))).toThrow(bad);
    }
    expect(() => decodeSnapshotHeader(Uint8Array.of(...bytes, 0))).toThrow(bad);
    const none = encodeSnapshotHeader({ ...header, machineVersion: 0 });
    expect(() => decodeSnapshotHeader(none)).toThrow(bad);
  });
});
