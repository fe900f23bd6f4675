// Brings a member back into its cluster. The steps depend on what the member has kept: with its old
// store it only has to catch up; with an empty store it is a new member.
import type { Clock, Member, Membership, WaitOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { checkMember, pause, systemClock, withDeadline } from '../../host/index.ts';
import {
  checkArgument,
  checkOptions,
  MILLISECONDS,
  SIGNAL,
  TIMER_CLOCK,
  withMethods,
} from '../../lib/check-arguments.ts';
import type { RaftNode } from '../../node/index.ts';
import { codeOf } from '../resilience/waiting.ts';

/** The part of a `RaftNode` that changes the membership. */
export type MembersNode = Pick<
  RaftNode<unknown, unknown>,
  'changeMembers' | 'id' | 'members' | 'removeMember' | 'status'
>;

/** The options of `rejoinMember`. */
export interface RejoinOptions extends WaitOptions {
  /** Default: the system clock. */
  readonly clock?: Pick<Clock, 'now' | 'after'>;
}

/** The next step that a member needs. */
type Need = 'nothing' | 'time' | 'adding' | 'promotion' | 'replacement';

const DEFAULT_MS = 60_000;
const CHECK_EVERY_MS = 50;
/** A message from the member's previous process may arrive this late. */
const LATE_MESSAGE_MS = 100;
/** Errors that mean the membership has changed or is changing, so a retry helps. */
const CHANGED: readonly unknown[] = ['ERR_MEMBERS_BUSY', 'ERR_MEMBERS_CHANGED'];

/**
 * Makes a process a fully caught-up voter, and resolves only then. Start the process first, with
 * `join: true` if its store is empty. Call this on the leader. It is idempotent.
 *
 * - A member that kept its store only needs time to catch up.
 * - An empty store under the id of a member counts as a different member, so the old one is
 *   removed, and the new one added.
 * - A learner is promoted, and a process that is not a member is added.
 *
 * Rejects with ERR_NOT_LEADER, ERR_TIMEOUT after `timeoutMs` (60 000 by default), ERR_ABORTED, and
 * the errors of `changeMembers`.
 */
export async function rejoinMember(
  leader: MembersNode,
  member: Member,
  options: RejoinOptions = {},
): Promise<Membership> {
  const methods = withMethods('changeMembers', 'members', 'removeMember', 'status');
  checkArgument('rejoinMember: leader', leader, methods);
  checkMember('rejoinMember: member', member);
  const rules = { signal: SIGNAL, timeoutMs: MILLISECONDS, clock: TIMER_CLOCK };
  checkOptions('rejoinMember', options, rules);
  const { clock = systemClock, signal, timeoutMs: ms = DEFAULT_MS } = options;
  const progress: { need: Need } = { need: 'time' };
  const sinceMs = clock.now() + LATE_MESSAGE_MS;
  const late = () => {
    const message = `'${member.id}' did not rejoin within ${ms} ms: it ${MISSING[progress.need]}`;
    return new CoxswainError('ERR_TIMEOUT', message, { outcome: 'unknown', retryable: true });
  };
  const joined = withDeadline({ clock, ms, late, signal }, async (until) => {
    for (;;) {
      until.throwIfAborted();
      progress.need = needOf(leader, member.id, clock.now() - sinceMs);
      if (progress.need === 'nothing') return leader.members();
      await applyStep(progress.need, leader, member, { signal: until, timeoutMs: ms });
      await pause(clock, CHECK_EVERY_MS, until);
    }
  });
  return joined.catch((error: unknown) => {
    if (signal?.aborted !== true) throw error;
    const message = `'${member.id}' did not rejoin before the caller gave up`;
    throw new CoxswainError('ERR_ABORTED', message, {
      cause: signal.reason,
      outcome: 'unknown',
      retryable: true,
    });
  });
}

const MISSING: Readonly<Record<Need, string>> = {
  nothing: 'has caught up',
  time: 'does not respond, or has not caught up',
  adding: 'has not been added',
  promotion: 'is a learner that has not caught up',
  replacement: 'has an empty store, and the old member has not been removed',
};

async function applyStep(
  need: Need,
  leader: MembersNode,
  member: Member,
  wait: WaitOptions,
): Promise<void> {
  const options = { ...wait, ifVersion: leader.members().version };
  try {
    if (need === 'adding') await leader.changeMembers({ add: [member] }, options);
    if (need === 'promotion') await leader.changeMembers({ promote: [member.id] }, options);
    if (need === 'replacement') await leader.removeMember(member.id, options);
  } catch (error) {
    if (!CHANGED.includes(codeOf(error))) throw error;
  }
}

/**
 * Derives the next step from the leader's status. Only responses in the last `recentMs` count: an
 * earlier one may be from another process with another store. Throws ERR_NOT_LEADER on any other
 * member.
 */
function needOf(leader: MembersNode, id: string, recentMs: number): Need {
  const { commit, followers, leader: other, role } = leader.status();
  if (role !== 'leader') {
    const message = `rejoinMember: '${leader.id}' is not the leader`;
    throw new CoxswainError('ERR_NOT_LEADER', message, {
      outcome: 'not-applied',
      retryable: true,
      ...(other === undefined ? undefined : { leader: other }),
    });
  }
  const { joining, learners, voters } = leader.members().effective;
  const isIn = (members: readonly { readonly id: string }[]) =>
    members.some((one) => one.id === id);
  if (!isIn(voters) && !isIn(learners)) return 'adding';
  if (id === leader.id) return 'nothing';
  const follower = followers.find((one) => one.id === id);
  if (follower?.stranger === true) return 'replacement';
  if (isIn(learners)) return isIn(joining) ? 'time' : 'promotion';
  const isCurrent = follower !== undefined && follower.match >= commit;
  return isCurrent && follower.silentMs < recentMs ? 'nothing' : 'time';
}
