// A machine as it was at one entry, and its text as JSON lines.
//
// Taking the view costs what a snapshot costs: each `LargeMap` lends its pages, and the rest of the
// state is encoded in slices. That rest is then decoded into a copy, which no command changes.

import type { StoredMessage } from '../effects/outbox/message-blocks.ts';
import { type PendingTimer, wallTimeOf } from '../effects/timers.ts';
import { unwrap } from '../envelopes/envelopes.ts';
import { type MachineContents, walkOptionsOf } from '../state/machine-snapshot.ts';
import { decodeKey, entryEnd, HASH_BYTES, keyEnd } from '../values/large-map/entry-codec.ts';
import type { EntryStore } from '../values/large-map/entry-store.ts';
import type { IndexDefinition } from '../values/large-map/index-options.ts';
import { LargeMap } from '../values/large-map/large-map.ts';
import { MapView } from '../values/large-map/map-view.ts';
import { encodeSlices } from '../values/slices/encode-slices.ts';
import { SliceReader } from '../values/slices/slice-reader.ts';
import { LENGTH_BYTES } from '../values/slices/tags.ts';
import { isPrimitive, type LazyPath, type PathNode, textOfPath } from '../values/state-path.ts';
import { bytesIn, fieldOf, isContainer, keysIn, typeOf } from '../values/value-types.ts';
import { MAX_PATH_STEPS } from './follow-path.ts';
import { MAX_VALUE_PARTS } from './patch-calls.ts';
import { NotWhole, TypedJsonWriter } from './typed-json-writer.ts';

/** Text in pieces. An empty one only lets the reader pause. */
type Pieces = Generator<string, void, undefined>;

/** A longer value gets a line for each of its parts. */
const LINE_LENGTH = 64 * 1024;
/** A multiple of 3, so that the pieces in base64 can be joined. */
const PIECE_LENGTH = 48 * 1024;
const MESSAGES_PER_TURN = 20_000;
const EMPTY: Readonly<Record<string, string>> = {
  object: '{}',
  dictionary: '{"$dictionary":{}}',
  array: '[]',
  Map: '{"$map":[]}',
  Set: '{"$set":[]}',
};

/** Stands for a `LargeMap` in the copy. */
class LentMap {
  readonly view: MapView;
  readonly definitions: readonly IndexDefinition[];

  constructor(store: EntryStore) {
    this.view = new MapView(store, undefined);
    this.definitions = store.indexes?.definitions ?? [];
  }
}

export class StateExport {
  readonly #slices: Uint8Array[] = [];
  readonly #maps: LentMap[] = [];
  #timers: readonly PendingTimer[] = [];
  #messages: StoredMessage[] = [];
  #unsaved: string | undefined;
  #lines = 0;
  #omitted = 0;

  /**
   * Yields between slices. The machine must not change until it returns. With `isViewed`, change
   * sets may be applied from the first `yield` on.
   */
  *capture(
    contents: MachineContents,
    isViewed: boolean = false,
  ): Generator<undefined, void, undefined> {
    const { messages, state, timers } = contents;
    this.#timers = timers.copy();
    if (isViewed) this.#messages = [...messages.copy()];
    const embed = (value: object) => {
      const store = LargeMap.storeOf(value);
      if (store !== undefined) this.#maps.push(new LentMap(store));
      return store;
    };
    const steps = encodeSlices(state, isViewed ? walkOptionsOf(contents, embed, true) : { embed });
    let step = steps.next();
    for (; step.done !== true; step = steps.next()) {
      if (step.value.length > 0) this.#slices.push(step.value);
      yield;
    }
    this.#slices.push(step.value[0]);
    this.#unsaved = step.value[1].fault;
    if (isViewed) return;
    yield;
    for (const message of messages.all()) {
      if (this.#messages.push(message) % MESSAGES_PER_TURN === 0) yield;
    }
  }

  /** It can be called once. `wallOffsetMs` turns log time into the time of day. */
  *pieces(head: object, wallOffsetMs: number): Pieces {
    yield `${JSON.stringify(head)}\n`;
    const shared = new Set<unknown>();
    const maps = this.#maps.values();
    const reader = new SliceReader({ nextMap: () => maps.next().value, shared });
    let state: unknown;
    for (let slice = this.#slices.shift(); slice !== undefined; slice = this.#slices.shift()) {
      const bytes = Buffer.from(slice.buffer, slice.byteOffset, slice.length);
      state = reader.read(bytes, LENGTH_BYTES, bytes.length);
      yield '';
    }
    yield* this.#value(writerFor(shared), state, '', 0);
    for (const timer of this.#timers) {
      const { id, input, name } = timer;
      yield this.#effect({ timer: id, name, dueMs: wallTimeOf(timer, wallOffsetMs) }, input);
    }
    for (const { attempts, error, id, input, key, name, state, wallMs } of this.#messages) {
      yield this.#effect({ message: id, name, key, state, attempts, error, dueMs: wallMs }, input);
    }
    const [lines, unsaved] = [this.#lines, this.#unsaved];
    const omitted = this.#omitted + Number(unsaved !== undefined);
    yield `${JSON.stringify({ end: true, lines, omitted, unsaved })}\n`;
  }

  /** Gives back the pages that were not read. */
  release(): void {
    for (const { view } of this.#maps) view.release();
  }

  /** The state and its fields are never written whole, so that each entry has a line. */
  *#value(
    writer: TypedJsonWriter,
    value: unknown,
    at: LazyPath,
    depth: number,
    keyField = '',
  ): Pieces {
    const type = typeOf(value);
    const head = `{"path":${JSON.stringify(textOfPath(at))},${keyField}`;
    const isOpened = value instanceof LentMap || (depth < 2 && isContainer(type));
    const json = isOpened ? writer.refer(value as object, at) : writer.write(value, at);
    this.#lines++;
    if (typeof json === 'string') yield `${head}"value":${json}}\n`;
    else if (depth === MAX_PATH_STEPS && isContainer(type)) {
      this.#omitted++;
      yield `${head}"omitted":"it is nested deeper than ${depth} levels"}\n`;
    } else if (value instanceof LentMap) {
      yield `${head}"value":{"$largeMap":${JSON.stringify(optionsOf(value))}}}\n`;
      yield* this.#entries(value.view, at, depth + 1);
    } else if (isContainer(type)) {
      const parts = keysIn(value as object);
      const isSparse = Array.isArray(value) && Array.isArray(parts);
      yield `${head}"value":${isSparse ? `{"$array":[${value.length},{}]}` : EMPTY[type]}}\n`;
      yield* this.#parts(writer, value as object, parts, at, depth + 1);
    } else {
      yield `${head}"value":`;
      yield* longJson(value, type);
      yield '}\n';
    }
  }

  *#parts(
    writer: TypedJsonWriter,
    container: object,
    keys: Iterable<unknown>,
    parent: LazyPath,
    depth: number,
  ): Pieces {
    const type = typeOf(container);
    let position = 0;
    for (const key of keys) {
      const inMap = type === 'Map' ? (container as Map<unknown, unknown>).get(key) : key;
      const value = type === 'Map' || type === 'Set' ? inMap : fieldOf(container, key as string);
      const at = { parent, key, position: position++ };
      const keyField = type === 'Map' && !isPrimitive(key) ? this.#keyField(writer, at) : '';
      yield* this.#value(writer, value, at, depth, keyField);
    }
  }

  *#entries(view: MapView, parent: LazyPath, depth: number): Pieces {
    while (!view.isAtEnd) {
      const bytes = view.read(1);
      for (let start = 0; start < bytes.length; start = entryEnd(bytes, start)) {
        const shared = new Set<unknown>();
        const reader = new SliceReader({ shared });
        const end = entryEnd(bytes, start) - HASH_BYTES;
        let value: unknown;
        for (let from = keyEnd(bytes, start); from < end; from = reader.position) {
          value = reader.read(bytes, from, Math.min(end, from + LINE_LENGTH));
          if (reader.position < end) yield '';
        }
        const at = { parent, key: decodeKey(bytes, start), position: 0 };
        yield* this.#value(writerFor(shared), value, at, Math.max(2, depth));
      }
    }
  }

  /** A path has only the position of a key that is an object. */
  #keyField(writer: TypedJsonWriter, at: PathNode): string {
    const json = writer.write(at.key, { ...at, isKey: true });
    if (!(json instanceof NotWhole)) return `"key":${json},`;
    this.#omitted++;
    return `"omitted":${JSON.stringify(`its key ${json.why}`)},`;
  }

  #effect(fields: object, input: unknown): string {
    const json = new TypedJsonWriter({ maxLength: 64 * LINE_LENGTH }).write(unwrap(input), '');
    const head = JSON.stringify(fields).slice(0, -1);
    this.#lines++;
    if (!(json instanceof NotWhole)) return `${head},"value":${json}}\n`;
    this.#omitted++;
    return `${head},"omitted":${JSON.stringify(`its input ${json.why}`)}}\n`;
  }
}

function writerFor(shared: ReadonlySet<unknown>): TypedJsonWriter {
  return new TypedJsonWriter({
    maxLength: LINE_LENGTH,
    maxParts: MAX_VALUE_PARTS,
    shared,
    isAbsolute: true,
  });
}

function optionsOf({ definitions }: LentMap): object {
  const named = definitions.flatMap(([name, fields, unique, nulls]) =>
    name === null ? [] : [[name, { fields, unique, ...(nulls && { nulls }) }]],
  );
  return { sorted: named.length < definitions.length, indexes: Object.fromEntries(named) };
}

/** `JSON.parse` joins a surrogate pair whose halves are in two pieces. */
function* longJson(value: unknown, type: string): Pieces {
  const bytes = bytesIn(value);
  const text = bytes === undefined ? String(value) : '';
  const tag = type === 'string' ? '' : `{"$${type}":`;
  yield `${tag}"`;
  for (let from = 0; from < (bytes ?? text).length; from += PIECE_LENGTH) {
    const to = from + PIECE_LENGTH;
    yield bytes?.toString('base64', from, to) ?? JSON.stringify(text.slice(from, to)).slice(1, -1);
  }
  yield tag === '' ? '"' : '"}';
}
