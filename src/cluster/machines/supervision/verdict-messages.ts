// Words the verdicts of `../../rules/comparison.ts` for the log and for callers.
import { CoxswainError } from '../../../errors.ts';
import { shellWord } from '../../../lib/shell-word.ts';
import type { StateVerdict } from '../../rules/index.ts';

export const ADVICE: string =
  'A command may depend only on the state, its input and its context, a query must not change ' +
  'the state, and changed behaviour needs a new version';
export const TRANSACTIONAL_ADVICE: string =
  'The members apply the same changes, so something else has changed a state: code that uses the ' +
  'state outside of a command, faulty memory, or a bug in coxswain';
export const PREVIOUS_ADVICE: string =
  'Give defineMachine the earlier definition as previous. Without it, calls wait while no member ' +
  'with the earlier build runs';

const HOW: Partial<Record<StateVerdict['basis'], string>> = {
  majority: 'that of a majority',
  proven: 'that of the build written for the active version',
  answered: 'the state from which clients got their results',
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
    `calls to the machine '${machine}' are waiting: a newer build has diverged from the active ` +
    'version, and no running member has a state that the earlier build computed. Bring such a ' +
    'member back. If it has crashed, start it once with the earlier build, or with the earlier ' +
    'definition as previous. To accept a state as it is, run: ' +
    `coxswain resolve ${shellWord(machine)}`
  );
}

export function disputeOf(machine: string, index: number, { sides }: StateVerdict): CoxswainError {
  const members = sides.map((ids) => ids.join(' and ')).join('; ');
  const message =
    `the machine '${machine}' is suspended since entry ${index}: two builds with the same ` +
    `version have both answered clients, and their states have diverged (${members}). ` +
    'Both states are kept. To compare them and choose one, run: ' +
    `coxswain resolve ${shellWord(machine)}`;
  return new CoxswainError('ERR_STATE_MACHINE', message, { outcome: 'not-applied', index });
}
