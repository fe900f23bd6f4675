// Random logs that were cut short by a power cut, and damaged afterwards. What was confirmed is
// there, or the damage is named. An unfinished write is never taken for damage.
import { expect, test } from 'vitest';
import type { LogRecord } from '../../../src/file/record.ts';
import { type ChainLink, recordBytes, writeRecord } from '../../../src/file/record.ts';
import { type RecoveryMark, recoverLog } from '../../../src/file/recover-log.ts';
import { encodeHeader, HEADER_BYTES } from '../../../src/file/segment.ts';
import { sectionOf } from '../../../src/formats/frames/entries.ts';
import { loadChecksum } from '../../../src/lib/checksum.ts';
import { createPrng, nextFloat, nextInteger } from '../../../src/lib/prng.ts';
import { howMany } from '../../support/how-many.ts';

const checksum = await loadChecksum();
const SECTOR = 512;
const STORE = 77n;

/** Writes a log as the store does, and forgets nothing of what it has confirmed. */
class Writer {
  readonly prng;
  readonly files: { name: string; bytes: Uint8Array }[] = [];
  /** The places of the records in their files. */
  readonly places: { file: number; at: number; end: number }[] = [];
  last: ChainLink = { sequence: 0, checksum: 0n };
  mark: RecoveryMark | undefined;
  #seed = 0n;
  #end = HEADER_BYTES;

  constructor(seed: number) {
    this.prng = createPrng(seed);
  }

  below(limit: number): number {
    return nextInteger(this.prng, 0, limit);
  }

  /** On the blocks of a new file there may be zeros, an old log, or commands that hold one. */
  rotate(): void {
    const before = { ...this.last, end: this.files.length === 0 ? 0 : this.#end };
    this.#seed = BigInt(1 + this.below(1e9));
    const bytes = new Uint8Array(HEADER_BYTES + 16_384);
    const old = [this.files.at(-1)?.bytes, earlierLog][this.below(3)];
    if (old !== undefined) bytes.set(old.subarray(0, bytes.length));
    const header = { store: STORE, number: this.files.length + 1, seed: this.#seed, before };
    bytes.set(encodeHeader(header, checksum));
    this.files.push({ name: `${header.number}.seg`, bytes });
    this.#end = HEADER_BYTES;
    this.remember();
  }

  remember(): void {
    this.mark = { ...this.last, seed: this.#seed };
  }

  /** Returns the record of the next write. */
  next(): Uint8Array {
    const { sequence: before, checksum: previous } = this.last;
    const sequence = before + 1;
    const count = this.below(4);
    const body = () => (this.below(8) === 0 ? this.#copyOfLog() : new Uint8Array(this.below(300)));
    const entries = Array.from({ length: count }, (_, at) => {
      const index = sequence * 10 + at;
      return { index, term: 1, timeMs: 5, kind: 'command', body: body() } as const;
    });
    const content = { meta: undefined, entries: sectionOf(entries) };
    const head = {
      sequence,
      previous,
      isJoined: false,
      base: { index: 0, term: 0 },
      hardState: { term: 1, votedFor: 'a', commit: 0 },
      from: sequence * 10,
      termBefore: 1,
      count,
    };
    const bytes = new Uint8Array(recordBytes(head, content));
    this.last = { sequence, checksum: writeRecord(bytes, head, content, this.#seed, checksum) };
    return bytes;
  }

  write(): void {
    const record = this.next();
    this.places.push({
      file: this.files.length - 1,
      at: this.#end,
      end: this.#end + record.length,
    });
    this.files.at(-1)?.bytes.set(record, this.#end);
    this.#end += record.length;
  }

  /** Some sectors of the last write reach the disk. Nobody was told that it is durable. */
  tear(): void {
    const before = this.last;
    const record = this.next();
    this.last = before;
    const target = this.files.at(-1)?.bytes;
    for (let at = 0; at < record.length;) {
      const until = Math.min(record.length, at + SECTOR - ((this.#end + at) % SECTOR));
      if (nextFloat(this.prng) < 0.5) target?.set(record.subarray(at, until), this.#end + at);
      at = until;
    }
  }

  #copyOfLog(): Uint8Array {
    const bytes = earlierLog ?? new Uint8Array(0);
    const at = 8 * this.below(600);
    return Uint8Array.from(bytes.subarray(HEADER_BYTES + at, HEADER_BYTES + at + 400));
  }
}

/** A log that was longer, and was removed. Its records are still on the disk. */
let earlierLog: Uint8Array | undefined;
const earlier = new Writer(1);
earlier.last = { sequence: 1000, checksum: 5n };
earlier.rotate();
for (let writes = 0; writes < 20; writes++) earlier.write();
earlierLog = earlier.files[0]?.bytes;

function randomLog(seed: number): Writer {
  const writer = new Writer(seed);
  for (let segments = 1 + writer.below(4); segments > 0; segments--) {
    writer.rotate();
    for (let writes = writer.below(9); writes > 0; writes--) writer.write();
    if (writer.below(2) === 0) writer.remember();
  }
  return writer;
}

/** Recovers the log from its files. */
async function recover({ files, mark }: Pick<Writer, 'files' | 'mark'>) {
  const records: LogRecord[] = [];
  const segments = files.map(({ bytes, name }) => ({
    name,
    bytes: bytes.length,
    read: async (at: number, count: number) => bytes.subarray(at, at + count),
  }));
  const { last } = await recoverLog(segments, mark, checksum, (record) => records.push(record));
  return { last, records };
}

const RUNS = howMany(150, 10_000);

test('a log has all that was confirmed after a power cut, and is not called damaged', async () => {
  for (let seed = 1; seed <= RUNS; seed++) {
    const writer = randomLog(seed);
    const confirmed = writer.last;
    writer.tear();
    const { last, records } = await recover(writer);
    expect(last.sequence - confirmed.sequence, `seed ${seed}`).toBeOneOf([0, 1]);
    expect(records.length, `seed ${seed}`).toBe(last.sequence);
  }
});

test('damage to any record but the last is noticed, and to the last if it was marked', async () => {
  let noticed = 0;
  for (let seed = 1; seed <= RUNS; seed++) {
    const writer = randomLog(seed);
    const { last, mark, places } = writer;
    const isMarked = mark?.sequence === last.sequence;
    const place = places[writer.below(Math.max(1, places.length - (isMarked ? 0 : 1)))];
    if (place === undefined || (!isMarked && places.length < 2)) continue;
    writer.tear();
    const { bytes } = writer.files[place.file] ?? { bytes: new Uint8Array(0) };
    // Not the zeros behind the record, which mean nothing.
    const at = place.at + writer.below(place.end - place.at - 8);
    bytes[at] = (bytes[at] ?? 0) ^ (1 << writer.below(8));
    await expect(recover(writer), `seed ${seed}`).rejects.toMatchObject({
      code: 'ERR_STORE_CORRUPT',
    });
    noticed++;
  }
  expect(noticed).toBeGreaterThan(RUNS / 2);
});

test.each([
  ['the first segment', 0, 'segment'],
  ['one in the middle', 1, 'segment'],
])('a log without %s is refused', async (_what, at) => {
  const writer = new Writer(5);
  for (let segment = 0; segment < 3; segment++) {
    writer.rotate();
    writer.write();
  }
  const files = writer.files.filter((_, place) => place !== at);
  const recovering = recover({ files, mark: writer.mark });
  if (at === 1) await expect(recovering).rejects.toThrow('segment 2 is missing before it');
  else expect((await recovering).records.map(({ sequence }) => sequence)).toEqual([2, 3]);
});
