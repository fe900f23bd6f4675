// Tells which writes a merge stands for. A merge by a resolver is a write with a dot of its own,
// but it contains nothing new for a site that knows the writes behind it. If sites could not tell,
// they would merge each other's merges forever, and they would not find the common ancestor of two
// merges that were made independently. So a merge carries a label that names the writes behind it.
// A person's decision has no such label, because it is news to every site.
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

/**
 * The fields of a version that these functions need.
 *
 * @internal
 */
export interface Labelled {
  readonly stamp: Stamp;
  readonly kind?: VersionKind;
  readonly labels?: Readonly<Record<string, string>>;
}

const LABEL = 'merge-of';
/** In characters. A label has at most 1024 bytes, and a character has at most three. */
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
 * The labels for a resolver's merge of `a` and `b`. It has none if its sites are too many for one.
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
  const label = texts.join(' ');
  return label.length <= MAX_LABEL ? { [LABEL]: label } : {};
}

/**
 * The labels of a merge once its writes have other dots. A write is left out if `other` returns
 * undefined for it.
 *
 * @internal
 */
export function withOtherWrites(
  labels: Readonly<Record<string, string>>,
  other: (dot: Dot) => Dot | undefined,
): Readonly<Record<string, string>> {
  const { [LABEL]: label, ...rest } = labels;
  if (label === undefined || !WRITES.test(label)) return labels;
  const texts = label.split(' ').flatMap((text) => {
    const dot = other(dotIn(text));
    return dot === undefined ? [] : [dotText(dot) + (text.endsWith('*') ? '*' : '')];
  });
  const changed = texts.join(' ');
  return changed === '' || changed.length > MAX_LABEL ? rest : { ...rest, [LABEL]: changed };
}

function textsIn({ kind, labels }: Labelled): readonly string[] | undefined {
  const label = kind === 'merge' ? labels?.[LABEL] : undefined;
  return label !== undefined && WRITES.test(label) ? label.split(' ') : undefined;
}

function dotIn(text: string): Dot {
  const at = text.lastIndexOf(':');
  return { site: text.slice(0, at), revision: Number.parseInt(text.slice(at + 1), 10) };
}
