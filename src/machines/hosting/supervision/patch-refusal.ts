// A patch is made by a person who has looked at one member. So it is not logged while another
// member may have another state, or is about to migrate its own.
import { CoxswainError } from '../../../errors.ts';
import type { SupervisedMachine } from '../core/supervised-machine.ts';
import type { Comparisons } from './comparisons.ts';
import type { PeerVersions } from './peer-versions.ts';
import type { Repairs } from './repairs.ts';

export interface PatchChecks {
  readonly comparisons: Comparisons;
  readonly peers: PeerVersions;
  readonly repairs: Repairs;
}

export function patchRefusal(
  { comparisons, peers, repairs }: PatchChecks,
  supervised: SupervisedMachine,
): CoxswainError | undefined {
  const { name } = supervised;
  const refusal = (code: 'ERR_CONDITION' | 'ERR_VERSION_UNSUPPORTED', why: string) =>
    new CoxswainError(code, `the machine '${name}' cannot be patched ${why}`, {
      outcome: 'not-applied',
      retryable: code === 'ERR_VERSION_UNSUPPORTED',
    });
  const ahead = peers.aheadOf(supervised);
  if (ahead.length > 0) {
    const why = `while a release waits: a later version is on ${ahead.join(', ')}`;
    return refusal('ERR_CONDITION', `${why}. Finish it, or take it back`);
  }
  const differs = comparisons.isUnequal(name) || repairs.isUnderWay(name) || !supervised.may.answer;
  return differs
    ? refusal('ERR_CONDITION', 'while members have diverged; wait for the repair')
    : undefined;
}
