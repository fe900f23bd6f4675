// Equal contents that were written independently are no conflict. One of the two writes is kept.
import type { Version } from '../versions/index.ts';
import { idOf } from './conflict-detector.ts';
import { decide } from './decide.ts';
import type { ConflictResolver } from './resolver.ts';
import { newerSide, type Side } from './sides.ts';

/**
 * Returns the side that the resolver would choose, or the later one if the resolver chooses neither
 * or is not deterministic. With a rule of its own instead, this could contradict a resolver that
 * prefers certain sites, and the sites would never agree.
 *
 * @internal
 */
export function sideOfEqual<V>(
  resolver: ConflictResolver<V>,
  source: Version<V>,
  target: Version<V>,
): Side {
  const { key, namespace } = source;
  const type = 'concurrentModification';
  const conflict = { id: idOf(target, source), type, namespace, key, source, target } as const;
  const later = newerSide(conflict);
  if (!resolver.deterministic) return later;
  try {
    const { type: side } = decide(resolver, conflict);
    return side === 'source' || side === 'target' ? side : later;
  } catch {
    return later;
  }
}
