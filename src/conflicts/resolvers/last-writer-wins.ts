import { checkOptions, FUNCTION } from '../../lib/check-arguments.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import type { Conflict } from '../conflict.ts';
import { endsLeaseOf } from '../ends-lease.ts';
import type { DeterministicResolver, Resolution } from '../resolver.ts';
import { newerSide, otherSide } from '../sides.ts';

/** The options of `lastWriterWins`. */
export interface LastWriterWinsOptions<V> {
  /**
   * Returns a number for a version's content. The version with the greater number wins, and the
   * later version if both are equal. The content of a deleted key is undefined. Default: only the
   * time of the versions counts.
   */
  readonly by?: (content: V | undefined) => number;
}

/**
 * The later version wins. All sites agree, in whatever order and however often they exchange
 * versions.
 */
export function lastWriterWins<V>(
  options: LastWriterWinsOptions<V> = {},
): DeterministicResolver<V> {
  checkOptions('lastWriterWins', options, { by: FUNCTION });
  const { by = () => 0 } = options;
  return {
    name: 'lastWriterWins',
    signature: options.by === undefined ? 'lastWriterWins' : 'lastWriterWins(by)',
    deterministic: true,
    resolve: (conflict) => decide(conflict, by),
  };
}

function decide<V>(conflict: Conflict<V>, by: (content: V | undefined) => number): Resolution<V> {
  const source = by(conflict.source.content);
  const target = by(conflict.target.content);
  if (Number.isNaN(source - target) && source !== target) {
    throw invalidArgument("its option 'by' did not return a number");
  }
  if (source !== target) return { type: source > target ? 'source' : 'target' };
  const newer = newerSide(conflict);
  // A site of 0.5.0 keeps the newer side. If this site merely chose the other side, both would know
  // both writes, and would differ for ever. A new deletion reaches that site.
  const hasEnded = endsLeaseOf(conflict[otherSide(newer)], conflict[newer]);
  return hasEnded ? { type: 'merged', value: undefined } : { type: newer };
}
