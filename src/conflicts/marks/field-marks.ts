// Field marks: for each part of a JSON object, the write that last set it.
//
// Only the latest version of a key travels, so a site may lack the common ancestor of two versions.
// Their values alone do not say whether a field on one side was added there or removed on the
// other. Its mark does, as in an observed-remove set: if the other side's version vector covers the
// mark, that side has seen the field, and has removed it. Removed fields need no tombstones.
//
// That conclusion is wrong if the other side's vector grew without a merge of fields: an earlier
// release, or another resolver, lets one whole version win. A doubt names the writes of which that
// may be true. A mark in a doubted range never removes a field in silence.
import {
  type Dot,
  type HybridTime,
  hybridTimeMs,
  nextHybridTime,
  type Stamp,
} from '../../versions/index.ts';
import { covers } from '../../versions/internal.ts';
import { isEqual, isFields, isItems } from '../json.ts';

export interface FieldMark extends Dot {
  readonly hlc: HybridTime;
  /** The part was set by this write, or by an earlier one that it had seen. */
  readonly isVague: boolean;
}

/** A part of a value. The mark of an object names the write that made it an object. */
export interface MarkedPart {
  readonly value: unknown;
  readonly mark: FieldMark;
  /** Undefined unless the value is an object. A list is one part, unless it has items. */
  readonly fields: ReadonlyMap<string, MarkedPart> | undefined;
}

/** The writes of `site` after the revision `after`, up to the revision `upTo`. */
export interface Doubt {
  readonly site: string;
  readonly after: number;
  readonly upTo: number;
}

/** The content of one version, with its marks. @internal */
export interface MarkedObject {
  readonly root: MarkedPart;
  readonly stamp: Stamp;
  readonly doubts: readonly Doubt[];
}

/** What a mark is to the other side of a merge. The greater, the more reason to keep it. */
export const NEWS = { known: 0, doubted: 1, perhaps: 2, certain: 3 } as const;

const MAX_INHERITED_MS = 3_600_000;

/** Marks a value that was written over `before`. The parts that differ from it get `own`. */
export function markChanges(
  value: unknown,
  before: MarkedPart | undefined,
  own: FieldMark,
): MarkedPart {
  if (!isFields(value)) {
    if (before !== undefined && value === before.value) return before;
    const isSame = before !== undefined && isEqual(value, before.value);
    return { value, mark: isSame ? before.mark : own, fields: undefined };
  }
  const old = isItems(value) === isItems(before?.value) ? before : undefined;
  const fields = new Map<string, MarkedPart>();
  for (const name of Object.keys(value)) {
    fields.set(name, markChanges(value[name], old?.fields?.get(name), own));
  }
  return { value, mark: old?.fields === undefined ? own : old.mark, fields };
}

export function newsOfMark(mark: FieldMark, { doubts, stamp }: MarkedObject): number {
  if (!covers(stamp.ctx, mark)) return mark.isVague ? NEWS.perhaps : NEWS.certain;
  return isDoubted(mark, doubts) ? NEWS.doubted : NEWS.known;
}

export function isDoubted({ revision, site }: Dot, doubts: readonly Doubt[]): boolean {
  return doubts.some(
    (doubt) => doubt.site === site && revision > doubt.after && revision <= doubt.upTo,
  );
}

/** The strongest news in a part and all parts inside it. */
export function newsOf(part: MarkedPart, other: MarkedObject): number {
  return marksIn(part).reduce((most, mark) => Math.max(most, newsOfMark(mark, other)), 0);
}

/** The marks of a part and of all parts inside it, depth first and in the order of their names. */
export function marksIn(
  { fields, mark }: MarkedPart,
  marks: FieldMark[] = [],
): readonly FieldMark[] {
  marks.push(mark);
  if (fields === undefined) return marks;
  for (const name of [...fields.keys()].sort()) marksIn(fields.get(name) as MarkedPart, marks);
  return marks;
}

/**
 * Orders marks in the same way at every site. So a mark keeps its time even if that is later than
 * its version, which a site with another clock may have written.
 */
export function compareMarks(a: FieldMark, b: FieldMark): number {
  if (a.hlc !== b.hlc) return a.hlc < b.hlc ? -1 : 1;
  if (a.site !== b.site) return a.site < b.site ? -1 : 1;
  return a.revision - b.revision;
}

/** No write inherits such a time, which would decide the conflicts of its object until then. */
export function isFarAhead({ hlc }: FieldMark, of: Stamp): boolean {
  return hlc > of.hlc && hybridTimeMs(hlc) - hybridTimeMs(of.hlc) > MAX_INHERITED_MS;
}

/**
 * A merge relies on a write being later than the writes that it replaces. The time of its version
 * may not be, if the clocks of the sites differ.
 */
export function markAfter(stamp: Stamp, isVague: boolean, before?: MarkedPart): FieldMark {
  let latest = stamp.hlc;
  for (const mark of before === undefined ? [] : marksIn(before)) {
    if (mark.hlc > latest && !isFarAhead(mark, stamp)) latest = mark.hlc;
  }
  const own = markOf(stamp, isVague);
  return latest === stamp.hlc ? own : { ...own, hlc: nextHybridTime(latest, 0) };
}

export function markOf({ dot, hlc }: Stamp, isVague: boolean): FieldMark {
  return { site: dot.site, revision: dot.revision, hlc, isVague };
}
