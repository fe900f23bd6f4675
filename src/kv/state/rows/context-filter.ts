// Finds the rows whose context reaches beyond a revision of one site. Decoding a million rows would
// block the member for seconds, so the filter reads their bytes, and decodes only likely rows.
import { encodeWtf8 } from '../../../lib/encodings.ts';
import type { SiteId } from '../../../versions/index.ts';
import type { RowCursor } from './row.ts';

/**
 * The first bytes that `MsgpackWriter` gives a revision. A byte below `FIXED_END` is the number.
 */
const [FIXED_END, FLOAT64, UINT8, UINT16, UINT32] = [0x80, 0xcb, 0xcc, 0xcd, 0xce];

export function contextFilter(site: SiteId, revision: number): (row: RowCursor) => boolean {
  const id = encodeWtf8(site);
  const steps = new Uint16Array(256).fill(id.length);
  for (const [at, byte] of id.subarray(0, -1).entries()) steps[byte] = id.length - 1 - at;
  return (row) => {
    if (!row.isObject) {
      if (row.dot > revision && row.attributes.site === site) return true;
      if (row.isPlain || !hasGreaterAfter(row, id, steps, revision)) return false;
    }
    return (row.version().stamp.ctx[site] ?? 0) > revision;
  };
}

/**
 * A context with several sites is a map in the extras, where a site's revision follows its id. This
 * is Horspool's search: `steps` says for each byte how much later the id can end at the earliest.
 */
function hasGreaterAfter(
  row: RowCursor,
  id: Uint8Array,
  steps: Uint16Array,
  revision: number,
): boolean {
  const { bytes, view } = row.slab;
  const last = id.length - 1;
  const end = row.at + row.length;
  for (let at = row.extrasAt + last; at < end - 1; at += steps[bytes[at] as number] as number) {
    if (bytes[at] !== id[last] || !(numberAt(view, at + 1, end) > revision)) continue;
    let matched = 1;
    while (matched <= last && bytes[at - matched] === id[last - matched]) matched++;
    if (matched > last) return true;
  }
  return false;
}

/** 0 if no number begins at `at`, and ends before `end`. */
function numberAt(view: DataView, at: number, end: number): number {
  const first = view.getUint8(at);
  if (first < FIXED_END) return first;
  const room = end - at - 1;
  if (first === UINT8 && room >= 1) return view.getUint8(at + 1);
  if (first === UINT16 && room >= 2) return view.getUint16(at + 1);
  if (first === UINT32 && room >= 4) return view.getUint32(at + 1);
  return first === FLOAT64 && room >= 8 ? view.getFloat64(at + 1) : 0;
}
