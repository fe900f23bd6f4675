// One entry of a `LargeMap` as bytes. Pages and snapshots hold the same bytes.
//
// length u32 · the key · the value · hash 8 bytes. Key and value are items as in a slice. The hash
// is stored because it depends on the values alone, and the bytes also on the objects they share.

import { shownKey } from '../../../encoding/msgpackr/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { checkedFlatKeys, type FlatRecord } from '../slices/flat-records.ts';
import { SliceReader } from '../slices/slice-reader.ts';
import { SliceWriter } from '../slices/slice-writer.ts';
import { StateWalk } from '../slices/state-walk.ts';
import { LENGTH_BYTES } from '../slices/tags.ts';
import { isInTransaction } from './index-scope.ts';

export const HASH_BYTES = 8;
/** The buffers of a longer entry are not kept for the next one. */
const MAX_KEPT_BYTES = 64 * 1024;
/** Members of all releases run a legacy machine's commands, and must refuse the same values. */
const WALK = { isValue: true, allowsGuards: isInTransaction };

/** All maps share one, since there may be many. Its results are valid until its next call. */
class EntryEncoder {
  #walk = new StateWalk(WALK);
  #keys = new SliceWriter();
  /** A stack overflow can interrupt even the reset, which would corrupt the next entry. */
  #isReset = true;

  entry(key: string, value: unknown): Buffer {
    if (!this.#isReset) this.#walk = new StateWalk(WALK);
    const walk = this.#walk;
    this.#isReset = false;
    try {
      walk.add(key);
      const keys = checkedFlatKeys(value);
      if (keys === undefined) walk.add(value);
      else walk.addFlat(value as FlatRecord, keys);
      walk.finish();
      const fault = walk.faultText(() => `map.get(${shownKey(key)})`);
      if (fault === undefined) {
        walk.writer.words(walk.digest.low, walk.digest.high);
        return walk.writer.peek();
      }
      const details = { outcome: 'not-applied' } as const;
      throw new CoxswainError('ERR_COMMAND_ENCODING', `LargeMap: ${fault}`, details);
    } finally {
      if (walk.writer.length > MAX_KEPT_BYTES) this.#walk = new StateWalk(WALK);
      else walk.reset();
      this.#isReset = true;
    }
  }

  key(key: string): Buffer {
    const writer = key.length > MAX_KEPT_BYTES ? new SliceWriter() : this.#keys;
    writer.reset();
    writer.text(key);
    return writer.peek();
  }
}

const ENCODER = /* @__PURE__ */ new EntryEncoder();

/** The bytes are valid until the next call. Throws ERR_COMMAND_ENCODING. */
export function encodeEntry(key: string, value: unknown): Buffer {
  return ENCODER.entry(key, value);
}

/** Returns the start of an entry with this key, valid until the next call. */
export function encodeKey(key: string): Buffer {
  return ENCODER.key(key);
}

export function decodeKey(bytes: Buffer, start: number): string {
  return new SliceReader().read(bytes, start + LENGTH_BYTES, keyEnd(bytes, start)) as string;
}

export function decodeEntryValue(bytes: Buffer, start: number, isReadOnly: boolean): unknown {
  const end = entryEnd(bytes, start) - HASH_BYTES;
  return new SliceReader({ isReadOnly }).read(bytes, keyEnd(bytes, start), end);
}

/** Decodes entries that follow each other, one at a time. The values can be changed. */
export function* entriesIn(run: Uint8Array): Generator<[string, unknown], void, undefined> {
  const bytes = Buffer.from(run.buffer, run.byteOffset, run.length);
  for (let start = 0; start < bytes.length; start = entryEnd(bytes, start)) {
    yield [decodeKey(bytes, start), decodeEntryValue(bytes, start, false)];
  }
}

export function copyEntry(bytes: Buffer, start: number): Buffer {
  const copy = Buffer.allocUnsafe(entryEnd(bytes, start) - start);
  bytes.copy(copy, 0, start, start + copy.length);
  return copy;
}

export function entryEnd(bytes: Buffer, start: number): number {
  return start + LENGTH_BYTES + bytes.readUInt32BE(start);
}

export function keyEnd(bytes: Buffer, start: number): number {
  let at = start + LENGTH_BYTES + 1;
  let length = 0;
  for (let shift = 0; ; shift += 7) {
    const byte = bytes[at++] ?? 0;
    length |= (byte & 0x7f) << shift;
    if (byte < 0x80) return at + length;
  }
}

export function hasSameKey(one: Buffer, start: number, other: Buffer, from: number): boolean {
  const length = keyEnd(one, start) - start;
  for (let at = LENGTH_BYTES; at < length; at++) {
    if (one[start + at] !== other[from + at]) return false;
  }
  return true;
}
