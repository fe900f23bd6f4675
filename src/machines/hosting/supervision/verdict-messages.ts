// Words the verdicts of `../../rules/comparison.ts` for the log and for callers.
import type { StateVerdict } from '../../../cluster/rules/index.ts';

export const ADVICE: string =
  'The members apply the same changes, so something else has changed a state: code that uses the ' +
  'state outside of a command, faulty memory, or a bug in coxswain';

const HOW: Partial<Record<StateVerdict['basis'], string>> = {
  majority: 'that of a majority',
  trusted: 'that of a member which no comparison has outvoted',
};

/** What the log says about a verdict with winners. `start` names the machine and the entry. */
export function describeVerdict(
  start: string,
  { basis, source }: StateVerdict,
  differing: readonly string[],
): string {
  const losers = differing.join(' and ');
  const how =
    basis === 'leader'
      ? 'between the members, and no majority is equal'
      : `on ${losers} from ${HOW[basis]}`;
  if (source !== undefined)
    return `${start} ${how}. The state of ${source} replaces that of ${losers}.`;
  return `${start} ${how}. It cannot be repaired until it can be saved.`;
}
