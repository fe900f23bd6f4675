// The mapping between the field names in memory and those in binary messages and stored peer
// records. Other releases read the wire names, so they never change. Only the message codec and
// the peer record codec translate; all other code uses the in-memory names.
import { isPlainObject } from '../../../lib/check-arguments.ts';

/**
 * Applies at any depth. The keys of version vectors are site ids, which contain an `@`, so they
 * never match.
 */
const MESSAGE_NAMES: ReadonlyMap<string, string> = new Map([
  ['header', 'standing'],
  ['checkpoint', 'held'],
  ['afterKey', 'behind'],
  ['runId', 'run'],
  ['versionVector', 'known'],
  ['historyHash', 'mark'],
  ['historyHashes', 'tips'],
  ['cursorHistory', 'marks'],
  ['wantsCursorHistory', 'wantsMarks'],
]);

/** A peer record has the same names as a message, except for its checkpoint. */
const RECORD_NAMES: ReadonlyMap<string, string> = new Map([
  ...MESSAGE_NAMES,
  ['checkpoint', 'place'],
]);
const FROM_RECORD_NAMES: ReadonlyMap<string, string> = new Map(
  [...RECORD_NAMES].map(([own, wire]) => [wire, own]),
);

/** Returns the name that a field has in a message. */
export function wireNameOf(field: string): string {
  return MESSAGE_NAMES.get(field) ?? field;
}

/** Returns the value that a request's `type` has in a message. */
export function wireTypeOf(type: string): string {
  return type === 'handshake' ? 'meet' : type;
}

/** Copies a message with its wire names. `read-message.ts` translates in the other direction. */
export function toWireMessage(message: object): unknown {
  const { type } = message as { readonly type?: string };
  const typed = type === undefined ? message : { ...message, type: wireTypeOf(type) };
  return renamed(typed, MESSAGE_NAMES);
}

export function toStoredRecord(record: object): unknown {
  return renamed(record, RECORD_NAMES);
}

export function fromStoredRecord(stored: unknown): unknown {
  return renamed(stored, FROM_RECORD_NAMES);
}

/** Keeps the order of the fields, which is part of a message's bytes. */
function renamed(value: unknown, names: ReadonlyMap<string, string>): unknown {
  if (Array.isArray(value)) return value.map((item) => renamed(item, names));
  if (!isPlainObject(value)) return value;
  const copy: Record<string, unknown> = {};
  for (const name of Object.keys(value))
    copy[names.get(name) ?? name] = renamed(value[name], names);
  return copy;
}
