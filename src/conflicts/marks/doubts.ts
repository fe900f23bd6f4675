// Doubts: the writes that a version vector covers, although their fields may never have been
// merged into the value. `field-marks.ts` explains why they matter.
import type { Vector } from '../../versions/index.ts';
import type { Doubt, MarkedObject } from './field-marks.ts';

/** Older doubts are dropped. By then every peer has usually compared its own fields with them. */
const MAX_FOR_EACH_SITE = 8;

/** Adds a doubt about everything that `ctx` covers and `merged` does not. */
export function withDoubts(
  doubts: readonly Doubt[],
  merged: Vector,
  ctx: Vector,
): readonly Doubt[] {
  const added = Object.entries(ctx).flatMap(([site, upTo]) => {
    const after = merged[site] ?? 0;
    return upTo > after ? [{ site, after, upTo }] : [];
  });
  return added.length === 0 ? doubts : joined([...doubts, ...added]);
}

/** A doubt ends when the other side of a merge has contributed the fields of these writes. */
export function doubtsOfMerge(a: MarkedObject, b: MarkedObject): readonly Doubt[] {
  const left = (own: MarkedObject, { doubts, stamp }: MarkedObject) =>
    own.doubts.flatMap((doubt) => {
      if (doubts.some((other) => overlap(doubt, other))) return [doubt];
      const after = Math.max(doubt.after, stamp.ctx[doubt.site] ?? 0);
      return after < doubt.upTo ? [{ ...doubt, after }] : [];
    });
  return joined([...left(a, b), ...left(b, a)]);
}

function overlap(a: Doubt, b: Doubt): boolean {
  return a.site === b.site && a.after < b.upTo && b.after < a.upTo;
}

function joined(doubts: readonly Doubt[]): readonly Doubt[] {
  const bySite = new Map<string, Doubt[]>();
  for (const doubt of [...doubts].sort((a, b) => a.after - b.after)) {
    const own = bySite.get(doubt.site) ?? [];
    bySite.set(doubt.site, own);
    const last = own.at(-1);
    if (last === undefined || last.upTo < doubt.after) own.push(doubt);
    else own[own.length - 1] = { ...last, upTo: Math.max(last.upTo, doubt.upTo) };
  }
  return [...bySite.values()].flatMap((own) => own.slice(-MAX_FOR_EACH_SITE));
}
