// Words the verdicts of `../rules/comparison.ts` for the log and for callers.
import { CoxswainError } from '../../errors.ts';
import { shellWord } from '../../lib/shell-word.ts';
import type { StateVerdict } from '../rules/index.ts';

export const ADVICE: string =
  'A command may depend only on the state, its input and its context, a query must not change ' +
  'the state, and changed behaviour needs a new version';
export const TRANSACTIONAL_ADVICE: string =
  'The members apply the same changes, so something else has changed a state: code that uses the ' +
  'state outside of a command, faulty memory, or a bug in coxswain';
export const PREVIOUS_ADVICE: string =
  'Give defineMachine the earlier definition as previous. Without it, calls wait while no member ' +
  'with the earlier code runs';

const HOW: Partial<Record<StateVerdict['basis'], string>> = {
  majority: 'that of a majority',
  proven: 'that of the code which was written for its version',
  answered: 'that of the code which has given the results',
  copies: 'that of a member which has computed it by itself',
};

/** What the log says about a verdict with winners. `start` names the machine and the entry. */
export function describeVerdict(
  start: string,
  { basis, isWhole, source }: StateVerdict,
  differing: readonly string[],
): string {
  const losers = differing.join(' and ');
  const how =
    basis === 'leader'
      ? 'between the members, and no majority is equal'
      : `on ${losers} from ${HOW[basis]}`;
  if (source !== undefined)
    return `${start} ${how}. The state of ${source} replaces that of ${losers}.`;
  const until = basis === 'proven' && !isWhole ? 'all voters have reported' : 'it can be saved';
  return `${start} ${how}. It cannot be repaired until ${until}.`;
}

export function describeUnproven(machine: string): string {
  return (
    `no running member has a state of the machine '${machine}' from the code of its version, and ` +
    'newer code has differed from that. Calls wait until such a member is back. If it has ' +
    'crashed, start it once with the earlier code, or with that definition as previous. To ' +
    `accept a state as it is, run: coxswain resolve ${shellWord(machine)}`
  );
}

export function disputeOf(machine: string, index: number, { sides }: StateVerdict): CoxswainError {
  const members = sides.map((ids) => ids.join(' and ')).join('; ');
  const message =
    `the machine '${machine}' is suspended since entry ${index}: two codes with one version have ` +
    `both given results, and their states differ (${members}). ` +
    `Both are kept. To see what differs and to choose one, run: ` +
    `coxswain resolve ${shellWord(machine)}`;
  return new CoxswainError('ERR_STATE_MACHINE', message, { outcome: 'not-applied', index });
}
