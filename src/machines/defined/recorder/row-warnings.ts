// Warns of what a transaction may do, but probably has not meant to do.
import { isObject } from '../../../lib/check-arguments.ts';
import { decodeEntryValue, decodeKey } from '../large-map/entry-codec.ts';
import { indexScope } from '../large-map/index-scope.ts';
import { NAN } from '../slices/slice-writer.ts';
import { DRAFT } from '../slices/state-walk.ts';
import type { RowChange } from './change-format.ts';
import { type Fields, pathOfRow, type Shape, tableShapeOf } from './shapes.ts';
import { partsIn } from './watched-value.ts';

/** A quick test of encoded changes. Other values may contain the same bytes. */
export function mayHoldNaN(bytes: Uint8Array, length: number = bytes.length): boolean {
  const first = NAN[0];
  const second = NAN[1];
  for (let at = length - NAN.length; at >= 0; at--) {
    if (bytes[at] === first && bytes[at + 1] === second) return true;
  }
  return false;
}

/** `state` is the draft that has these changes. */
export function warnOfNaN(
  state: unknown,
  changes: readonly RowChange[],
  hasConstraint: (field: string | null) => boolean,
): void {
  for (const change of changes) {
    if (change.kind !== 'put' && change.kind !== 'putEntry') continue;
    const [key, row] =
      change.kind === 'put'
        ? [change.key, change.row]
        : [decodeKey(change.entry, 0), decodeEntryValue(change.entry, 0, false)];
    if (!partsIn([key, row]).includes(Number.NaN)) continue;
    const table = change.field === null ? state : (state as Fields)[change.field];
    const shape = tableShapeOf(table) ?? (change.field === null ? 'record' : 'object');
    const field = shape === 'record' ? (key as string) : change.field;
    if (!hasConstraint(field)) warnOfNaNRow(field, shape, key);
  }
}

export function warnOfNaNRow(field: string | null, shape: Shape, key: unknown): void {
  const message =
    `the row ${pathOfRow(field, shape, key)} is stored with NaN, which usually comes from a ` +
    'missing field or input. A rule in the option constraints can refuse such a row';
  indexScope()?.warn(`NaN ${field}`, message);
}

/** An arrow function such as `(map) => map.set(key, value)` returns its table by accident. */
export function warnOfReturnedTable(command: string, result: unknown, state: unknown): void {
  if (!isObject(result) || !(result === state || DRAFT in result)) return;
  const message =
    `the command '${command}' returns a whole table or the state, as set and add do. Each call ` +
    'logs all of those rows, and fails once they exceed limits.maxCommandBytes. Return nothing, ' +
    'or only what the caller needs';
  indexScope()?.warn(`returned table ${command}`, message);
}
