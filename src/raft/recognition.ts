// Who is who: a member is an id and the store that it runs on. A member whose store was emptied is
// another member.
//
// The problem: a leads b and c. Entry 7 is on a and b, so it is committed; c was down. Now b gets a
// new disk and starts again with the same id and an empty store. b has forgotten its vote and entry
// 7. If b may vote, then b and c are a majority that elects c, and entry 7 is lost, although a
// majority had confirmed it.
//
// The obvious answer is to forbid operators to start a member like that. But a container that comes
// back without its volume does exactly this, at night, and nobody is asked.
//
// The rule: each store draws a random number when it is created, its incarnation, and each message
// carries the number of its sender's store. A configuration has the number of each voter's store. A
// vote or an acknowledgement from another store with the same id counts for nothing.
//
// The first members of a new cluster are a special case: their stores do not exist yet when their
// configuration is written. So a member pins the store of each of them, durably, when it first
// hears from it. That is not enough. If a has never heard from the first c, it takes an emptied c
// for the first one, and a and c can form a second majority. So a first member takes part only once
// a majority of the others has pinned its store: from then on every majority has a member that can
// tell it from a successor. The price is that three first members must all be up once, at the same
// time or one after the other.
//
// A store's number is even if it was created with the cluster and odd if it was created to join
// one. So a member that never heard from the first c does not take a c that was emptied, and then
// opened to join, for the first one.
import { CoxswainError } from '../errors.ts';
import { type Configuration, isMember, isVoter, membersOf, otherVoters } from './configuration.ts';
import type { Receive } from './events.ts';
import type { MemberId } from './member-id.ts';
import type { Greeting, GreetingReply, Message } from './messages.ts';
import { recognitionWrite, send } from './outbox.ts';
import { type RaftState, resetElectionDue } from './state.ts';

/**
 * The store that `id` is known to run on: from the configuration, or else as it was pinned here.
 */
export function incarnationOf(state: RaftState, id: MemberId): number | undefined {
  return state.config.incarnations.get(id) ?? state.recognition.pins.get(id);
}

/**
 * A voter whose store no configuration names is a first member of the cluster, and only the stores
 * of first members have even numbers.
 */
function isFirstStore(incarnation: number): boolean {
  return incarnation % 2 === 0;
}

/**
 * Is this member's store that of the voter with its id? A member that only has the same id may not
 * campaign.
 */
export function isRecognisedVoter(state: RaftState, config: RaftState['config']): boolean {
  const { id, incarnation } = state;
  if (!isVoter(config, id)) return false;
  const bearer = config.incarnations.get(id);
  return bearer === undefined ? isFirstStore(incarnation) : bearer === incarnation;
}

/**
 * Is this an empty store that does not know of any members, or does its id belong to another store?
 * Then it gives no vote: the candidate might count it as the vote of the member that had the id
 * before.
 */
export function isPassive(state: RaftState): boolean {
  const { config, id } = state;
  if (isVoter(config, id)) return !isRecognisedVoter(state, config);
  return membersOf(config).length === 0;
}

/**
 * Pins the store of a member that is heard for the first time. The pin is durable before anything
 * that the member says counts. A learner's store is pinned only when it answers this very leader:
 * messages from an earlier member with the same id may still be on their way.
 */
export function pinStore(state: RaftState, { from, incarnation, message }: Receive): void {
  if (from === state.id || incarnationOf(state, from) !== undefined) return;
  const isAnswering =
    'stream' in message &&
    message.term === state.term &&
    state.leading?.progress.get(from)?.stream === message.stream;
  const isBearer = isVoter(state.config, from) ? isFirstStore(incarnation) : isAnswering;
  if (!isBearer || !isMember(state.config, from)) return;
  state.recognition.pins.set(from, incarnation);
  state.unwritten.recognition = true;
}

/** Does the message come from a store other than the one that belongs to the sender's id? */
export function isUnknownStore(state: RaftState, { from, incarnation }: Receive): boolean {
  const bearer = incarnationOf(state, from);
  if (bearer !== undefined) return bearer !== incarnation;
  return isVoter(state.config, from) && !isFirstStore(incarnation);
}

/**
 * Does the message come from another cluster, which was created again from empty stores with the
 * same name and members? Its terms and entries look like ours, so its appends would corrupt this
 * log. A member has only one first store, so any other under its id belongs to no cluster of ours.
 * A store that has joined later cannot be told from a successor that this member has not heard of.
 */
export function isFromRecreatedCluster(state: RaftState, event: Receive): boolean {
  const { incarnation, message } = event;
  return REQUESTS.has(message.type) && isFirstStore(incarnation) && isUnknownStore(state, event);
}

/** Notes it for `status()`: the member that had this id is not coming back. */
export function noteUnknownStore({ leading }: RaftState, from: MemberId): void {
  const progress = leading?.progress.get(from);
  if (progress !== undefined) progress.stranger = true;
}

/** Are all pins durable? Votes and acknowledgements do not count before. */
export function isProven(state: RaftState): boolean {
  return recognitionWrite(state) === 0;
}

/**
 * An answer that does not count yet still shows that its sender is there, so a slow write of a pin
 * causes no election. A stalled leader has to step down: a transfer needs answers that count.
 */
export function noteContact({ leading, now, stalling }: RaftState, from: MemberId): void {
  const progress = leading?.progress.get(from);
  if (progress !== undefined && !stalling.stalled) progress.contactMs = now;
}

/**
 * Forgets the pins of members that `next` adds. Another member may have had the same id until its
 * removal. This member may hear of the removal and the addition at once, so it cannot rely on
 * having forgotten the pin at the removal.
 */
export function unpinAdded(state: RaftState, next: Configuration): void {
  const { config, recognition } = state;
  for (const id of membersOf(next)) {
    if (isMember(config, id) || !recognition.pins.delete(id)) continue;
    state.unwritten.unpinned = true;
  }
}

/**
 * Forgets pins after a snapshot has skipped configurations: any member that was not a voter before
 * and after may have been removed and added again in between.
 */
export function unpinNonVoters(state: RaftState, config: Configuration): void {
  const { pins } = state.recognition;
  // The active configuration may never be committed, and then it does not show who was removed.
  const before = state.configs[0]?.config ?? state.config;
  for (const id of pins.keys()) {
    if (isVoter(config, id) && isVoter(before, id)) continue;
    pins.delete(id);
    state.unwritten.unpinned = true;
  }
}

/** Forgets the pins of ids that are in no configuration that may still be active. */
export function unpinRemoved(state: RaftState): void {
  const { configs, recognition } = state;
  for (const id of recognition.pins.keys()) {
    if (configs.some(({ config }) => isMember(config, id))) continue;
    recognition.pins.delete(id);
    state.unwritten.unpinned = true;
  }
}

/**
 * Introduces this store to the other first members of a new cluster. Until a majority of them has
 * pinned it, this member takes no part. See the top of this file.
 */
export function greet(state: RaftState): void {
  const others = otherVoters(state.config, state.id);
  if (others.length === 0) admit(state);
  resetElectionDue(state);
  for (const id of others) {
    if (!state.recognition.greeted.has(id)) send(state, id, { type: 'greeting', term: state.term });
  }
}

export function receiveGreeting(state: RaftState, from: MemberId, event: Receive): void {
  const { incarnation } = event;
  const { admitted, greeted } = state.recognition;
  const isListed = state.configs.some(({ config }) => isMember(config, from));
  const bearer = incarnationOf(state, from);
  // A member that knows no configuration cannot say whether the sender belongs to it.
  if (isListed ? bearer === undefined && !isAdded(state, from) : state.configs[0]?.index === 0) {
    return;
  }
  const known = isListed && bearer === incarnation;
  send(state, from, { type: 'greeting-reply', term: state.term, incarnation, known });
  // The sender may have been down when this member introduced itself, so it does so again. Once
  // admitted it only answers: two members that always introduce themselves in return would never
  // stop.
  const isNew = state.unwritten.recognition && !admitted && !greeted.has(from);
  if (isNew) send(state, from, { type: 'greeting', term: state.term });
}

/** Was this id added after the cluster was created? Then it is not a first member's. */
function isAdded({ configs }: RaftState, id: MemberId): boolean {
  const committed = configs[0]?.config;
  return committed !== undefined && isMember(committed, id) && !isVoter(committed, id);
}

export function receiveGreetingReply(state: RaftState, from: MemberId, reply: GreetingReply): void {
  const { admitted, greeted } = state.recognition;
  if (reply.incarnation !== state.incarnation || (admitted && !isOnlyMember(state))) return;
  if (!reply.known)
    throw admitted ? bootstrappedTwice(state.id, from) : identityTaken(state.id, from);
  greeted.add(from);
  if (admitted) return;
  if (greeted.size * 2 > otherVoters(state.config, state.id).length) admit(state);
}

/**
 * As far as this store knows, this is the only member, and has been since the cluster was created.
 */
function isOnlyMember({ config, configs, id }: RaftState): boolean {
  if (config.voters.length > 1 || configs.length > 1 || configs[0]?.index !== 1) return false;
  return isVoter(config, id) && membersOf(config).length === 1;
}

/**
 * If this is the only member, nobody else can be elected without its vote. A leader that it did not
 * vote for shows that this store was emptied and has created the cluster a second time, or the
 * message is a late one. The sender can tell which, so this member asks, and does not follow it
 * until the sender has answered.
 */
export function doubtsLeader(state: RaftState, { from, message }: Receive): boolean {
  if (!LEADERS.has(message.type) || !isOnlyMember(state)) return false;
  if (state.recognition.greeted.has(from)) return false;
  if (message.term === state.term && state.votedFor === from) return false;
  send(state, from, { type: 'greeting', term: state.term });
  return true;
}

const LEADERS: ReadonlySet<Message['type']> = new Set<Message['type']>([
  'append',
  'heartbeat',
  'commit-notice',
  'snapshot-chunk',
]);

const REQUESTS: ReadonlySet<Message['type']> = new Set<Message['type']>([
  ...LEADERS,
  'pre-vote-request',
  'vote-request',
  'timeout-now',
]);

/** The only messages that a first member accepts before it is admitted. */
export function isGreeting(message: Message): message is Greeting | GreetingReply {
  return message.type === 'greeting' || message.type === 'greeting-reply';
}

function admit(state: RaftState): void {
  state.recognition.admitted = true;
  state.unwritten.recognition = true;
  state.recognition.greeted.clear();
  resetElectionDue(state);
}

function identityTaken(id: MemberId, by: MemberId): CoxswainError {
  return new CoxswainError(
    'ERR_IDENTITY_TAKEN',
    `member ${by} knows ${id} with another store, or has seen ${id} removed or added again. ` +
      `Start ${id} again on the same data directory, with join: true or as before: then it ` +
      `waits. On the leader, remove ${id} if it is still a member, and add it again`,
    { outcome: 'not-applied' },
  );
}

function bootstrappedTwice(id: MemberId, by: MemberId): CoxswainError {
  return new CoxswainError(
    'ERR_IDENTITY_TAKEN',
    `member ${by} knows ${id} with another store. The store of ${id} was empty, and started a ` +
      `second cluster of the same name. Empty its data directory, start ${id} with join: true, ` +
      `and on the leader remove ${id} and add it again`,
    { outcome: 'unknown' },
  );
}
