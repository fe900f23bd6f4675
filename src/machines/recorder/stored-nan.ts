// Refuses NaN, which usually comes from a missing field or input, and spoils every later sum.
import { decodeEntryValue, decodeKey } from '../values/large-map/entry-codec.ts';
import { NAN } from '../values/slices/slice-writer.ts';
import type { RowChange } from './change-format.ts';
import { RowError } from './refusals.ts';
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
  if (!partsIn([key, row]).includes(Number.NaN)) return;
  throw new RowError(
    `${pathOfRow(field, shape, key)} would be stored with NaN, which usually comes from a ` +
      'missing field or input. Check the operands, and store null for a missing number',
  );
}
