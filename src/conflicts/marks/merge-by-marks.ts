// Merges two JSON objects by their field marks. A mark is known if the other side has seen it.
//
//   the field is                      result
//   an object on both sides           merged field by field
//   on one side only                  removed if all marks in it are known, else kept whole
//   different, one mark is known      the other one
//   different, neither is known       the later mark
//   two writes, both are known        removed: the later one can only have gone by a removal
//
// All sites must order the writes of a field alike. If one site let the later version win, and
// another the later mark, each write would lose somewhere, and the field would vanish or fall back
// to a replaced value. A removal has no mark, so it beats a change only if its time is certain.
//
// A vague or doubted mark proves nothing, so the common ancestor decides then. Without one, the
// field is kept, and the result lists it as a guess.
import { type Dot, type Stamp, siteNameOf } from '../../versions/index.ts';
import { branchPointOf, compareAges } from '../../versions/internal.ts';
import { Comparer, fieldOf, isItems, toItems } from '../json.ts';
import { doubtsOfMerge } from './doubts.ts';
import {
  compareMarks,
  type Doubt,
  type FieldMark,
  isDoubted,
  isFarAhead,
  type MarkedObject,
  type MarkedPart,
  marksIn,
  NEWS,
  newsOf,
  newsOfMark,
} from './field-marks.ts';
import { Guesses, type PartPath } from './guesses.ts';
import { alignedWith, hasRepeats, renumbered } from './repeated-items.ts';

/** @internal */
export interface Ancestor {
  readonly value: unknown;
  readonly dot?: Dot;
  /** Both sides were made from this very version. */
  readonly isExact: boolean;
  /** A field may be removed on the evidence of this ancestor, although that is a guess. */
  readonly mayRemove: boolean;
  /** The stamps of the sides that differ from the ancestor by one write. */
  readonly nextWrites: readonly Stamp[];
}

/** @internal */
export interface MergedObject {
  readonly root: MarkedPart;
  readonly doubts: readonly Doubt[];
  /** A change of one side is not in the result, or may not be. */
  readonly hasLoser: boolean;
  /** JSON Pointers. */
  readonly guesses: readonly string[];
}

/** One side's view of a field. */
interface FieldSide {
  readonly side: MarkedObject;
  readonly part: MarkedPart | undefined;
  readonly news: number;
}

/** The result does not depend on the order of `a` and `b`. @internal */
export function mergeByMarks(a: MarkedObject, b: MarkedObject, ancestor?: Ancestor): MergedObject {
  const merge = new MarkMerge(a, b, ancestor);
  const root = merge.at(a.root, b.root, ancestor?.value, undefined) as MarkedPart;
  const guesses = merge.guesses.pointers;
  const hasLoser = merge.hasLoser || guesses.length > 0;
  return { root, doubts: doubtsOfMerge(a, b), hasLoser, guesses };
}

class MarkMerge {
  readonly guesses = new Guesses();
  hasLoser = false;
  readonly #a: MarkedObject;
  readonly #b: MarkedObject;
  readonly #ancestor: Ancestor | undefined;
  readonly #comparer = new Comparer();

  constructor(a: MarkedObject, b: MarkedObject, ancestor: Ancestor | undefined) {
    this.#a = a;
    this.#b = b;
    this.#ancestor = ancestor;
  }

  /** `base` is the field in the ancestor. Returns undefined to remove the field. */
  at(
    x: MarkedPart | undefined,
    y: MarkedPart | undefined,
    base: unknown,
    path: PartPath,
  ): MarkedPart | undefined {
    if (
      x?.fields !== undefined &&
      y?.fields !== undefined &&
      isItems(x.value) === isItems(y.value)
    ) {
      if (!isItems(x.value) || ![x, y].some(hasRepeats)) return this.#ofFields(x, y, base, path);
      const merged =
        compareAges(this.#a.stamp, this.#b.stamp) < 0
          ? this.#ofFields(x, alignedWith(x, y), base, path)
          : this.#ofFields(alignedWith(y, x), y, base, path);
      return merged && renumbered(merged);
    }
    if (x && y && this.#areBothGone(x, y)) {
      this.hasLoser = true;
      return undefined;
    }
    if (x && y && this.#comparer.isEqual(x.value, y.value)) {
      const kept = this.#ofEqual(x, y);
      const [dropped, side, other] = kept === x ? [y, this.#a, this.#b] : [x, this.#b, this.#a];
      // The other side may have removed the kept write, which would now outlive the dropped one.
      const isGuess = !mayShareHistory(x.mark, y.mark) && mayBeReissued(kept, other);
      if (isGuess) this.guesses.add(path);
      return winnerOver(kept, dropped, side);
    }
    const ofA = { side: this.#a, part: x, news: this.#newsFor(this.#b, x, base) };
    const ofB = { side: this.#b, part: y, news: this.#newsFor(this.#a, y, base) };
    const [first, second] = isStronger(ofA, ofB) ? [ofA, ofB] : [ofB, ofA];
    return second.part === undefined
      ? this.#ofOneSide(first, second, base, path)
      : this.#ofDifferent(first, second, base, path);
  }

  #ofFields(x: MarkedPart, y: MarkedPart, base: unknown, path: PartPath): MarkedPart | undefined {
    const fields = new Map<string, MarkedPart>();
    const isItem = isItems(x.value);
    const names = isItem
      ? this.#orderOfItems(x, y)
      : [...(x.fields?.keys() ?? []), ...(y.fields?.keys() ?? [])];
    for (const name of new Set(names)) {
      const step = { name, parent: path, isItem };
      const part = this.at(x.fields?.get(name), y.fields?.get(name), fieldOf(base, name), step);
      if (part !== undefined) fields.set(name, part);
    }
    // Two sites have created this object, and each side has removed the other side's.
    if (path !== undefined && this.#areBothDropped(x.mark, y.mark)) {
      this.hasLoser ||= fields.size === 0;
      if (fields.size === 0) return undefined;
      if (path.isItem) this.#keepEqualFields(x, y, fields);
    }
    const values = [...fields].map(([name, part]) => [name, part.value] as const);
    const value = isItem ? toItems(values) : Object.fromEntries(values);
    return { value, mark: this.#ofEqual(x, y).mark, fields };
  }

  /** The items of the earlier side come first, in their order. */
  #orderOfItems(x: MarkedPart, y: MarkedPart): readonly string[] {
    const lists = compareAges(this.#a.stamp, this.#b.stamp) < 0 ? [x, y] : [y, x];
    return lists.flatMap(({ value }) => Object.keys(value as object));
  }

  /** A side that was made from the ancestor, field by field, has seen all that the ancestor has. */
  #newsFor(other: MarkedObject, part: MarkedPart | undefined, base: unknown): number {
    if (part === undefined) return -1;
    const news = newsOf(part, other);
    const { dot, isExact } = this.#ancestor ?? {};
    if (news !== NEWS.doubted || !isExact || !dot || isDoubted(dot, other.doubts)) return news;
    return this.#comparer.isEqual(part.value, base) ? NEWS.known : news;
  }

  /** Each side has seen the write that the other one holds, and no longer has it. */
  #areBothGone(x: MarkedPart, y: MarkedPart): boolean {
    return x.fields === undefined && y.fields === undefined && this.#areBothDropped(x.mark, y.mark);
  }

  #areBothDropped(ofX: FieldMark, ofY: FieldMark): boolean {
    if (ofX.isVague || ofY.isVague || mayShareHistory(ofX, ofY)) return false;
    // A write from a clock that was far ahead may have gone by a write with an earlier time.
    if (isFarAhead(ofX, this.#b.stamp) || isFarAhead(ofY, this.#a.stamp)) return false;
    return newsOfMark(ofX, this.#b) === NEWS.known && newsOfMark(ofY, this.#a) === NEWS.known;
  }

  /** An item that stays because of a later change must not lose the field that identifies it. */
  #keepEqualFields(x: MarkedPart, y: MarkedPart, fields: Map<string, MarkedPart>): void {
    for (const [name, part] of x.fields ?? []) {
      const other = y.fields?.get(name);
      if (other === undefined || !this.#comparer.isEqual(part.value, other.value)) continue;
      if (!fields.has(name)) fields.set(name, this.#ofEqual(part, other));
    }
  }

  /** Equal values keep the mark that would have won if they differed. */
  #ofEqual(x: MarkedPart, y: MarkedPart): MarkedPart {
    if (compareMarks(x.mark, y.mark) === 0) return x.mark.isVague ? x : y;
    const [ofX, ofY] = [newsOfMark(x.mark, this.#b), newsOfMark(y.mark, this.#a)];
    return isPreferred(ofX, x.mark, ofY, y.mark) ? x : y;
  }

  #ofOneSide(
    has: FieldSide,
    lacks: FieldSide,
    base: unknown,
    path: PartPath,
  ): MarkedPart | undefined {
    const { news, part } = has;
    if (news === NEWS.known || part === undefined) return undefined;
    const ancestor = this.#ancestor;
    const isSure = news === NEWS.certain || (news === NEWS.perhaps && ancestor?.isExact === true);
    if (!isSure || mayBeReissued(part, lacks.side)) this.guesses.add(path);
    if (ancestor === undefined || base === undefined) return part;
    if (!isSure && !ancestor.mayRemove) return part;
    if (news !== NEWS.certain && this.#comparer.isEqual(part.value, base)) return undefined;
    this.hasLoser = true;
    const { stamp } = lacks.side;
    const isLater = compareAges(stamp, has.side.stamp) > 0 && stamp.hlc >= latestIn(part).hlc;
    return isLater && ancestor.isExact && ancestor.nextWrites.includes(stamp) ? undefined : part;
  }

  #ofDifferent(
    first: FieldSide,
    second: FieldSide,
    base: unknown,
    path: PartPath,
  ): MarkedPart | undefined {
    const isReissued =
      mayBeReissued(first.part, second.side) || mayBeReissued(second.part, first.side);
    if (isReissued) this.guesses.add(path);
    if (first.news >= NEWS.perhaps && second.news === NEWS.known) return partOver(first, second);
    const ancestor = this.#ancestor;
    const areChanged = second.news === NEWS.certain;
    const isSure = areChanged || (second.news === NEWS.perhaps && ancestor?.isExact === true);
    if (!isSure && !isReissued) this.guesses.add(path);
    if (ancestor !== undefined && !areChanged && first.news >= NEWS.perhaps) {
      if (this.#comparer.isEqual(second.part?.value, base)) return partOver(first, second);
      const isUnchanged = this.#comparer.isEqual(first.part?.value, base);
      if (isUnchanged && first.news === NEWS.perhaps) return partOver(second, first);
    }
    // The ancestor shows that both sides have changed the field, but not which change was later.
    const [winner, loser] = [first.part as MarkedPart, second.part as MarkedPart];
    if (compareMarks(latestIn(winner), latestIn(loser)) < 0) this.guesses.add(path);
    this.hasLoser = true;
    return partOver(first, second);
  }
}

/**
 * A write that beats a later one becomes vague, unless its side had dropped that one already.
 * Another site may decide the other way, and two exact marks would then read as a removal. The
 * vague mark keeps the later time, so that the same holds for a write that replaces it in turn.
 */
function winnerOver(winner: MarkedPart, loser: MarkedPart, side: MarkedObject): MarkedPart {
  const { fields, mark } = winner;
  if (fields !== undefined || compareMarks(mark, loser.mark) >= 0) return winner;
  if (!loser.mark.isVague && newsOfMark(loser.mark, side) === NEWS.known) return winner;
  return { ...winner, mark: { ...mark, hlc: loser.mark.hlc, isVague: true } };
}

function partOver({ part, side }: FieldSide, loser: FieldSide): MarkedPart {
  return winnerOver(part as MarkedPart, loser.part as MarkedPart, side);
}

function isStronger(x: FieldSide, y: FieldSide): boolean {
  if (x.news !== y.news || x.part === undefined || y.part === undefined) return x.news > y.news;
  const [ofX, ofY] = [latestIn(x.part), latestIn(y.part)];
  if (compareMarks(ofX, ofY) === 0) return compareAges(x.side.stamp, y.side.stamp) > 0;
  return isPreferred(x.news, ofX, y.news, ofY);
}

function isPreferred(ofX: number, x: FieldMark, ofY: number, y: FieldMark): boolean {
  if (ofX !== ofY) return ofX > ofY;
  const isLater = compareMarks(x, y) > 0;
  return ofX === NEWS.known ? !isLater : isLater;
}

function latestIn(part: MarkedPart): FieldMark {
  return marksIn(part).reduce((latest, mark) => (compareMarks(mark, latest) > 0 ? mark : latest));
}

/**
 * After a new epoch, one write of a site may have two dots. But a branch and the other histories
 * of its site are independent writers.
 */
function mayShareHistory(x: FieldMark, y: FieldMark): boolean {
  if (siteNameOf(x.site) !== siteNameOf(y.site)) return false;
  if (x.site === y.site || (x.revision === y.revision && x.hlc === y.hlc)) return true;
  return branchPointOf(x.site) === undefined && branchPointOf(y.site) === undefined;
}

/**
 * A restored site gives its latest writes the dots of a new epoch, with the same revisions. The
 * other side may have seen such a write under its old dot, and changed or removed the field.
 * A split reissues nothing: a branch and the epoch that it has left share only revision numbers.
 */
function mayBeReissued(part: MarkedPart | undefined, { stamp }: MarkedObject): boolean {
  if (part === undefined) return false;
  const seen = Object.entries(stamp.ctx);
  return marksIn(part).some(({ revision, site }) => {
    if (revision <= (stamp.ctx[site] ?? 0)) return false;
    if (branchPointOf(site) !== undefined) return false;
    const name = siteNameOf(site);
    return seen.some(([other, last]) => {
      const isBranchOfSite = site in stamp.ctx && branchPointOf(other) !== undefined;
      return last >= revision && siteNameOf(other) === name && !isBranchOfSite;
    });
  });
}
