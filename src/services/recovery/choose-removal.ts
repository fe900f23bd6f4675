// Chooses a dead voter to remove. Removing one during a partition could destroy the quorum, so
// nothing is removed unless all other voters are reachable and up to date.
import type { Member, Members } from '../../contracts/index.ts';
import type { NodeStatus } from '../../node/index.ts';

export interface RemovalRules {
  readonly afterMs: number;
  readonly minVoters: number;
  /** All other voters must have the log up to this index. */
  readonly commit: number;
}

export interface SilentVoter {
  readonly member: Member;
  readonly silentMs: number;
}

/** A member that has been silent for longer than this counts as unreachable. */
const RECENT_MS = 5000;

/**
 * `status` is the leader's. A follower's silence counts from its last message, or from when this
 * member became the leader.
 */
export function chooseRemoval(
  { followers, role }: Pick<NodeStatus, 'followers' | 'role'>,
  { joining, outgoing, voters }: Members,
  { afterMs, commit, minVoters }: RemovalRules,
): SilentVoter | undefined {
  const isChanging = joining.length + outgoing.length > 0;
  if (role !== 'leader' || isChanging || voters.length <= minVoters) return undefined;
  const others = followers.filter(({ id }) => voters.some((voter) => voter.id === id));
  const missing = others.filter(
    ({ match, silentMs, stranger }) => stranger || match < commit || silentMs > RECENT_MS,
  );
  const [only] = missing;
  if (only === undefined || missing.length > 1 || only.silentMs < afterMs) return undefined;
  const member = voters.find(({ id }) => id === only.id);
  return member && { member, silentMs: only.silentMs };
}
