// Decodes a snapshot of a defined machine (machine-snapshot.ts), one chunk of any length at a time.

import { decodeValue } from '../../encoding/msgpackr/index.ts';
import { CoxswainError } from '../../errors.ts';
import { frameError } from '../../lib/bytes.ts';
import { CallRecords } from '../effects/call-records.ts';
import { MessageStore } from '../effects/outbox/message-store.ts';
import { PendingTimers } from '../effects/timers.ts';
import { keyEnd } from '../values/large-map/entry-codec.ts';
import { EntryStore } from '../values/large-map/entry-store.ts';
import { LargeMap } from '../values/large-map/large-map.ts';
import { FrameSplitter } from '../values/slices/frame-splitter.ts';
import { SliceReader } from '../values/slices/slice-reader.ts';
import * as TAG from '../values/slices/tags.ts';
import { ChangePosition } from './change-position.ts';
import {
  FRAMED_FORMAT,
  HEADER_BYTES,
  type MachineContents,
  SLICED_FORMAT,
  WHOLE_FORMAT,
} from './machine-snapshot.ts';
import { PatchLog } from './patch-log.ts';

export interface LoaderOptions {
  /** The newest version of the state that the code supports. */
  readonly supported: number;
  /** The maps of the previous part, to which the changes in this one are applied. */
  readonly earlier?: readonly EntryStore[];
  /** True if another part follows, which needs only the maps of this one. */
  readonly hasMore?: boolean;
}

export class SnapshotLoader {
  readonly stores: EntryStore[] = [];
  readonly #options: LoaderOptions;
  readonly #timers = new PendingTimers();
  readonly #messages = new MessageStore();
  readonly #patches = new PatchLog();
  readonly #records = new CallRecords();
  readonly #whole: Uint8Array[] = [];
  readonly #frames = new FrameSplitter((bytes, start, end) => this.#frame(bytes, start, end));
  readonly #slices = new SliceReader({ nextMap: () => this.#nextMap() });
  #header: Buffer = Buffer.alloc(0);
  #isAtSlices = false;
  #maps = 0;
  #state: unknown;
  #position: ChangePosition | undefined;

  constructor(options: LoaderOptions) {
    this.#options = options;
  }

  /** True once the timers, the outbox and the maps have been read. */
  get isAtSlices(): boolean {
    return this.#isAtSlices;
  }

  /** Throws ERR_FRAME or ERR_VERSION_UNSUPPORTED. */
  add(chunk: Uint8Array): void {
    const missing = HEADER_BYTES - this.#header.length;
    if (missing > 0) {
      this.#header = Buffer.concat([this.#header, chunk.subarray(0, missing)]);
      if (chunk.length < missing) return;
      this.#isAtSlices = this.#checkHeader() !== FRAMED_FORMAT;
    }
    if (this.#isAtSlices && this.#options.hasMore === true) return;
    if (this.#header[0] === WHOLE_FORMAT) this.#whole.push(chunk.subarray(missing));
    else this.#frames.add(chunk.subarray(missing));
  }

  /** Returns undefined if another part follows. Throws ERR_FRAME. */
  finish(): MachineContents | undefined {
    const isWhole = this.#checkHeader() === WHOLE_FORMAT;
    if (this.#isAtSlices && this.#options.hasMore === true) return undefined;
    if (!isWhole && !(this.#slices.isWhole && this.#frames.isBetweenFrames)) {
      throw frameError('the state of a defined machine ends too soon');
    }
    const state = isWhole ? decodeValue(Buffer.concat(this.#whole)) : this.#state;
    const version = this.#header.readUInt32BE(1);
    return {
      version,
      state,
      timers: this.#timers,
      messages: this.#messages,
      patches: this.#patches,
      records: this.#records,
      position: this.#position,
    };
  }

  /** Returns the format. */
  #checkHeader(): number {
    const [format = 0] = this.#header;
    const isKnown = [WHOLE_FORMAT, SLICED_FORMAT, FRAMED_FORMAT].includes(format);
    if (this.#header.length < HEADER_BYTES || !isKnown) {
      throw frameError('the snapshot is not from a defined machine, or is from a newer release');
    }
    const version = this.#header.readUInt32BE(1);
    const { supported } = this.#options;
    if (version <= supported) return format;
    const message = `the snapshot has version ${version}, but this build supports ${supported}`;
    throw new CoxswainError('ERR_VERSION_UNSUPPORTED', message);
  }

  #frame(bytes: Buffer, start: number, end: number): void {
    const { hasMore } = this.#options;
    const first = start + TAG.LENGTH_BYTES;
    if (this.#isAtSlices) {
      if (hasMore !== true) this.#state = this.#slices.read(bytes, first, end);
      return;
    }
    switch (bytes[first]) {
      case TAG.TEXT:
      case TAG.WIDE_TEXT:
        return this.#store.set(bytes, start, true);
      case TAG.DELETIONS:
        // A key is found behind the length of an entry, for which the bytes before it stand.
        for (let at = first + 1; at < end; at = keyEnd(bytes, at - TAG.LENGTH_BYTES)) {
          this.#store.delete(bytes, at - TAG.LENGTH_BYTES);
        }
        return;
      case TAG.MAP_BEGINS:
        return this.#beginMap(bytes.readUInt32BE(first + 1));
      case TAG.INDEXES:
        return this.#store.restoreIndexes(JSON.parse(bytes.toString('utf8', first + 1, end)));
      case TAG.TIMERS:
        // Inputs may keep the bytes from which they are read.
        if (hasMore !== true) this.#timers.load(new Uint8Array(bytes.subarray(first + 1, end)));
        return;
      case TAG.OUTBOX:
        if (hasMore !== true) this.#messages.load(new Uint8Array(bytes.subarray(first + 1, end)));
        return;
      case TAG.PATCH:
        if (hasMore !== true) this.#patches.load(bytes.subarray(first + 1, end));
        return;
      case TAG.CALL_RECORDS:
        if (hasMore !== true) this.#records.load(bytes.subarray(first + 1, end));
        return;
      case TAG.POSITION:
        this.#position = ChangePosition.read(bytes.subarray(first + 1, end));
        return;
      case TAG.SLICES_BEGIN:
        this.#isAtSlices = true;
        return;
      default:
        throw frameError(`the snapshot of a defined machine has the unknown frame ${bytes[first]}`);
    }
  }

  get #store(): EntryStore {
    const store = this.stores[this.stores.length - 1];
    if (store === undefined) throw frameError('the snapshot has an entry before its LargeMap');
    return store;
  }

  #beginMap(base: number): void {
    const store = base === 0 ? new EntryStore() : this.#options.earlier?.[base - 1];
    if (store === undefined) {
      throw frameError('the snapshot has the changes of a LargeMap, but not the part before them');
    }
    this.stores.push(store);
  }

  #nextMap(): object | undefined {
    const store = this.stores[this.#maps++];
    return store && LargeMap.around(store);
  }
}
