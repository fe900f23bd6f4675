// Derives each member's state from the page's data. Each member has two observers: this page and
// the leader. Only together can they distinguish a member that is down from one that is
// partitioned, and from one that is merely unreachable from this browser.
import type { HistoryPoint, MemberSample, TermSpan } from '../../messages.ts';
import { type KnownMember, SILENT_MS } from '../data/model.ts';

/**
 * - `old-leader`: it believes that it leads, but another member leads in a higher term.
 * - `cut-off`: the page hears from it, and the leader does not.
 * - `unreachable`: the leader hears from it, and the page does not, although it should.
 * - `silent`: the page no longer hears from it, and has no other information.
 * - `down`: neither hears from it.
 * - `stopped`: its process runs, but the node was closed or has stopped after an error.
 * - `unknown`: neither the page nor a leader has current news of it.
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
  /** The page is connected to its process, or tries to connect. */
  readonly isExpected: boolean;
  /** Its latest sample. It may be stale: see `isHeard`. */
  readonly sample: MemberSample | undefined;
  readonly isHeard: boolean;
  /** How long ago the page heard from it. */
  readonly unheardMs: number;
  /** The number of the leader's entries that it lacks; undefined while that is unknown. */
  readonly behind: number | undefined;
  /** How long the leader has not heard from it; undefined without a leader. */
  readonly silentMs: number | undefined;
  /** The end of its log, as far as it is known. */
  readonly log: LogEnd | undefined;
}

/** True if neither the leader nor this page hears from it. */
export function isGone({ state }: MemberView): boolean {
  return state === 'down' || state === 'silent' || state === 'stopped';
}

export interface LogEnd {
  readonly last: number;
  readonly commit: number;
  readonly applied: number;
  readonly terms: readonly TermSpan[];
}

export interface PageClusterView {
  readonly nowMs: number;
  readonly members: readonly MemberView[];
  /** The id of the leader; undefined when no member that the page hears knows one. */
  readonly leader: string | undefined;
  readonly term: number;
  /** The leader's sample; undefined if the page does not hear from the leader. */
  readonly leading: MemberSample | undefined;
  readonly canCommit: boolean;
  /** The page has only just connected, so no member counts as missing yet. */
  readonly isConnecting: boolean;
  /** The last time at which a member reported that the cluster can commit. */
  readonly blockedSinceMs: number;
}

/** The part of the model that the view reads. */
export interface ViewSource {
  readonly members: readonly string[];
  known(id: string): KnownMember;
  expected(): ReadonlyMap<string, number>;
}

export function viewOf(heard: ViewSource, nowMs: number): PageClusterView {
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
 * Without a connection to the leader, the page counts the voters that may follow it: those that
 * report so, and those that the page is not connected to. One follower that has not yet noticed the
 * leader's loss is not a majority.
 */
function isFollowed(
  { leader: id = '', term }: MemberSample,
  live: readonly MemberSample[],
  voters: readonly string[],
  heard: ViewSource,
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

interface MemberViewParts extends Pick<PageClusterView, 'leader' | 'leading' | 'nowMs'> {
  readonly heard: ViewSource;
  readonly voters: readonly string[];
  readonly learners: readonly string[];
}

function memberOf(id: string, parts: MemberViewParts): MemberView {
  const { heard, leading, nowMs, voters } = parts;
  const { heardMs, moments, sample } = heard.known(id);
  const isHeard = nowMs - heardMs <= SILENT_MS;
  const isExpected = heard.expected().has(id);
  const log = sample ?? (isExpected ? lastLog(moments.at(-1), leading) : undefined);
  const peer = leading?.peers.find((each) => each.id === id);
  return {
    id,
    state: stateOf(id, parts),
    isVoter: voters.includes(id),
    isExpected,
    sample,
    isHeard,
    unheardMs: nowMs - heardMs,
    behind: id === leading?.member ? undefined : behindOf(log, peer?.match, leading, isHeard),
    silentMs: peer?.silentMs,
    log: log ?? logOf(leading, peer?.match),
  };
}

function stateOf(
  id: string,
  { heard, leader, leading, learners, nowMs }: MemberViewParts,
): MemberState {
  const { heardMs, sample } = heard.known(id);
  const unheardMs = nowMs - heardMs;
  const peer = leading?.peers.find((each) => each.id === id);
  const timeoutMs = leading?.electionTimeoutMs ?? 0;
  const isMissed = peer !== undefined && peer.silentMs > timeoutMs;
  const place = learners.includes(id) ? 'learner' : 'follower';
  if (sample !== undefined && unheardMs <= SILENT_MS) {
    if (!sample.isRunning) return 'stopped';
    if (id === leading?.member) return 'leader';
    // The last sample of a killed process stays fresh for a while. Only a later one shows life.
    if (sample.role === 'leader') {
      return heardMs >= replacedMs(heard, sample.term) ? 'old-leader' : 'unknown';
    }
    if (isMissed) return peer.silentMs - unheardMs > timeoutMs / 2 ? 'cut-off' : 'silent';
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
  // The leader vouches for it only after a response that is newer than the page's last sample. A
  // new leader counts the silence from its own election.
  const isAnswering = peer.match !== undefined && peer.silentMs < unheardMs - SILENT_MS / 2;
  return isAnswering ? 'unreachable' : 'silent';
}

/** When the page first saw a later term than this one. */
function replacedMs(heard: ViewSource, term: number): number {
  const firsts = heard.members.flatMap(
    (id) => heard.known(id).moments.find((moment) => moment.term > term)?.atMs ?? [],
  );
  return firsts.length === 0 ? -Infinity : Math.min(...firsts);
}

function newest<T extends { readonly term: number }>(all: readonly T[]): T | undefined {
  return all.reduce<T | undefined>(
    (a, b) => (a === undefined || b.term > a.term ? b : a),
    undefined,
  );
}

/**
 * A new leader knows nothing about a silent member. The member's own last sample then counts: its
 * log cannot have grown since in a way that matters.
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
  // The leader's view is as old as the last response; the member's own sample is newer.
  return Math.max(0, leading.last - (isHeard ? agreed : Math.max(known, agreed)));
}

/**
 * Returns the last index up to which two logs match: entries with the same index and term have the
 * same prefix (Raft §5.3). Lengths prove nothing: a partitioned leader may have as many entries.
 */
function agreement(
  one: Pick<LogEnd, 'last' | 'terms'>,
  other: Pick<LogEnd, 'last' | 'terms'>,
): number {
  let index = Math.min(one.last, other.last);
  for (;;) {
    const a = runAt(one.terms, index);
    const b = runAt(other.terms, index);
    if (a === undefined || b === undefined || a.term === b.term) return index;
    index = Math.max(a.from, b.from) - 1;
  }
}

function runAt(terms: readonly TermSpan[], index: number): TermSpan | undefined {
  return terms.findLast(({ from }) => from <= index);
}

/** A member that fell silent before this page was opened: only the length of its log was kept. */
function lastLog(
  moment: HistoryPoint | undefined,
  leading: MemberSample | undefined,
): LogEnd | undefined {
  if (moment === undefined || leading === undefined) return undefined;
  const { commit, last } = moment;
  return { last: Math.min(last, leading.last), commit, applied: commit, terms: leading.terms };
}

/** The log of a member that only the leader hears from. Up to `match`, it equals the leader's. */
function logOf(leading: MemberSample | undefined, match: number | undefined): LogEnd | undefined {
  if (leading === undefined || match === undefined) return undefined;
  const commit = Math.min(match, leading.commit);
  return { last: match, commit, applied: commit, terms: leading.terms };
}
