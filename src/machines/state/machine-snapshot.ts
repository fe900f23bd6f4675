// Writes the snapshots of a defined machine, and computes its digest. `snapshot-loader.ts` reads
// them.
//
// A snapshot is: format u8 · the version of the state u32 · the rest.
//
//   1  the state as `msgpackr()` encodes it. A `RaftNode` writes it whenever it can hold the state.
//   2  the state in slices. `openCluster` writes it once all members read it.
//   3  frames with timers, messages, patches, the position of a transactional machine, the records
//      of idempotency keys and each `LargeMap`, and then the state in slices.
//
// Only the plain part of a state is encoded while commands wait, and that of a transactional state
// can come from a view. The frames always come from views, and are encoded when they are read. In a
// part of an incremental snapshot, a map may have only its changes.
import { createHash } from 'node:crypto';
import { encodeValue, UnsupportedValue } from '../../encoding/msgpackr/index.ts';
import type { CallRecords } from '../effects/call-records.ts';
import type { MessageStore } from '../effects/outbox/message-store.ts';
import type { PendingTimers } from '../effects/timers.ts';
import type { EntryStore } from '../values/large-map/entry-store.ts';
import { LargeMap, storeOfAnyCopy } from '../values/large-map/large-map.ts';
import { MapView } from '../values/large-map/map-view.ts';
import { ChunkPacker } from '../values/slices/chunk-packer.ts';
import { encodeSlices, type StateSummary } from '../values/slices/encode-slices.ts';
import { viewOfState } from '../values/slices/state-view.ts';
import {
  CALL_RECORDS,
  LENGTH_BYTES,
  OUTBOX,
  PATCH,
  POSITION,
  SLICES_BEGIN,
  TIMERS,
} from '../values/slices/tags.ts';
import type { WalkOptions } from '../values/slices/walk-options.ts';
import type { ChangePosition } from './change-position.ts';
import type { PatchLog } from './patch-log.ts';

export const WHOLE_FORMAT = 1;
export const SLICED_FORMAT = 2;
export const FRAMED_FORMAT = 3;
export const HEADER_BYTES = 5;

export interface MachineContents {
  readonly version: number;
  readonly state: unknown;
  readonly timers: PendingTimers;
  readonly messages: MessageStore;
  readonly patches: PatchLog;
  readonly records: CallRecords;
  /** Exists if the version is transactional. */
  readonly position?: ChangePosition | undefined;
  /** The last entry that has changed it. Only `whole` and `changes` need it. */
  readonly index?: number | undefined;
}

/**
 * `digest` gives no bytes. `copy` gives the whole state, and `snapshot` also makes it the base of
 * the next `changes`.
 */
export type CapturePurpose = 'digest' | 'copy' | 'snapshot' | 'changes';

export interface CapturedState extends StateSummary {
  /** The bytes for `restore`. They can be read once, at any later time. */
  readonly chunks: Iterable<Uint8Array>;
}

/** Yields between slices. The state must not change until it returns. */
export type CaptureSteps = Generator<undefined, CapturedState & { isFramed: boolean }, undefined>;

type TaggedStore = readonly [
  tag: number,
  store: CallRecords | ChangePosition | MessageStore | PatchLog | PendingTimers,
];

export class MachineSnapshots {
  /** Stands for the last snapshot, if that had a `LargeMap`. */
  #last: Pick<MachineContents, 'index'> | undefined;
  /** True if format 1 could not hold the state at the last attempt. It only saves time. */
  #wasFramed = false;

  /** With `isViewed`, change sets may be applied from the first `yield` on. */
  *capture(
    contents: MachineContents,
    purpose: CapturePurpose,
    isViewed: boolean = false,
  ): CaptureSteps {
    const { index, state, version } = contents;
    // The host may have called `snapshot` itself since the last capture of `openCluster`.
    const isSameCaller = (index === undefined) === (this.#last?.index === undefined);
    const since = purpose === 'changes' && isSameCaller ? this.#last : undefined;
    const next = purpose === 'changes' || purpose === 'snapshot' ? { index } : undefined;
    const views = [] as MapView[];
    const slices = [] as Uint8Array[];
    let maps = 0;
    const embed = (value: object) => {
      const store = LargeMap.storeOf(value);
      if (store === undefined) return undefined;
      if (purpose !== 'digest') views.push(new MapView(store, since));
      if (next !== undefined) store.rebase(next, maps);
      maps++;
      return store;
    };
    const effects = effectsIn(contents);
    const effectDigests = effects.map(([, { digest }]) => digest);
    const effectBytes = effects.reduce((sum, [, { heapBytes }]) => sum + heapBytes, 0);
    const blocks =
      purpose === 'digest' ? [] : effects.map(([tag, store]) => [tag, store.view()] as const);
    const steps = encodeSlices(state, walkOptionsOf(contents, embed, isViewed));
    let step = steps.next();
    for (; step.done !== true; step = steps.next()) {
      if (purpose !== 'digest' && step.value.length > 0) slices.push(step.value);
      yield;
    }
    const [last, walked] = step.value;
    if (next !== undefined) this.#last = maps > 0 ? next : undefined;
    const isFramed = maps > 0 || effects.length > 0 || walked.hasReadOnly === true;
    const header = headerOf(isFramed ? FRAMED_FORMAT : SLICED_FORMAT, version);
    const summary = {
      ...walked,
      digest: [header.join('.'), walked.digest, ...effectDigests].join(' '),
      heapBytes: walked.heapBytes + effectBytes,
      skippedBytes: (walked.skippedBytes ?? 0) + effectBytes,
      isFramed,
    };
    if (purpose === 'digest') return { ...summary, chunks: [] };
    slices.push(last);
    if (!isFramed) return { ...summary, chunks: [header, ...slices] };
    return { ...summary, chunks: framed(header, blocks, views, slices) };
  }

  /** In one go, and in format 1 if possible. Throws `UnsupportedValue`. */
  whole(contents: MachineContents, purpose: 'copy' | 'snapshot'): Iterable<Uint8Array> {
    return this.#inOneGo(contents, purpose).chunks;
  }

  /**
   * Undefined if the last snapshot had no `LargeMap`, or if the host has taken one itself since the
   * entry `since`. Throws `UnsupportedValue`.
   */
  changes(contents: MachineContents, since: number): Iterable<Uint8Array> | undefined {
    if (this.#last?.index === undefined || this.#last.index > since) return undefined;
    return finish(this.capture(contents, 'changes')).chunks;
  }

  /** Throws `UnsupportedValue`. */
  digest(contents: MachineContents): string {
    const { chunks, digest } = this.#inOneGo(contents, 'digest');
    const hash = createHash('sha256').update(digest ?? '');
    for (const chunk of chunks) hash.update(chunk);
    return hash.digest('hex');
  }

  #inOneGo(
    contents: MachineContents,
    purpose: CapturePurpose,
  ): { readonly chunks: Iterable<Uint8Array>; readonly digest?: string } {
    const inFormat1 = () => {
      const bytes = encodeValue(contents.state, 'state', { refusesReadOnly: true });
      if (purpose === 'snapshot') this.#last = undefined;
      return { chunks: [headerOf(WHOLE_FORMAT, contents.version), bytes] };
    };
    let refusal: UnsupportedValue | undefined;
    try {
      if (!this.#wasFramed && effectsIn(contents).length === 0) return inFormat1();
    } catch (error) {
      if (!(error instanceof UnsupportedValue)) throw error;
      refusal = error;
    }
    const captured = finish(this.capture(contents, purpose));
    this.#wasFramed = captured.isFramed;
    if (captured.isFramed) return captured;
    if (refusal !== undefined) throw refusal;
    return inFormat1();
  }
}

/** With `isViewed`, it takes a view of the state, which must be transactional. */
export function walkOptionsOf(
  contents: MachineContents,
  embed: NonNullable<WalkOptions['embed']>,
  isViewed: boolean,
): WalkOptions {
  // A transactional state has passed `checkRows`, and since then has changed only by decoded
  // values. Of those, only a patch can give one object to two rows.
  const isPlain = contents.position !== undefined;
  const hasSeparateRows = contents.patches.lastId === 0;
  const options = { embed, isPlain, hasSeparateRows };
  return isViewed ? viewOfState(contents.state, options) : options;
}

/** The maps of a state, in the order in which a snapshot has them. */
export function storesIn(state: unknown): readonly EntryStore[] {
  const stores: EntryStore[] = [];
  const embed = (value: object) => {
    const store = storeOfAnyCopy(value);
    if (store !== undefined) stores.push(store);
    return store;
  };
  for (const _ of encodeSlices(state, { embed }));
  return stores;
}

/** What is stored beside the state, with the tags of its frames, if it was ever used. */
function effectsIn({
  messages,
  patches,
  position,
  records,
  timers,
}: MachineContents): readonly TaggedStore[] {
  const used: TaggedStore[] = timers.lastId > 0 ? [[TIMERS, timers]] : [];
  if (messages.lastNumber > 0) used.push([OUTBOX, messages]);
  if (patches.lastId > 0) used.push([PATCH, patches]);
  if (position !== undefined) used.push([POSITION, position]);
  if (records.size > 0) used.push([CALL_RECORDS, records]);
  return used;
}

function finish(steps: CaptureSteps): CapturedState & { isFramed: boolean } {
  for (;;) {
    const { done, value } = steps.next();
    if (done !== true) continue;
    if (value.fault !== undefined) throw new UnsupportedValue(value.fault);
    return value;
  }
}

function* framed(
  header: Uint8Array,
  effects: readonly (readonly [tag: number, blocks: Iterable<Uint8Array>])[],
  views: readonly MapView[],
  slices: readonly Uint8Array[],
): Generator<Uint8Array, void, undefined> {
  const writer = new ChunkPacker();
  writer.add(header);
  for (const [tag, blocks] of effects) {
    for (const block of blocks) {
      writer.add(frameHead(tag, block.length));
      writer.add(block);
      yield* writer.full();
    }
  }
  for (const view of views) yield* view.write(writer);
  writer.add(frameHead(SLICES_BEGIN, 0));
  yield* writer.end();
  yield* slices;
}

function frameHead(kind: number, length: number): Uint8Array {
  const head = Buffer.alloc(LENGTH_BYTES + 1, kind);
  head.writeUInt32BE(1 + length);
  return head;
}

function headerOf(format: number, version: number): Uint8Array {
  const header = Buffer.alloc(HEADER_BYTES, format);
  header.writeUInt32BE(version, 1);
  return header;
}
