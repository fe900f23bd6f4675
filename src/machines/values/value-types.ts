// Names the type of a value in a state, as operators see it.
import { isArrayBuffer, isDate, isMap, isSet } from 'node:util/types';
import { isDense } from '../../encoding/msgpackr/index.ts';
import { isPlainObject } from '../../lib/check-arguments.ts';
import { LargeMap } from './large-map/large-map.ts';
import { BINARIES } from './slices/tags.ts';

/** A function, a symbol, or an instance of a class. */
export const UNSAVED = 'unsaved';

const CONTAINERS: readonly string[] = ['object', 'dictionary', 'array', 'Map', 'Set', 'LargeMap'];

/** A dictionary is an object without a prototype. Bytes have the name of their class. */
export function typeOf(value: unknown): string {
  if (value === null) return 'null';
  if (typeof value === 'function' || typeof value === 'symbol') return UNSAVED;
  if (typeof value !== 'object') return typeof value;
  if (Array.isArray(value)) return 'array';
  if (isPlainObject(value)) return Object.getPrototypeOf(value) ? 'object' : 'dictionary';
  if (isMap(value)) return 'Map';
  if (isSet(value)) return 'Set';
  if (isDate(value)) return 'Date';
  if (LargeMap.storeOf(value) !== undefined) return 'LargeMap';
  const { name } = value.constructor ?? {};
  return bytesIn(value) !== undefined && BINARIES.includes(name) ? name : UNSAVED;
}

export function isContainer(type: string): boolean {
  return CONTAINERS.includes(type);
}

/** Undefined unless the value is an `ArrayBuffer`, or a view of one. */
export function bytesIn(value: unknown): Buffer | undefined {
  if (isArrayBuffer(value)) return Buffer.from(value);
  if (!ArrayBuffer.isView(value)) return undefined;
  return Buffer.from(value.buffer, value.byteOffset, value.byteLength);
}

/** An array gives a list only if it has holes or named properties. */
export function keysIn(container: object): Iterable<unknown> {
  if (!Array.isArray(container)) {
    const isKeyed = ['Map', 'Set'].includes(typeOf(container));
    return isKeyed ? (container as Set<unknown>).keys() : Object.keys(container);
  }
  return isDense(container) ? indexesBelow(container.length) : Object.keys(container);
}

function* indexesBelow(length: number): Generator<string, void> {
  for (let at = 0; at < length; at++) yield String(at);
}

/** Runs no getter. */
export function fieldOf(owner: unknown, key: string): unknown {
  return Object.getOwnPropertyDescriptor(owner, key)?.value;
}

export function hasField(owner: unknown, key: string): boolean {
  return Object.prototype.propertyIsEnumerable.call(owner, key);
}
