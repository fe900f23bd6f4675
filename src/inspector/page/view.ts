// What the page makes of all that it has heard. There are two witnesses for each member: this page,
// and the leader. Only together can they tell a member that is down from one that is cut off, and
// from one that merely cannot be reached from this browser.
import type { MemberSample, Moment, TermRun } from '../messages.ts';
import { type Known, SILENT_MS } from './model.ts';

/**
 * - `old-leader`: it believes that it leads, but another member leads in a higher term.
 * - `cut-off`: the page hears it, and the leader does not.
 * - `unreachable`: the leader hears it, and the page does not, although it should.
 * - `silent`: the page has stopped hearing it, and nobody else can say more.
 * - `down`: neither hears it.
 * - `stopped`: its process runs, and the node was closed or has stopped by itself.
 * - `unknown`: the page does not listen to it, and no leader is heard that could tell.
 */
export type MemberState =
  | 'leader'
  | 'follower'
  | 'learner'
  | 'candidate'
  | 'old-leader'
  | 'cut-off'
  | 'unreachable'
  | 'silent'
  | 'down'
  | 'stopped'
  | 'unknown';

export interface MemberView {
  readonly id: string;
  readonly state: MemberState;
  readonly isVoter: boolean;
  /** The page listens to its process, or tries to. */
  readonly isExpected: boolean;
  /** What it last said about itself. It may be old: see `isHeard`. */
  readonly sample: MemberSample | undefined;
  readonly isHeard: boolean;
  /** How long ago the page heard it. */
  readonly unheardMs: number;
  /** Entries of the leader that it does not have; undefined while nobody knows. */
  readonly behind: number | undefined;
  /** For how long the leader has not heard it; undefined without a leader. */
  readonly silentMs: number | undefined;
  /** The end of its log, as far as anybody knows. */
  readonly log: LogEnd | undefined;
}

/** Neither the leader nor this page hears it. */
export function isGone({ state }: MemberView): boolean {
  return state === 'down' || state === 'silent' || state === 'stopped';
}

export interface LogEnd {
  readonly last: number;
  readonly commit: number;
  readonly applied: number;
  readonly terms: readonly TermRun[];
}

export interface ClusterView {
  readonly nowMs: number;
  readonly members: readonly MemberView[];
  /** The id of the leader; undefined when no member that the page hears knows one. */
  readonly leader: string | undefined;
  readonly term: number;
  /** What the leader says; undefined if the page does not hear it. */
  readonly leading: MemberSample | undefined;
  readonly canCommit: boolean;
  /** The page has only begun to listen, so it cannot miss anybody. */
  readonly isConnecting: boolean;
  /** Since when no member has said that writes go on. */
  readonly blockedSinceMs: number;
}

/** What the view needs from the model. */
export interface Heard {
  readonly members: readonly string[];
  known(id: string): Known;
  expected(): ReadonlyMap<string, number>;
}

export function viewOf(heard: Heard, nowMs: number): ClusterView {
  const isHeard = (id: string) => nowMs - heard.known(id).heardMs <= SILENT_MS;
  const samples = heard.members.flatMap((id) => heard.known(id).sample ?? []);
  const live = samples.filter(({ isRunning, member }) => isRunning && isHeard(member));
  const leading = newest(live.filter(({ role }) => role === 'leader'));
  const told = newest(live.filter(({ health, leader }) => health.hasLeader && leader));
  // A leader that was cut off may be the only one that the page hears.
  const isCurrent = leading !== undefined && leading.term >= (told?.term ?? 0);
  const chief = isCurrent ? leading : undefined;
  const { learners = [], voters = [] } = chief ?? newest(live) ?? newest(samples) ?? {};
  const ids = [...new Set([...voters, ...learners])];
  const isLed = told !== undefined && isFollowed(told, live, voters, heard);
  const moments = heard.members.flatMap((id) => heard.known(id).moments);
  const leader = chief?.member ?? (isLed ? told.leader : undefined);
  const parts = { heard, leader, leading: chief, nowMs, voters, learners };
  return {
    nowMs,
    members: (ids.length > 0 ? ids.sort() : heard.members).map((id) => memberOf(id, parts)),
    leader,
    term: Math.max(0, ...live.map(({ term }) => term)),
    leading: chief,
    isConnecting: [...heard.expected().values()].every((sinceMs) => nowMs - sinceMs <= SILENT_MS),
    canCommit: chief?.health.canCommit ?? isLed,
    blockedSinceMs: moments.reduce((latest, { atMs, canCommit }) => {
      return canCommit ? Math.max(latest, atMs) : latest;
    }, -Infinity),
  };
}

/**
 * The page does not hear the leader, so it counts the voters that may follow it: those that say so,
 * and those that the page does not listen to. One follower that has not noticed yet is no majority.
 */
function isFollowed(
  { leader: id = '', term }: MemberSample,
  live: readonly MemberSample[],
  voters: readonly string[],
  heard: Heard,
): boolean {
  const last = heard.known(id).sample;
  // Its followers notice only after their election timeout that it has stopped.
  if (last?.isRunning === false && last.term >= term) return false;
  const own = live.find(({ member }) => member === id);
  if (own !== undefined && (own.role !== 'leader' || own.term !== term)) return false;
  const expected = heard.expected();
  const followers = voters.filter((voter) => {
    const sample = live.find(({ member }) => member === voter);
    if (sample === undefined) return voter === id || !expected.has(voter);
    return sample.health.hasLeader && sample.leader === id;
  });
  return followers.length > voters.length / 2;
}

interface Parts extends Pick<ClusterView, 'leader' | 'leading' | 'nowMs'> {
  readonly heard: Heard;
  readonly voters: readonly string[];
  readonly learners: readonly string[];
}

function memberOf(id: string, parts: Parts): MemberView {
  const { heard, leading, nowMs, voters } = parts;
  const { heardMs, moments, sample } = heard.known(id);
  const isHeard = nowMs - heardMs <= SILENT_MS;
  const log = sample ?? lastLog(moments.at(-1), leading);
  const peer = leading?.peers.find((each) => each.id === id);
  return {
    id,
    state: stateOf(id, parts),
    isVoter: voters.includes(id),
    isExpected: heard.expected().has(id),
    sample,
    isHeard,
    unheardMs: nowMs - heardMs,
    behind: id === leading?.member ? undefined : behindOf(log, peer?.match, leading, isHeard),
    silentMs: peer?.silentMs,
    log: log ?? logOf(leading, peer?.match),
  };
}

function stateOf(id: string, { heard, leader, leading, learners, nowMs }: Parts): MemberState {
  const { heardMs, sample } = heard.known(id);
  const unheardMs = nowMs - heardMs;
  const peer = leading?.peers.find((each) => each.id === id);
  const isMissed = peer !== undefined && peer.silentMs > (leading?.electionTimeoutMs ?? 0);
  const place = learners.includes(id) ? 'learner' : 'follower';
  if (sample !== undefined && unheardMs <= SILENT_MS) {
    if (!sample.isRunning) return 'stopped';
    if (id === leading?.member) return 'leader';
    if (sample.role === 'leader') return 'old-leader';
    if (isMissed) return 'cut-off';
    return sample.role === 'follower' ? place : 'candidate';
  }
  const sinceMs = heard.expected().get(id);
  const isExpected = sinceMs !== undefined && nowMs - sinceMs > SILENT_MS;
  if (peer === undefined) {
    if (isExpected) return 'silent';
    return id === leader ? 'leader' : 'unknown';
  }
  if (isMissed) return 'down';
  if (!isExpected) return place;
  // Only a leader that has had an answer after the page heard it can say that it runs. A new leader
  // counts the silence from its own election.
  const isAnswering = peer.match !== undefined && peer.silentMs < unheardMs - SILENT_MS / 2;
  return isAnswering ? 'unreachable' : 'silent';
}

function newest<T extends { readonly term: number }>(all: readonly T[]): T | undefined {
  return all.reduce<T | undefined>(
    (a, b) => (a === undefined || b.term > a.term ? b : a),
    undefined,
  );
}

/**
 * A new leader knows nothing about a member that is silent. Then the member's own last word counts:
 * its log cannot have grown since in a way that matters.
 */
function behindOf(
  own: LogEnd | undefined,
  match: number | undefined,
  leading: MemberSample | undefined,
  isHeard: boolean,
): number | undefined {
  if (leading === undefined || (match === undefined && own === undefined)) return undefined;
  const known = match ?? 0;
  const agreed = own === undefined ? known : agreement(leading, own);
  // What the leader says is as old as the last answer, and what the member says is newer.
  return Math.max(0, leading.last - (isHeard ? agreed : Math.max(known, agreed)));
}

/**
 * The last index up to which two logs are equal: two entries with the same index and term have the
 * same past (§5.3). Lengths say nothing: a leader that was cut off may have as many entries.
 */
function agreement(
  one: Pick<LogEnd, 'last' | 'terms'>,
  other: Pick<LogEnd, 'last' | 'terms'>,
): number {
  let index = Math.min(one.last, other.last);
  for (;;) {
    const [a, b] = [runAt(one.terms, index), runAt(other.terms, index)];
    if (a === undefined || b === undefined || a.term === b.term) return index;
    index = Math.max(a.from, b.from) - 1;
  }
}

function runAt(terms: readonly TermRun[], index: number): TermRun | undefined {
  return terms.findLast(({ from }) => from <= index);
}

/** A member that fell silent before this page was opened: only the length of its log was kept. */
function lastLog(
  moment: Moment | undefined,
  leading: MemberSample | undefined,
): LogEnd | undefined {
  if (moment === undefined || leading === undefined) return undefined;
  const { commit, last } = moment;
  return { last: Math.min(last, leading.last), commit, applied: commit, terms: leading.terms };
}

/** The log of a member that only the leader hears: up to the match it equals the leader's. */
function logOf(leading: MemberSample | undefined, match: number | undefined): LogEnd | undefined {
  if (leading === undefined || match === undefined) return undefined;
  const commit = Math.min(match, leading.commit);
  return { last: match, commit, applied: commit, terms: leading.terms };
}
