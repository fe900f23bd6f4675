import { checkArgument, type Rule } from '../../lib/check-arguments.ts';
import { siteNameOf } from '../../versions/index.ts';
import type { DeterministicResolver } from '../resolver.ts';

const NAMES: Rule = {
  accepted: "names of sites without their epochs, such as ['eu', 'us']",
  accepts: (value) =>
    Array.isArray(value) && value.every((name) => typeof name === 'string' && !name.includes('@')),
};

/**
 * The version from the site that comes first in `names` wins, whatever the epoch. Sites that are
 * not in the list come last. Passes if both versions have the same rank.
 */
export function siteWins<V>(names: readonly string[]): DeterministicResolver<V> {
  checkArgument('siteWins: names', names, NAMES);
  const rankOf = (site: string): number => {
    const rank = names.indexOf(siteNameOf(site));
    return rank === -1 ? names.length : rank;
  };
  return {
    name: 'siteWins',
    signature: `siteWins(${names.join(', ')})`,
    deterministic: true,
    resolve: ({ source, target }) => {
      const order = rankOf(source.stamp.dot.site) - rankOf(target.stamp.dot.site);
      if (order === 0) return { type: 'passed', reason: 'same-rank' };
      return { type: order < 0 ? 'source' : 'target' };
    },
  };
}
