// How the leader changes the members of the cluster (§6; thesis §4). There is one change at a time.
// Each configuration is active as soon as it is appended, and the next is appended only when that
// one is committed. What a change makes of a configuration is in changes.ts.
import { CoxswainError } from '../errors.ts';
import { assert } from '../lib/assert.ts';
import { adoptConfiguration } from './active-configuration.ts';
import { changed, follows, joined, left, type MembersChange } from './changes.ts';
import {
  type Configuration,
  isJoint,
  isMember,
  isVoter,
  membersOf,
  versionOf,
} from './configuration.ts';
import type { ChangeMembers } from './events.ts';
import { nextStamp } from './log-time.ts';
import { promotable } from './promotion.ts';
import { incarnationOf, isProven } from './recognition.ts';
import { appendOwn, heartbeat, sendToAll } from './replication.ts';
import { becomeFollower, isEstablished, notLeader } from './roles.ts';
import type { RaftState } from './state.ts';
import { followConfigurations, forgetProgress } from './tracked-members.ts';
import { heirOf, sendTimeoutNow } from './transfer.ts';

/**
 * The most that a member takes in a `members` entry, in bytes. The core sees configurations
 * decoded, and never an address, so it counts each with the most that it can take.
 */
const MEMBER_BYTES = 1400;

/**
 * The configuration that `change` results in, for the event `change`. Throws ERR_NOT_LEADER,
 * ERR_MEMBERS_CHANGED, ERR_MEMBERS_BUSY or ERR_INVALID_OPTION.
 */
export function planChange(
  state: RaftState,
  change: MembersChange,
  ifVersion?: number,
): Configuration {
  if (state.role !== 'leader') throw notLeader(state, 'can change members');
  const index = versionOf(state);
  if (ifVersion !== undefined && ifVersion !== index) {
    const at = `the membership is at version ${index}, not at ${ifVersion}`;
    const message = `${at}: read members() again`;
    throw new CoxswainError('ERR_MEMBERS_CHANGED', message, { outcome: 'not-applied' });
  }
  const reason = busyWith(state);
  if (reason !== undefined) {
    const message = `${reason}: try again later`;
    const details = { outcome: 'not-applied', retryable: true } as const;
    throw new CoxswainError('ERR_MEMBERS_BUSY', message, details);
  }
  return withIncarnations(state, changed(state.config, change));
}

export function changeMembers(state: RaftState, event: ChangeMembers): void {
  const { config, version } = event;
  if (state.role !== 'leader' || version !== versionOf(state)) return;
  if (busyWith(state) !== undefined || !follows(config, state.config)) return;
  appendConfiguration(state, config);
}

/**
 * Completes a change, as soon as the next step of it is allowed: leaves a joint configuration,
 * gives learners that have caught up their votes, and steps down if this leader was removed.
 */
export function advanceMembers(state: RaftState): void {
  const { config, leading } = state;
  const isPlain = config.joining.length === 0 && config.outgoing.length === 0;
  // This runs in every step, and mostly no change is under way.
  if (isPlain && config.voters.includes(state.id)) return;
  if (leading === undefined || !isSettled(state)) return;
  if (!isJoint(config) && !isVoter(config, state.id)) {
    resign(state);
  } else if (leading.handover !== undefined) {
    // The transfer target was promised that it has the whole log. With another entry it would lose
    // the election.
    return;
  } else if (isJoint(config)) {
    appendConfiguration(state, left(config));
  } else if (isProven(state)) {
    const ids = promotable(state, leading);
    if (ids.length > 0) appendConfiguration(state, withIncarnations(state, joined(config, ids)));
  }
}

function appendConfiguration(state: RaftState, config: Configuration): void {
  const { leading, log, term } = state;
  assert(leading !== undefined && follows(config, state.config), 'majorities overlap (§6)');
  const ids = membersOf(config);
  for (const id of ids) if (!isMember(state.config, id)) forgetProgress(leading, id);
  const from = log.last + 1;
  appendOwn(state, MEMBER_BYTES * ids.length);
  const timeMs = nextStamp(state);
  const until = from + 1;
  state.effects.push({ type: 'append', kind: 'members', config, from, until, term, timeMs });
  adoptConfiguration(state, from, config);
  followConfigurations(state, leading);
  sendToAll(state);
}

/**
 * Is the active configuration committed, and has this leader committed an entry of its own term?
 */
function isSettled(state: RaftState): boolean {
  return isEstablished(state) && versionOf(state) <= state.commit;
}

/**
 * Why no change may begin now; undefined if one may. A leader that has not committed an entry of
 * its own term could make a change that contradicts an earlier one (the erratum of 2015 to
 * single-server changes).
 */
function busyWith(state: RaftState): string | undefined {
  const { commit, config, leading } = state;
  const index = versionOf(state);
  if (!isEstablished(state)) return 'this leader has not committed an entry of its own term yet';
  if (index > commit) return `the change at index ${index} is not committed yet`;
  if (isJoint(config)) return `the change at index ${index} is not complete yet`;
  if (leading?.handover === undefined) return undefined;
  return `leadership is being transferred to ${leading.handover.to}`;
}

/** The change that removed this leader is committed, so it steps down (§6; thesis §4.2.2). */
function resign(state: RaftState): void {
  heartbeat(state);
  const heir = heirOf(state);
  if (heir !== undefined) sendTimeoutNow(state, heir);
  becomeFollower(state, state.term, undefined);
}

/** Adds the store numbers that are durably known here to the configuration. */
function withIncarnations(state: RaftState, config: Configuration): Configuration {
  const incarnations = new Map(config.incarnations);
  for (const id of membersOf(config)) {
    // A member that is added may have another store than the member that had the same id before.
    if (!isMember(state.config, id)) continue;
    const known = id === state.id ? state.incarnation : incarnationOf(state, id);
    if (known !== undefined && isProven(state)) incarnations.set(id, known);
  }
  return { ...config, incarnations };
}
