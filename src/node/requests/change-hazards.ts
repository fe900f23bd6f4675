// Finds the membership changes that Raft allows, but that would stop the cluster or lose its state.
// A configuration counts as soon as it is appended. If its voters have no live majority, the leader
// can commit nothing any more, not even the change that would undo the mistake.
import type { MemberId } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { MachineGuard } from '../../machines/abilities/index.ts';
import type { Configuration, RaftState } from '../../raft/index.ts';
import type { Reach } from '../observe/reach.ts';

export interface HazardParts {
  readonly state: RaftState;
  readonly reach: Pick<Reach, 'isGone'>;
  readonly guard: Pick<MachineGuard, 'removalObstacle'> | undefined;
}

const OVERRIDE = 'To make the change anyway, pass force: true, or --force on the command line';

/** The error that refuses the planned configuration, or undefined if the change is harmless. */
export function hazardOf(parts: HazardParts, next: Configuration): CoxswainError | undefined {
  const { guard, state } = parts;
  const leaving = state.config.voters.filter((id) => !next.voters.includes(id));
  const replaced = next.joining.flatMap(({ replaces }) => replaces ?? []);
  const live = next.voters.filter((id) => isLive(parts, id));
  const hasMajority = leaving.length === 0 || 2 * live.length > next.voters.length;
  const staying = live.filter((id) => !replaced.includes(id));
  const learners = state.config.learners.filter((id) => !next.learners.includes(id));
  // A member whose store is lost has no state left to protect, and must be replaced.
  const hasStore = (id: MemberId) => state.leading?.progress.get(id)?.stranger !== true;
  const loss = guard?.removalObstacle({
    leaving: [...leaving, ...learners].filter(hasStore),
    replaced: replaced.filter(hasStore),
    staying,
  });
  if (hasMajority && loss === undefined) return undefined;
  const reasons = [hasMajority ? [] : describeMinority(next.voters, live), loss ?? []].flat();
  const message = `changeMembers: ${reasons.join('. Also, ')}. ${OVERRIDE}`;
  const code = hasMajority ? 'ERR_DIVERGED' : 'ERR_INVALID_OPTION';
  return new CoxswainError(code, message, { outcome: 'not-applied' });
}

function isLive({ reach, state }: HazardParts, id: MemberId): boolean {
  if (id === state.id) return true;
  const progress = state.leading?.progress.get(id);
  if (progress === undefined || progress.stranger || reach.isGone(id)) return false;
  // A new leader counts the silence of each follower from its own election.
  const hasAnswered = progress.match > 0 || progress.heardRound > 0;
  return hasAnswered && state.now - progress.contactMs < state.options.electionMinMs;
}

function describeMinority(voters: readonly MemberId[], live: readonly MemberId[]): string {
  const silent = voters.filter((id) => !live.includes(id));
  return (
    `the change would stop the cluster, because the voters ${voters.join(', ')} would have no ` +
    `live majority: ${silent.join(', ')} ${silent.length === 1 ? 'is' : 'are'} silent. ` +
    'Start or remove the silent voters first'
  );
}
