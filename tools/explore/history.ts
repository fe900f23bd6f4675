// What has happened once and holds for ever, even after crashes: who led each term, and what was
// committed. With it, the rules in figure 3 of the Raft paper can be checked that no single state
// shows.
import { assert } from '../../src/lib/assert.ts';
import type { Configuration, MemberId } from '../../src/raft/index.ts';
import { isSame } from '../../src/testkit/simulator/member/sim-disk.ts';
import type { SimEntry } from '../../src/testkit/simulator/member/sim-entry.ts';
import { activeConfiguration, entryText, type Local } from './local.ts';
import { idOf, placeOf } from './scope.ts';
import type { Counted } from './transition.ts';

export interface CommittedEntry {
  readonly entry: SimEntry;
  /** The term of the first member that knew it. */
  readonly inTerm: number;
}

export interface ClusterHistory {
  /** The leader of each term. */
  readonly leaders: readonly (number | undefined)[];
  /** Entry i is at place i - 1. */
  readonly committed: readonly CommittedEntry[];
}

export const NO_HISTORY: ClusterHistory = { leaders: [], committed: [] };

export function historyKey({ committed, leaders }: ClusterHistory): string {
  const places = committed.map(({ entry, inTerm }) => `${entryText(entry)}/${inTerm}`);
  return `${leaders.join(',')};${places.join(',')}`;
}

/** Adds what this member shows to the history. Returns the same history if that is nothing new. */
export function recordLocal(history: ClusterHistory, local: Local): ClusterHistory {
  const committed = recordCommitted(history.committed, local);
  const { role, term } = local.state;
  if (role !== 'leader') return { ...history, committed };
  checkCompleteness(committed, local);
  const known = history.leaders[term];
  assert(known === undefined || known === local.at, `Election Safety: one leader in term ${term}`);
  const leaders = [...history.leaders];
  leaders[term] = local.at;
  return { leaders, committed };
}

/** When a leader considers entries committed, they must be durable on a majority. */
export function checkCounted(counted: readonly Counted[], members: readonly Local[]): void {
  for (const { config, entry, index } of counted) {
    const isEnough = isQuorum(config, members, ({ disk }) => isSame(disk[index - 1], entry));
    assert(isEnough, `entry ${index}, which is taken for committed, is durable at a quorum`);
  }
}

/**
 * When a candidate has won, a majority must have voted for it, or have gone on to a newer term
 * since.
 */
export function checkElected(before: Local, after: Local, members: readonly Local[]): void {
  const { role, term } = after.state;
  if (before.state.role === 'leader' || role !== 'leader') return;
  const config = activeConfiguration(before.log);
  const isEnough = isQuorum(config, members, ({ hardState }) => {
    if (hardState.term !== term) return hardState.term > term;
    return hardState.votedFor === idOf(after.at);
  });
  assert(isEnough, `the leader of term ${term} has the durable votes of a quorum`);
}

/** A majority of each half of the configuration. An empty half does not count. */
function isQuorum(
  config: Configuration | undefined,
  members: readonly Local[],
  counts: (member: Local) => boolean,
): boolean {
  const isMajority = (ids: readonly MemberId[]) => {
    const counted = ids.filter((id) => {
      const member = members[placeOf(id)];
      return member !== undefined && counts(member);
    });
    return ids.length === 0 || counted.length > ids.length / 2;
  };
  return config !== undefined && isMajority(config.voters) && isMajority(config.outgoing);
}

function recordCommitted(
  known: readonly CommittedEntry[],
  local: Local,
): readonly CommittedEntry[] {
  const { log, state } = local;
  const committed = [...known];
  for (let place = 0; place < state.commit; place++) {
    const entry = log[place];
    assert(entry !== undefined, `committed entry ${place + 1} is in the log`);
    const before = committed[place]?.entry;
    if (before === undefined) committed.push({ entry, inTerm: state.term });
    else
      assert(isSame(before, entry), `State Machine Safety: entry ${place + 1} is committed once`);
  }
  return committed;
}

/** A leader of an older term can be elected late, by votes that were delayed. */
function checkCompleteness(committed: readonly CommittedEntry[], { log, state }: Local): void {
  for (const [place, { entry, inTerm }] of committed.entries()) {
    if (inTerm >= state.term) continue;
    const holds = isSame(log[place], entry);
    assert(holds, `Leader Completeness: entry ${place + 1} in the log of term ${state.term}`);
  }
}
