// The snapshot of a defined machine.
//
// Formats 1 and 2: format u8 · the version of the state u32 · the state. Format 1 has it as
// `msgpackr()` encodes it. Format 2 has it in slices, and is written by `openCluster` once all
// members read it.
//
// Format 3 is written once a timer was set: format u8 · blocks of timers, each behind its length as
// u32 · 0 as u32 · a snapshot of format 1 or 2.
import { frameError } from '../lib/bytes.ts';
import { decodeValue } from '../msgpackr/index.ts';
import type { encodeSlices } from './slices/encode-slices.ts';
import { SliceReader } from './slices/slice-reader.ts';
import { PendingTimers } from './timers/timers.ts';

export const WHOLE_FORMAT = 1;
export const SLICED_FORMAT = 2;
const TIMERS_FORMAT = 3;

export interface RestoredMachine {
  readonly version: number;
  readonly state: unknown;
  readonly timers: PendingTimers;
}

export function headerOf(format: number, version: number): Uint8Array {
  return Buffer.concat([Uint8Array.of(format), u32(version)]);
}

/** What precedes the header. The view is taken at once, and encoded when it is read. */
export function timerChunks(timers: PendingTimers): Iterable<Uint8Array> {
  return timers.lastId === 0 ? [] : framed(timers.view());
}

export function* withTimers(
  slices: ReturnType<typeof encodeSlices>,
  { digest, heapBytes, lastId }: PendingTimers,
): ReturnType<typeof encodeSlices> {
  const [last, summary] = yield* slices;
  if (lastId === 0) return [last, summary];
  const both = { digest: `${summary.digest} ${digest}`, heapBytes: summary.heapBytes + heapBytes };
  return [last, { ...summary, ...both }];
}

/** Throws ERR_FRAME. */
export async function readMachine(chunks: AsyncIterable<Uint8Array>): Promise<RestoredMachine> {
  const source = new ChunkSource(chunks);
  const timers = new PendingTimers();
  let [format] = await source.take(1);
  if (format === TIMERS_FORMAT) {
    for (let length = await source.u32(); length > 0; length = await source.u32()) {
      timers.load(await source.take(length));
    }
    [format] = await source.take(1);
  }
  if (format !== WHOLE_FORMAT && format !== SLICED_FORMAT) throw foreign();
  const version = await source.u32();
  const all: Uint8Array[] = [];
  const slices = new SliceReader();
  for (let chunk = await source.next(); chunk !== undefined; chunk = await source.next()) {
    if (format === SLICED_FORMAT) slices.add(chunk);
    else all.push(chunk);
  }
  const state = format === SLICED_FORMAT ? slices.state : decodeValue(Buffer.concat(all));
  return { version, state, timers };
}

function* framed(blocks: Iterable<Uint8Array>): Generator<Uint8Array, void, undefined> {
  yield Uint8Array.of(TIMERS_FORMAT);
  for (const block of blocks) yield Buffer.concat([u32(block.length), block]);
  yield u32(0);
}

class ChunkSource {
  readonly #chunks: AsyncIterator<Uint8Array>;
  #rest: Uint8Array | undefined;

  constructor(chunks: AsyncIterable<Uint8Array>) {
    this.#chunks = (async function* () {
      yield* chunks;
    })();
  }

  async next(): Promise<Uint8Array | undefined> {
    const rest = this.#rest;
    this.#rest = undefined;
    return rest ?? (await this.#chunks.next()).value;
  }

  async take(count: number): Promise<Buffer> {
    const parts: Uint8Array[] = [];
    for (let left = count; left > 0; ) {
      const chunk = await this.next();
      if (chunk === undefined) throw foreign();
      parts.push(chunk.subarray(0, left));
      if (chunk.length > left) this.#rest = chunk.subarray(left);
      left -= chunk.length;
    }
    return Buffer.concat(parts);
  }

  async u32(): Promise<number> {
    return (await this.take(4)).readUInt32BE();
  }
}

function foreign(): Error {
  return frameError('the snapshot is not from a defined machine, or is from a newer release');
}

function u32(value: number): Uint8Array {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}
