// A stamp says which other versions of its key a version knows. Clocks and version numbers cannot
// tell a site that is only behind from a site that has written concurrently; comparing stamps can.
import type { HybridTime } from './hybrid-clock.ts';
import {
  addVector,
  type Dot,
  includes,
  isSameDot,
  joinVectors,
  type SiteId,
  type Vector,
} from './vector.ts';

/** The causal metadata of a version: its dot, its version vector and its hybrid time. */
export interface Stamp {
  /** The write that made this version. */
  readonly dot: Dot;
  /**
   * All writes of this key that the version stands for: those that its writer had seen, and its
   * own.
   */
  readonly ctx: Vector;
  readonly hlc: HybridTime;
}

/** How one version relates to another. `behind`: the other one knows it, and knows more. */
export type Order = 'identical' | 'behind' | 'ahead' | 'concurrent';

/**
 * The stamp of a new write. `seen` has the stamp of the current version, or of both versions in a
 * merge.
 */
export function createStamp(dot: Dot, hlc: HybridTime, seen: readonly Stamp[]): Stamp {
  const ctx: Record<SiteId, number> = {};
  for (const stamp of seen) addVector(ctx, stamp.ctx);
  ctx[dot.site] = dot.revision;
  return { dot, ctx, hlc };
}

/** Compares the stamps of two versions of the same key. */
export function compareStamps(a: Stamp, b: Stamp): Order {
  const isKnown = includes(b.ctx, a.ctx);
  if (isKnown !== includes(a.ctx, b.ctx)) return isKnown ? 'behind' : 'ahead';
  // Each site may have resolved the same two writes in its own way. Then both versions know both.
  return isKnown && isSameDot(a.dot, b.dot) ? 'identical' : 'concurrent';
}

/**
 * The stamp of `kept` once it also stands for `other`. The winner of a conflict gets it, and so
 * does the later of two versions with equal contents. It needs no new write, so two sites that both
 * do it agree.
 */
export function absorbStamp(kept: Stamp, other: Stamp): Stamp {
  return { ...kept, ctx: joinVectors(kept.ctx, other.ctx) };
}

/**
 * Orders stamps the same way at every site, and each write after all that its writer had seen.
 *
 * @internal
 */
export function compareAges(a: Stamp, b: Stamp): number {
  if (a.hlc !== b.hlc) return a.hlc < b.hlc ? -1 : 1;
  if (a.dot.site !== b.dot.site) return a.dot.site < b.dot.site ? -1 : 1;
  return a.dot.revision - b.dot.revision;
}
