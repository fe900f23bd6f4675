// Which members a leader replicates to: every member of a configuration that may be active, and
// members that were removed a moment ago.

import { isMember, membersOf } from './configuration.ts';
import { createProgress } from './follower-progress.ts';
import type { MemberId } from './member-id.ts';
import type { Leading, RaftState } from './state.ts';

/**
 * How long a leader tries to tell a removed member about its removal, in longest election timeouts.
 */
const FAREWELL_TIMEOUTS = 10;

/**
 * Starts to replicate to new members. Called when a leadership begins, and for each configuration
 * that the leader appends.
 */
export function followConfigurations(state: RaftState, leading: Leading): void {
  const ids = new Set(state.configs.flatMap(({ config }) => membersOf(config)));
  for (const id of ids) {
    if (id === state.id) continue;
    if (leading.progress.size === 0) {
      // A lone leader may sleep for longer than the election timeout of its first follower.
      const dueMs = state.now + state.options.heartbeatMs;
      leading.heartbeatDueMs = Math.min(leading.heartbeatDueMs, dueMs);
    }
    const progress =
      leading.progress.get(id) ??
      createProgress(state.log.last + 1, state.now, leading.lastStream + 1);
    leading.progress.set(id, progress);
    const isJoining = state.config.joining.some((each) => each.id === id);
    if (!isJoining) progress.catchUp = undefined;
    else progress.catchUp ??= { target: state.log.last, startMs: state.now, done: false };
  }
}

/**
 * Stops replicating to members whose removal is committed, once they have been told or the time for
 * that is up.
 */
export function dropRemoved(state: RaftState, leading: Leading): void {
  const { configs, now, options } = state;
  for (const [id, progress] of leading.progress) {
    if (configs.some(({ config }) => isMember(config, id))) continue;
    const farewellMs = FAREWELL_TIMEOUTS * options.electionMaxMs;
    progress.dropAtMs = Math.min(progress.dropAtMs, now + farewellMs);
    if (progress.commitSent < (configs[0]?.index ?? 0) && now < progress.dropAtMs) continue;
    forgetProgress(leading, id);
  }
}

/**
 * Forgets a member. Another one may come back with the same id, so no answer to an earlier stream
 * may count.
 */
export function forgetProgress(leading: Leading, id: MemberId): void {
  leading.lastStream = Math.max(leading.lastStream, leading.progress.get(id)?.stream ?? 0);
  leading.progress.delete(id);
}
