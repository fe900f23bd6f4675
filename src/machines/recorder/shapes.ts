// Tells apart the parts of a state, in any realm.
//
// A table is a Map, Set, array or LargeMap that is the state or a top-level field of it. Each entry
// of a table is a row, and so is any other top-level field. A plain object in such a field is read
// and logged by key too (`separate-rows.ts`), but rules and migrations see it as one value.
import { isArrayBuffer, isDate, isMap, isSet } from 'node:util/types';
import { classNameOf, isReadOnly, propertyStep, shownKey } from '../../encoding/msgpackr/index.ts';
import { isObject, isPlainObject } from '../../lib/check-arguments.ts';
import { LargeMap } from '../values/large-map/large-map.ts';
import { BINARIES } from '../values/slices/tags.ts';

export type TableType = 'array' | 'map' | 'set' | 'largeMap';
/** `object` is a record whose keys are its rows. `shapeOf` never returns it. */
export type Shape = TableType | 'object' | 'record' | 'date' | 'binary';
export type Fields = Record<string, unknown>;

/** Undefined for an instance of any other class. A draft has the shape of its table. */
export function shapeOf(value: object): Exclude<Shape, 'object'> | undefined {
  const prototype: object | null = Object.getPrototypeOf(value);
  if (prototype === Object.prototype) return 'record';
  if (prototype === Array.prototype && Array.isArray(value)) return 'array';
  if (prototype === Map.prototype && isMap(value)) return 'map';
  if (prototype === LargeMap.prototype && LargeMap.storeOf(value) !== undefined) return 'largeMap';
  const name = classNameOf(value);
  if (Array.isArray(value)) return name === 'Array' ? 'array' : undefined;
  if (name === 'Map' && isMap(value)) return 'map';
  if (name === 'Set' && isSet(value)) return 'set';
  if (name === 'Date' && isDate(value)) return 'date';
  if (LargeMap.storeOf(value) !== undefined) return 'largeMap';
  if (isPlainObject(value)) return 'record';
  const isBinary = ArrayBuffer.isView(value) || isArrayBuffer(value);
  return isBinary && BINARIES.includes(name as string) ? 'binary' : undefined;
}

/** Undefined unless the value is a table when a top-level field holds it. */
export function tableShapeOf(value: unknown): TableType | undefined {
  const shape = isObject(value) ? shapeOf(value) : undefined;
  return shape === 'record' || shape === 'date' || shape === 'binary' ? undefined : shape;
}

/** True for an object that two rows may be given. Each row then gets a copy. */
export function isShareable(value: object): boolean {
  const shape = shapeOf(value);
  if (shape === 'date' || isReadOnly(value)) return true;
  return (shape === 'record' || shape === 'array') && Object.isFrozen(value);
}

/** The field null stands for the state itself. */
export function pathOfTable(field: string | null): string {
  return field === null ? 'state' : `state${propertyStep(field)}`;
}

export function pathOfRow(field: string | null, shape: Shape, key: unknown): string {
  if (shape === 'record') return pathOfTable(key as string);
  if (shape === 'object') return pathOfTable(field) + propertyStep(key as string);
  return pathOfTable(field) + (shape === 'array' ? `[${key}]` : `.get(${shownKey(key)})`);
}

/** Returns -1 unless the key is the index of an array. */
export function indexIn(key: string | symbol): number {
  if (typeof key !== 'string') return -1;
  const index = Number(key) >>> 0;
  return String(index) === key && index < 2 ** 32 - 1 ? index : -1;
}

/** Undefined if the array has a hole or a named property. Unlike `isDense`, it ignores symbols. */
export function itemsOf(array: readonly unknown[]): unknown[] | undefined {
  const items = Object.values(array);
  if (items.length !== array.length) return undefined;
  for (let at = 0; at < items.length; at++) if (!(at in array)) return undefined;
  return items;
}

export function setField(owner: object, key: string, value: unknown): void {
  if (key !== '__proto__') (owner as Fields)[key] = value;
  else {
    // An assignment would set the prototype.
    const property = { value, writable: true, enumerable: true, configurable: true };
    Object.defineProperty(owner, key, property);
  }
}

export function bytesIn(binary: object): Uint8Array {
  if (!ArrayBuffer.isView(binary)) return new Uint8Array(binary as ArrayBuffer);
  return new Uint8Array(binary.buffer, binary.byteOffset, binary.byteLength);
}
