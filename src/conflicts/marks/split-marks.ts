// Moves the field marks of a run that has become an epoch to that epoch. It edits the numbers that
// `marks-label.ts` describes, and so needs neither the content nor the rules for its lists.
import type { Split } from '../../versions/internal.ts';
import {
  FORMAT,
  freeLabels,
  hasFormat,
  hashOf,
  inLabels,
  LABEL_BYTES,
  type Labels,
  textIn,
  withoutMarks,
} from './marks-label.ts';
import { NumberReader, numbersToText } from './number-text.ts';

type Numbers = readonly number[];

interface SiteMarks {
  readonly hash: number;
  readonly revision: number;
  /** Each has the revision after which it begins, and its last revision. */
  readonly doubts: readonly Numbers[];
  /** Each begins with the distance of its revision from that of the write before. */
  readonly writes: readonly Numbers[];
}

interface StoredMarks {
  /** The numbers before the sites. */
  readonly start: Numbers;
  readonly sites: readonly SiteMarks[];
  readonly parts: Numbers;
}

/** Marks that no longer fit are left out. Readers then derive them, as for a local write. */
export function withSplitMarks(labels: Labels, split: Split): Labels {
  const text = textIn(labels);
  const marks = hasFormat(text) ? readNumbers(text) : undefined;
  if (marks === undefined) return labels;
  const sites = marks.sites.flatMap((site) => splitSite(site, split));
  const changed = text.slice(0, FORMAT.length) + numbersToText(numbersOf({ ...marks, sites }));
  const fits = changed.length <= freeLabels(labels) * LABEL_BYTES;
  return { ...withoutMarks(labels), ...(fits && inLabels(changed)) };
}

/**
 * The branch directly follows its former site, so the writes keep their numbers and their times.
 */
function splitSite(site: SiteMarks, { from, since, to }: Split): readonly SiteMarks[] {
  const { doubts, hash, revision, writes } = site;
  if (hash !== hashOf(from) || revision <= since) return [site];
  const [earlier, later]: [Numbers[], Numbers[]] = [[], []];
  let at = 0;
  for (const write of writes) {
    at += write[0] ?? 0;
    if (at <= since) earlier.push(write);
    else later.push(later.length === 0 ? write.with(0, at) : write);
  }
  const clipped = (clip: (a: number, b: number) => number) =>
    doubts
      .map((range) => range.map((end) => clip(end, since)))
      .filter(([after = 0, upTo = 0]) => after < upTo);
  return [
    { hash, revision: since, doubts: clipped(Math.min), writes: earlier },
    { hash: hashOf(to), revision, doubts: clipped(Math.max), writes: later },
  ];
}

/** Undefined for a label of the writer's own that only begins like marks. */
function readNumbers(text: string): StoredMarks | undefined {
  const reader = new NumberReader(text, FORMAT.length);
  const read = (length: number) => Array.from({ length }, () => reader.next());
  try {
    const start = read(text.startsWith(FORMAT) ? 1 : 2);
    const heads = reader.list(() => {
      return { hash: reader.next(), revision: reader.next(), doubts: reader.list(() => read(2)) };
    });
    const sites = heads.map((head) => ({ ...head, writes: reader.list(() => read(3)) }));
    const parts: number[] = [];
    while (!reader.isAtEnd) parts.push(reader.next());
    return { start, sites, parts };
  } catch {
    return undefined;
  }
}

function numbersOf({ parts, sites, start }: StoredMarks): Numbers {
  return [
    ...start,
    sites.length,
    ...sites.flatMap(({ doubts, hash, revision }) => [
      hash,
      revision,
      doubts.length,
      ...doubts.flat(),
    ]),
    ...sites.flatMap(({ writes }) => [writes.length, ...writes.flat()]),
    ...parts,
  ];
}
