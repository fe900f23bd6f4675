// Tells which writes a merge stands for. A merge by a resolver is a write with a dot of its own,
// but it contains nothing new for a site that knows the writes behind it. If sites could not tell,
// they would merge each other's merges forever, and they would not find the common ancestor of two
// merges that were made independently. So a merge carries a label that names the writes behind it.
// A person's decision has no such label, because it is news to every site.
import { encodeUtf8 } from '../lib/encodings.ts';
import type { Stamp } from './stamp.ts';
import {
  covers,
  type Dot,
  dotText,
  isSameDot,
  joinVectors,
  type SiteId,
  type Vector,
} from './vector.ts';
import type { VersionKind } from './version.ts';
import { MAX_LABELS } from './version-limits.ts';

/** The fields of a version that tell which writes it stands for. */
export interface Labelled {
  readonly stamp: Stamp;
  readonly kind?: VersionKind;
  readonly labels?: Readonly<Record<string, string>>;
}

const LABEL = 'merge-of';
/**
 * A list that is too long for one label is split into `merge-of-1`, `merge-of-2` and so on. Earlier
 * releases ignore those, whereas they would take a first part in `merge-of` for the whole list.
 */
const PARTS = Array.from({ length: 48 }, (_, at) => `${LABEL}-${at + 1}`);
const LABEL_BYTES = 1024;
/** In characters: the longest label that `withOtherWrites` keeps. */
const MAX_LABEL = 340;
/** A star marks a write that none of the other writes in the label was based on. */
const WRITES = /^(\S+@\S+:[1-9]\d{0,14}\*?( |$))+$/;

/**
 * All writes that a version stands for. A merge by a resolver is not one of its own writes.
 *
 * @internal
 */
export function writesIn(version: Labelled): Vector {
  const writes: Record<SiteId, number> = {};
  const texts = textsIn(version);
  if (texts === undefined) return version.stamp.ctx;
  for (const text of texts) {
    const { revision, site } = dotIn(text);
    writes[site] = revision;
  }
  return writes;
}

/**
 * Is `dot` a write in this version that none of its other writes was based on?
 *
 * @internal
 */
export function isLastIn(version: Labelled, dot: Dot): boolean {
  const texts = textsIn(version);
  return texts === undefined
    ? isSameDot(version.stamp.dot, dot)
    : texts.includes(`${dotText(dot)}*`);
}

/**
 * The labels for a resolver's merge of `a` and `b`. It has none beyond several hundred sites.
 *
 * @internal
 */
export function labelsOfMerge(a: Labelled, b: Labelled): Readonly<Record<string, string>> {
  const ofA = writesIn(a);
  const ofB = writesIn(b);
  const texts = Object.entries(joinVectors(ofA, ofB)).map(([site, revision]) => {
    const dot = { site, revision };
    const isLast = [a, b].every((version) => {
      return isLastIn(version, dot) || !covers(version === a ? ofA : ofB, dot);
    });
    return dotText(dot) + (isLast ? '*' : '');
  });
  return inLabels(texts);
}

/**
 * True if the labels name the writes behind the version.
 *
 * @internal
 */
export function isResolverMerge(version: Labelled): boolean {
  return textsIn(version) !== undefined;
}

/**
 * The labels of a merge once its writes have other dots. A write is left out if `other` returns
 * undefined for it. Machine versions before 13 use this, which handles only short lists.
 *
 * @internal
 */
export function withOtherWrites(
  labels: Readonly<Record<string, string>>,
  other: (dot: Dot) => Dot | undefined,
): Readonly<Record<string, string>> {
  const { [LABEL]: label, ...rest } = labels;
  if (label === undefined || !WRITES.test(label)) return labels;
  const changed = withOtherDots(label.split(' '), other).join(' ');
  return changed === '' || changed.length > MAX_LABEL ? rest : { ...rest, [LABEL]: changed };
}

/**
 * Like `withOtherWrites`, for a list of any length.
 *
 * @internal
 */
export function withOtherWritesInFull(
  labels: Readonly<Record<string, string>>,
  other: (dot: Dot) => Dot | undefined,
): Readonly<Record<string, string>> {
  const texts = textsInLabels(labels);
  if (texts === undefined) return labels;
  const rest = Object.entries(labels).filter(([name]) => name !== LABEL && !PARTS.includes(name));
  const changed = inLabels(withOtherDots(texts, other));
  const fits = rest.length + Object.keys(changed).length <= MAX_LABELS;
  return { ...Object.fromEntries(rest), ...(fits && changed) };
}

function withOtherDots(
  texts: readonly string[],
  other: (dot: Dot) => Dot | undefined,
): readonly string[] {
  return texts.flatMap((text) => {
    const dot = other(dotIn(text));
    return dot === undefined ? [] : [dotText(dot) + (text.endsWith('*') ? '*' : '')];
  });
}

function inLabels(texts: readonly string[]): Readonly<Record<string, string>> {
  const parts: string[][] = [];
  let room = 0;
  for (const text of texts) {
    const bytes = encodeUtf8(text).length + 1;
    if (bytes > room) {
      parts.push([]);
      room = LABEL_BYTES;
    }
    parts.at(-1)?.push(text);
    room -= bytes;
  }
  if (parts.length > PARTS.length) return {};
  const names = parts.length === 1 ? [LABEL] : PARTS;
  return Object.fromEntries(parts.map((part, at) => [names[at], part.join(' ')]));
}

function textsIn({ kind, labels, stamp }: Labelled): readonly string[] | undefined {
  if (kind !== 'merge' || labels === undefined) return undefined;
  const texts = textsInLabels(labels);
  if (LABEL in labels) return texts;
  // Before machine version 13, a new epoch renames dots in the stamp, but not in a split list.
  return texts?.every((text) => covers(stamp.ctx, dotIn(text))) ? texts : undefined;
}

function textsInLabels(labels: Readonly<Record<string, string>>): readonly string[] | undefined {
  const whole = labels[LABEL];
  const parts = whole === undefined ? PARTS.flatMap((name) => labels[name] ?? []) : [whole];
  const isList = parts.length > 0 && parts.every((part) => WRITES.test(part));
  return isList ? parts.join(' ').split(' ') : undefined;
}

function dotIn(text: string): Dot {
  const at = text.lastIndexOf(':');
  return { site: text.slice(0, at), revision: Number.parseInt(text.slice(at + 1), 10) };
}
