// Refuses NaN, which usually comes from a missing field or input, and spoils every later sum.
import { isDate, isFloat32Array, isFloat64Array } from 'node:util/types';
import { decodeEntryValue, decodeKey } from '../values/large-map/entry-codec.ts';
import { NAN } from '../values/slices/slice-writer.ts';
import { BINARIES, BINARY } from '../values/slices/tags.ts';
import type { RowChange } from './change-format.ts';
import { RowError } from './refusals.ts';
import { type Fields, pathOfRow, type Shape, tableShapeOf } from './shapes.ts';
import { partsIn } from './watched-value.ts';

const FLOATS_32 = /* @__PURE__ */ BINARIES.indexOf('Float32Array');
const FLOATS_64 = /* @__PURE__ */ BINARIES.indexOf('Float64Array');
/** The bytes of NaN as a number or a Date, and those that begin an array of floats. */
const MARKS = [NAN, Buffer.of(BINARY, FLOATS_32), Buffer.of(BINARY, FLOATS_64)];

/** A quick test of encoded changes. Other values may contain the same bytes. */
export function mayHoldNaN(bytes: Uint8Array, length: number = bytes.length): boolean {
  const first = NAN[0];
  const second = NAN[1];
  for (let at = length - 2; at >= 0; at--) {
    const byte = bytes[at];
    if (byte === first && bytes[at + 1] === second) return true;
    if (byte !== BINARY) continue;
    if (bytes[at + 1] === FLOATS_32 || bytes[at + 1] === FLOATS_64) return true;
  }
  return false;
}

/** Like `mayHoldNaN`, and faster for the many bytes of a page. */
export function pageMayHoldNaN(bytes: Buffer): boolean {
  return MARKS.some((mark) => bytes.includes(mark));
}

/** `state` is the draft that has these changes. */
export function refuseNaN(state: unknown, changes: readonly RowChange[]): void {
  for (const change of changes) {
    if (change.kind !== 'put' && change.kind !== 'putEntry') continue;
    const { field } = change;
    const [key, row] =
      change.kind === 'put'
        ? [change.key, change.row]
        : [decodeKey(change.entry, 0), decodeEntryValue(change.entry, 0, false)];
    const table = field === null ? state : (state as Fields)[field];
    refuseNaNRow(field, tableShapeOf(table) ?? (field === null ? 'record' : 'object'), key, row);
  }
}

export function refuseNaNRow(field: string | null, shape: Shape, key: unknown, row: unknown): void {
  if (holdsNaN([key, row])) throw storedNaN(pathOfRow(field, shape, key));
}

/** For the input of a message or a timer. */
export function refuseNaNInput(input: unknown): void {
  if (holdsNaN(input)) throw storedNaN('the input of a message or a timer');
}

function holdsNaN(value: unknown): boolean {
  return partsIn(value).some((part) => {
    if (typeof part !== 'object') return Number.isNaN(part);
    if (isFloat64Array(part) || isFloat32Array(part)) return part.includes(Number.NaN);
    return isDate(part) && Number.isNaN(part.getTime());
  });
}

function storedNaN(subject: string): RowError {
  return new RowError(
    `${subject} would be stored with NaN or an invalid Date, which usually comes from a missing ` +
      'field or input. Check the operands, and store null for a missing value',
  );
}
