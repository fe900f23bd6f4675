// Two sites may have resolved the same writes in two ways. Nothing is left to merge then, so one of
// the two versions is kept, whatever the resolver says. Otherwise the sites would go on forever.
import type { Labelled, Version } from '../versions/index.ts';
import { includes, writesIn } from '../versions/internal.ts';
import { newerSide, type Side } from './sides.ts';

/**
 * Returns the side that contains all writes of the other one, or the later version if both contain
 * the same writes. Returns undefined if each side has a write that the other one lacks: a resolver
 * has to decide then.
 *
 * @internal
 */
export function sideOfKnown(source: Version<unknown>, target: Version<unknown>): Side | undefined {
  const isSourceKnown = isKnownTo(target, source);
  const isTargetKnown = isKnownTo(source, target);
  if (isSourceKnown && isTargetKnown) return newerSide({ source, target });
  if (isSourceKnown) return 'target';
  return isTargetKnown ? 'source' : undefined;
}

function isKnownTo(version: Labelled, other: Labelled): boolean {
  return includes(version.stamp.ctx, writesIn(other));
}
