// Finds the marks of a version. A local write stores none, so that it costs nothing: its marks
// follow from a comparison with the versions before it, back to one that has marks.
import { decodeUtf8 } from '../../lib/encodings.ts';
import type { Vector, Version } from '../../versions/index.ts';
import { includes, isLastIn, isSameDot } from '../../versions/internal.ts';
import { isFields } from '../json.ts';
import { withDoubts } from './doubts.ts';
import { type Doubt, type MarkedObject, markChanges, markOf } from './field-marks.ts';
import { isMarked, readDoubts, readMarks } from './marks-label.ts';

/** @internal */
export interface MarksHistory {
  /** The stored versions before the one in question, the newest first. */
  readonly older: Iterable<Version>;
  /** True for a version that was written at this site. */
  readonly isLocal: (version: Version) => boolean;
}

/** The most versions, and bytes, that are compared. All older marks are vague. */
const MAX_VERSIONS = 1000;
const MAX_BYTES = 8 * 1024 * 1024;
/** As deep as the values of `jsonValues`. Only bytes from elsewhere can be deeper. */
const MAX_DEPTH = 1000;
const OPEN_OBJECT = 0x7b;
/** JSON may begin with white space, which is this byte and some lower ones. */
const SPACE = 0x20;

/** True if the version looks like a JSON object. It parses nothing. @internal */
export function mayHaveFields({ content, contentType = 'application/json' }: Version): boolean {
  if (content === undefined || contentType !== 'application/json') return false;
  let at = 0;
  while ((content[at] ?? OPEN_OBJECT) <= SPACE) at++;
  return content[at] === OPEN_OBJECT;
}

/** Undefined unless the version is a JSON object. @internal */
export function deriveMarks(version: Version, history: MarksHistory): MarkedObject | undefined {
  if (!mayHaveFields(version)) return undefined;
  let marked: MarkedObject | undefined;
  let previous: Version | undefined;
  for (const each of chainOf(version, history.older)) {
    const value = objectIn(each);
    marked = value && (readMarks(each, value) ?? markNext(each, value, previous, marked, history));
    previous = each;
  }
  return marked;
}

/** The doubts of a version that replaces `local`. It does not parse their contents. */
export function doubtsAfter(local: Version, remote: Version): readonly Doubt[] {
  return readDoubts(remote) ?? (follows(remote, local) ? [] : doubtsOfUnmarked(remote, []));
}

/** True if only the write or the decision of `next` lies between the two. @internal */
export function follows(next: Version, previous: Version): boolean {
  const { ctx, dot } = next.stamp;
  if (isSameDot(dot, previous.stamp.dot)) return next.checksum === previous.checksum;
  const [parent, other] = next.parents;
  if (parent === undefined || next.settled === true) return false;
  // A person who revises a decision has seen both sides, so that is a write like any other.
  const isByResolver = other !== undefined && !isLastIn(next, dot);
  if (isByResolver) return false;
  if (!isSameDot(parent, previous.stamp.dot)) return false;
  return includes({ ...previous.stamp.ctx, [dot.site]: dot.revision }, ctx);
}

/** The versions to compare, the oldest first. */
function chainOf(version: Version, older: Iterable<Version>): readonly Version[] {
  const chain = [version];
  if (isMarked(version)) return chain;
  let bytes = 0;
  for (const previous of older) {
    if (!follows(chain.at(-1) as Version, previous)) break;
    chain.push(previous);
    bytes += previous.content?.length ?? 0;
    if (!mayHaveFields(previous) || isMarked(previous)) break;
    if (chain.length > MAX_VERSIONS || bytes > MAX_BYTES) break;
  }
  return chain.reverse();
}

/** `before` has the marks of `previous`, if that is an object. */
function markNext(
  version: Version,
  value: unknown,
  previous: Version | undefined,
  before: MarkedObject | undefined,
  { isLocal }: MarksHistory,
): MarkedObject {
  const { parents, settled, stamp } = version;
  const isVague = previous === undefined && parents.length > 0;
  const root = markChanges(value, before?.root, markOf(stamp, isVague));
  const doubts = before?.doubts ?? [];
  const isWrite = settled !== true && (parents.length < 2 || previous !== undefined);
  const isOwnWrite = isWrite && isLocal(version);
  if (isOwnWrite) return { root, stamp, doubts };
  return { root, stamp, doubts: doubtsOfUnmarked(version, doubts, previous?.stamp.ctx) };
}

/** Any write that the version has seen since `merged` may have lost a conflict as a whole. */
function doubtsOfUnmarked(
  { parents, stamp: { ctx, dot } }: Version,
  doubts: readonly Doubt[],
  merged: Vector = {},
): readonly Doubt[] {
  // A key that only one site has written has never been in a conflict.
  if (Object.keys(ctx).length === 1) return doubts;
  const seen = { ...ctx, [dot.site]: parents.length === 0 ? 0 : dot.revision - 1 };
  return withDoubts(doubts, merged, seen);
}

function objectIn(version: Version): object | undefined {
  const { content } = version;
  if (content === undefined || !mayHaveFields(version)) return undefined;
  try {
    const value: unknown = JSON.parse(decodeUtf8(content));
    const isTooDeep = content.length > 2 * MAX_DEPTH && isDeeperThan(MAX_DEPTH, value);
    return isFields(value) && !isTooDeep ? value : undefined;
  } catch {
    return undefined;
  }
}

function isDeeperThan(depth: number, value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return depth === 0 || Object.values(value).some((part) => isDeeperThan(depth - 1, part));
}
