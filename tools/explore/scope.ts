// The scope of an exploration: everything that a few members can do within these limits.
import { checkBoolean, checkFunctions, checkInteger } from '../../src/host/index.ts';
import { checkKnown } from '../../src/lib/check-arguments.ts';
import { invalidArgument } from '../../src/lib/error-helpers.ts';
import {
  type MemberId,
  type MembersChange,
  NO_SNAPSHOTS,
  type RaftOptions,
  step,
} from '../../src/raft/index.ts';

/** The bounds of an exploration: how many members, terms, proposals and faults there may be. */
export interface Scope {
  /** The number of members. One to three make sense; they are called a, b and c. */
  readonly members: number;
  /** Nobody campaigns for a higher term. All members begin in term 1, with one committed entry. */
  readonly maxTerm: number;
  readonly proposals: number;
  /**
   * The number of crashes. A crash loses what is not durable, keeps or loses what is being written,
   * and the member restarts.
   */
  readonly crashes: number;
  /** How often a message can be delivered and stay on its way, to be delivered again. */
  readonly repeats: number;
  /**
   * The most messages on their way. Those that are too many are lost, and each choice of them is
   * explored. So this covers every run in which no more than that many are on their way that will
   * ever be delivered.
   */
  readonly inFlight: number;
  /**
   * The rounds of heartbeats besides the first one of a new leader. If it is 0, no heartbeats
   * arrive at all.
   */
  readonly heartbeats: number;
  /** Can a leader notice that it hears from nobody, and step down? */
  readonly stepDowns: boolean;
  /** Are pre-votes sent like all messages, or asked for and answered at once? */
  readonly preVotes: 'free' | 'instant';
  /**
   * The number of members that begin as learners which have just been added, with empty stores.
   * They are the last ones.
   */
  readonly learners: number;
  /** The changes for which a leader can be asked, each once, in any order. */
  readonly changes: readonly MembersChange[];
  /** How often a leader can be asked to transfer leadership, to any possible target. */
  readonly transfers: number;
  /** How often any member can be asked to read. Its state machine applies entries at once. */
  readonly reads: number;
  /**
   * How often a follower can be told that its leader is gone, rightly or not. Members then begin by
   * waiving the lease, and a leader can change its mind in place of a round of heartbeats. Members
   * are told apart by their ids: a begins the first election, and only signals begin others.
   * Default 0.
   */
  readonly signals?: number;
  /**
   * Do states that differ only in which member is which count as one? `step` must not tell members
   * apart. Learners, and members that a change names, are told apart all the same.
   */
  readonly alike: boolean;
  readonly maxStates: number;
  /** The core under test. It must depend only on its arguments, since results are remembered. */
  readonly step: typeof step;
}

/** The default: one election among three members, one proposal and one crash. */
export const DEFAULT_SCOPE: Scope = {
  members: 3,
  maxTerm: 2,
  proposals: 1,
  crashes: 1,
  repeats: 0,
  inFlight: 2,
  heartbeats: 0,
  stepDowns: true,
  preVotes: 'instant',
  learners: 0,
  changes: [],
  transfers: 0,
  reads: 0,
  signals: 0,
  alike: true,
  maxStates: 16_000_000,
  step,
};

/** The name of one of the ready-made `scopes`. */
export type ScopeName =
  | 'elections'
  | 'proposals'
  | 'repeats'
  | 'pair'
  | 'heartbeats'
  | 'change'
  | 'joint'
  | 'replacement'
  | 'succession'
  | 'again'
  | 'handover'
  | 'reads'
  | 'signals';

/** Two elections without commands: what matters are the configurations in the log. */
const changing = { maxTerm: 3, proposals: 0, stepDowns: false } as const;

/**
 * Scopes that can be explored completely, each in a minute or two. Together they cover every event
 * except those of clocks.
 */
export const scopes: Readonly<Record<ScopeName, Partial<Scope>>> = {
  /** Two elections among three members: what figure 8 of the paper needs, and more. */
  elections: { maxTerm: 3, inFlight: 1, stepDowns: false },
  /** One election among three members, and two proposals. */
  proposals: { proposals: 2 },
  /**
   * One election among three members, in which messages arrive twice and pre-votes are sent like
   * all others.
   */
  repeats: { repeats: 1, preVotes: 'free' },
  /** Two members, two elections, two proposals, and a message that arrives twice. */
  pair: { members: 2, maxTerm: 3, proposals: 2, repeats: 1 },
  /**
   * Two members, two elections, a message that arrives twice, and heartbeats that find what was
   * lost.
   */
  heartbeats: { members: 2, maxTerm: 3, repeats: 1, heartbeats: 1 },
  /**
   * One of three members is removed, possibly the leader by itself, or by a leader that then loses
   * its term.
   */
  change: { ...changing, inFlight: 1, changes: [{ remove: ['c'] }] },
  /** Two of three members are removed at once, through a joint configuration. */
  joint: { ...changing, inFlight: 1, crashes: 0, changes: [{ remove: ['b', 'c'] }] },
  /** A learner catches up and replaces one of two voters, through a joint configuration. */
  replacement: { ...changing, learners: 1, changes: [{ replace: [{ id: 'b', by: 'c' }] }] },
  /** A single voter and a learner. The learner becomes a voter, and the first voter leaves. */
  succession: {
    members: 2,
    learners: 1,
    maxTerm: 3,
    proposals: 0,
    heartbeats: 1,
    changes: [{ promote: ['b'] }, { remove: ['a'] }],
  },
  /**
   * One of two members is removed and added again with a new store, while old answers are on their
   * way.
   */
  again: {
    ...changing,
    members: 2,
    crashes: 0,
    heartbeats: 2,
    changes: [{ remove: ['b'] }, { add: ['b'] }],
  },
  /** Three members and two elections, one of which a living leader has asked for. */
  handover: { ...changing, inFlight: 1, crashes: 0, heartbeats: 1, transfers: 1 },
  /**
   * Three members, two elections, and a read at any member: no answer may lack what is committed.
   */
  reads: { ...changing, inFlight: 1, crashes: 0, reads: 1 },
  /** Three members and two elections, with signals, waivers and promises between them. */
  signals: { ...changing, inFlight: 1, crashes: 0, heartbeats: 1, signals: 2 },
};

/** Checks a scope. Throws ERR_INVALID_OPTION. */
export function checkScope(scope: Scope): void {
  checkKnown('scope.', scope, Object.keys(DEFAULT_SCOPE));
  checkInteger('scope.members', scope.members, 1, 5);
  checkInteger('scope.maxTerm', scope.maxTerm, 1, 15);
  for (const name of [
    'proposals',
    'crashes',
    'repeats',
    'heartbeats',
    'transfers',
    'reads',
  ] as const) {
    checkInteger(`scope.${name}`, scope[name], 0, 15);
  }
  checkInteger('scope.signals', scope.signals ?? 0, 0, 15);
  checkInteger('scope.learners', scope.learners, 0, scope.members - 1);
  checkChanges(scope);
  checkInteger('scope.inFlight', scope.inFlight, 0, 1000);
  // A Set cannot hold more.
  checkInteger('scope.maxStates', scope.maxStates, 1, 16_000_000);
  checkBoolean('scope.stepDowns', scope.stepDowns);
  checkBoolean('scope.alike', scope.alike);
  checkFunctions('scope', scope, ['step']);
  if (scope.preVotes === 'free' || scope.preVotes === 'instant') return;
  const message = `scope.preVotes is ${String(scope.preVotes)}; accepted: 'free' or 'instant'`;
  throw invalidArgument(message);
}

/** Each change is remembered by a bit. */
const MAX_CHANGES = 8;

/** A change that names an unknown member would never be made. */
function checkChanges({ changes, members }: Scope): void {
  checkInteger(
    'scope.changes.length',
    Array.isArray(changes) ? changes.length : -1,
    0,
    MAX_CHANGES,
  );
  for (const id of changes.flatMap(namedIn)) {
    if (typeof id === 'string' && id.length === 1 && id >= 'a' && placeOf(id) < members) continue;
    const last = idOf(members - 1);
    const message = `scope.changes names ${JSON.stringify(id)}; accepted: a to ${last}`;
    throw invalidArgument(message);
  }
}

function namedIn({ replace = [], ...lists }: MembersChange): readonly MemberId[] {
  return [...Object.values(lists).flat(), ...replace.flatMap(({ by, id }) => [id, by])];
}

/** The places of members that can be exchanged with each other. */
export function alikeIn({
  alike,
  changes,
  learners,
  members,
  signals = 0,
}: Scope): readonly number[] {
  if (!alike || signals > 0) return [];
  const named = new Set(changes.flatMap(namedIn));
  const voters = Array.from({ length: members - learners }, (_, at) => at);
  return voters.filter((at) => !named.has(idOf(at)));
}

export function idOf(at: number): MemberId {
  return String.fromCharCode(97 + at);
}

export function placeOf(id: MemberId): number {
  return id.charCodeAt(0) - 97;
}

/** How long a leader waits before its next heartbeats. */
export const HEARTBEAT_MS = 1;

/** How long a member waits for anything else. Its clock either stands still or jumps by this. */
export const PATIENCE_MS = 100;

/**
 * Time is abstract. Each member has its own clock, which moves only when the member waits for
 * something in vain: an election timeout, a leader that hears from nobody, or the silence after
 * which it may vote for others. The clock then moves right to the end of that wait, so every
 * timeout can happen at any time.
 *
 * How much of a wait is over does not matter before it ends (`settleClock`), and election timeouts
 * are not random. So a contact is either recent or long ago, and never in between.
 */
export const EXPLORER_OPTIONS: RaftOptions = {
  heartbeatMs: HEARTBEAT_MS,
  electionMinMs: PATIENCE_MS,
  electionMaxMs: PATIENCE_MS,
  maxAppendBytes: 1 << 20,
  maxInflightAppends: 4,
  maxInflightBytes: 1 << 20,
  maxUncommittedBytes: 1 << 20,
  maxApplyLagBytes: 1 << 20,
  maxClockDrift: 0.05,
  maxClockOffsetMs: 60_000,
  snapshot: NO_SNAPSHOTS,
};
