// The resolvers that a run may use. With `mixed`, the sites do not agree on one.
import {
  type Conflict,
  type ConflictResolver,
  type Resolution,
  resolvers,
} from '../../../src/conflicts/index.ts';
import type { Plan } from './plan.ts';

export const RESOLVERS: readonly string[] = ['default', 'later', 'both', 'sites', 'mixed', 'merge'];

/** Undefined for the default of the library. */
export function resolverOf(
  { objects, resolver }: Plan,
  site: string,
): ConflictResolver<unknown> | undefined {
  const later = resolvers.lastWriterWins<unknown>();
  switch (resolver) {
    case 'old':
      // The default of earlier releases, which needs an ancestor and sends no field marks.
      return site === 'eu' || site === 'za'
        ? resolvers.chain<unknown>(resolvers.threeWayJson({ onOverlap: later }), later)
        : undefined;
    case 'later':
      return later;
    case 'both':
      return resolvers.keepBoth<unknown>();
    case 'sites':
      return resolvers.chain<unknown>(resolvers.siteWins<unknown>(['us', 'ap']), later);
    case 'mixed':
      if (site === 'eu') return resolvers.acceptTarget<unknown>();
      return objects === undefined ? later : undefined;
    case 'merge':
      return resolvers.custom<unknown>('join', joined, { deterministic: true });
    default:
      return undefined;
  }
}

/** Users write strings, and a merge is a list of them. */
function joined({ source, target }: Conflict<unknown>): Resolution<unknown> {
  const values = [source.content, target.content].flat().filter((value) => value !== undefined);
  return { type: 'merged', value: [...new Set(values)].sort() };
}
