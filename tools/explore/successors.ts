// Everything that can happen next in a cluster, and its results. What would change nothing is left
// out, such as the loss of a message: one that is never delivered is as good as lost.
import { messageOf } from '../../src/lib/error-helpers.ts';
import { nextDeadline, type RaftState } from '../../src/raft/index.ts';
import { checkMatching } from '../../src/testkit/simulator/member/sim-disk.ts';
import type { Envelope } from '../../src/testkit/simulator/member/sim-member.ts';
import type { Catalog, EventResult } from './catalog.ts';
import { checkCounted, checkElected } from './history.ts';
import { createLocal, type Local } from './local.ts';
import type { Scope } from './scope.ts';
import type { MemberEvent } from './transition.ts';
import { type ExploredWorld, NOTHING_SPENT, type Spent } from './world.ts';

/**
 * One action: what happened, to which member, and which messages were lost because too many were on
 * their way.
 */
export interface Action {
  readonly at: number;
  /** The member before the action. */
  readonly before: Local;
  readonly what: MemberEvent;
  readonly isRepeated: boolean;
  readonly lost: readonly Envelope[];
}

/** A rule was broken. `message` says which. */
export interface Breach {
  readonly message: string;
}

export type SuccessorVisitor = (action: Action, outcome: ExploredWorld | Breach) => void;

/** `code` stands for what happens. `next` is how much of the limits has been used after that. */
type Go = (code: number, what: MemberEvent, next?: Spent) => void;

export class Successors {
  readonly #scope: Scope;
  readonly #catalog: Catalog;

  constructor(scope: Scope, catalog: Catalog) {
    this.#scope = scope;
    this.#catalog = catalog;
  }

  first(): ExploredWorld {
    const { members: size } = this.#scope;
    const members = Array.from({ length: size }, (_, at) =>
      this.#catalog.addMember(createLocal(at, this.#scope)),
    );
    const history = members.reduce((so, member) => this.#catalog.record(so, member), 0);
    return { members, history, spent: NOTHING_SPENT, network: [] };
  }

  each(world: ExploredWorld, visit: SuccessorVisitor): void {
    for (const [at, number] of world.members.entries()) {
      this.#eachOfMember(world, at, number, visit);
    }
    for (const number of world.network) this.#eachDelivery(world, number, visit);
  }

  #eachOfMember(world: ExploredWorld, at: number, number: number, visit: SuccessorVisitor): void {
    const scope = this.#scope;
    const { spent } = world;
    const before = this.#catalog.member(number);
    const { pending, state } = before;
    const go: Go = (code, what, next = spent) =>
      this.#go(
        { ...world, spent: next },
        { at, before, what, isRepeated: false, lost: [] },
        code,
        visit,
      );
    if (state.role === 'leader') this.#eachOfLeader(state, spent, go);
    else if (mayTimeOut(scope, before)) go(0, { type: 'timeout' });
    for (let count = 1; count <= pending.length; count++)
      go(100 + count, { type: 'written', count });
    if (spent.reads < scope.reads) {
      const committed = this.#catalog.committed(world.history);
      go(80 + committed, { type: 'read', committed }, { ...spent, reads: spent.reads + 1 });
    }
    const isLed = state.role === 'follower' && state.leader !== undefined;
    if (isLed && spent.signals < (scope.signals ?? 0)) {
      go(3, { type: 'signal' }, { ...spent, signals: spent.signals + 1 });
    }
    if (spent.crashes === scope.crashes) return;
    const crashed = { ...spent, crashes: spent.crashes + 1 };
    for (let kept = 0; kept <= pending.length; kept++)
      go(200 + kept, { type: 'crash', kept }, crashed);
  }

  #eachOfLeader(state: RaftState, spent: Spent, go: Go): void {
    const scope = this.#scope;
    // News of a commit is due at once, heartbeats only later.
    if (nextDeadline(state) <= state.now) go(0, { type: 'timeout' });
    else if (spent.heartbeats < scope.heartbeats) {
      const next = { ...spent, heartbeats: spent.heartbeats + 1 };
      go(0, { type: 'timeout' }, next);
      if ((scope.signals ?? 0) > 0) go(4, { type: 'demand', wanted: state.waivesLease }, next);
    }
    if (scope.stepDowns && needsOthers(state)) go(1, { type: 'lonely' });
    if (spent.proposals < scope.proposals) {
      const serial = spent.proposals + 1;
      go(10 + serial, { type: 'propose', serial }, { ...spent, proposals: serial });
    }
    for (const [at, change] of scope.changes.entries()) {
      const changes = spent.changes | (1 << at);
      if (changes !== spent.changes) go(40 + at, { type: 'change', change }, { ...spent, changes });
    }
    if (state.leading?.handover !== undefined) go(2, { type: 'give-up' });
    if (spent.transfers === scope.transfers) return;
    for (let to = 0; to < scope.members; to++) {
      go(60 + to, { type: 'transfer', to }, { ...spent, transfers: spent.transfers + 1 });
    }
  }

  #eachDelivery(world: ExploredWorld, number: number, visit: SuccessorVisitor): void {
    const { spent } = world;
    const envelope = this.#catalog.envelope(number);
    const before = this.#catalog.member(world.members[envelope.to] ?? 0);
    const gone = { ...world, network: world.network.filter((other) => other !== number) };
    const again = { ...world, spent: { ...spent, repeats: spent.repeats + 1 } };
    const canRepeat = spent.repeats < this.#scope.repeats;
    for (const late of isAsking(envelope) && isPatient(before) ? [false, true] : [false]) {
      const what: MemberEvent = { type: 'receive', envelope, late };
      const code = receiveCode(number, late);
      const action = { at: envelope.to, before, what, isRepeated: false, lost: [] };
      this.#go(gone, action, code, visit);
      if (canRepeat) this.#go(again, { ...action, isRepeated: true }, code, visit);
    }
  }

  #go(world: ExploredWorld, action: Action, code: number, visit: SuccessorVisitor): void {
    const { at, what } = action;
    const number = world.members[at] ?? 0;
    const result = this.#catalog.happen(number, code, what);
    if (result.broken !== undefined) return visit(action, { message: result.broken });
    if (result.member === number && result.sent.length === 0) return;
    const members = [...world.members];
    members[at] = result.member;
    const network = [...world.network];
    try {
      this.#spread(members, network, result.sent);
      const history = this.#check(world, members, at, result);
      this.#visitKept({ members, history, spent: world.spent, network }, action, visit);
    } catch (error) {
      visit(action, { message: messageOf(error) });
    }
  }

  /**
   * Sends messages. Those that take no time are delivered at once, and so are the answers to them.
   */
  #spread(members: number[], network: number[], sent: readonly number[]): void {
    for (const number of sent) {
      const envelope = this.#catalog.envelope(number);
      const { type } = envelope.message;
      const { heartbeats, reads } = this.#scope;
      if (heartbeats + reads === 0 && type === 'heartbeat') continue;
      const isInstant = type === 'pre-vote-request' || type === 'pre-vote-reply';
      if (isInstant && this.#scope.preVotes === 'instant') {
        const to = members[envelope.to] ?? 0;
        const late = isAsking(envelope) && isPatient(this.#catalog.member(to));
        const what: MemberEvent = { type: 'receive', envelope, late };
        const result = this.#catalog.happen(to, receiveCode(number, late), what);
        if (result.broken !== undefined) throw new Error(result.broken);
        members[envelope.to] = result.member;
        this.#spread(members, network, result.sent);
      } else if (!network.includes(number)) {
        network.push(number);
      }
    }
  }

  #check(
    world: ExploredWorld,
    members: readonly number[],
    at: number,
    result: EventResult,
  ): number {
    let { history } = world;
    for (let before = -1; before !== history;) {
      before = history;
      for (const number of members) history = this.#catalog.record(history, number);
    }
    const locals = members.map((number) => this.#catalog.member(number));
    checkCounted(result.counted, locals);
    const changed = this.#catalog.member(members[at] ?? 0);
    checkElected(this.#catalog.member(world.members[at] ?? 0), changed, locals);
    for (const other of locals) if (other !== changed) checkMatching(changed.log, other.log);
    return history;
  }

  /** Visits the state once for each choice of lost messages, if too many are on their way. */
  #visitKept(world: ExploredWorld, action: Action, visit: SuccessorVisitor): void {
    const sorted = [...world.network].sort((one, other) => one - other);
    for (const network of subsetsOf(sorted, this.#scope.inFlight)) {
      if (network.length === sorted.length) visit(action, { ...world, network });
      else {
        const lost = sorted.filter((number) => !network.includes(number));
        const envelopes = lost.map((number) => this.#catalog.envelope(number));
        visit({ ...action, lost: envelopes }, { ...world, network });
      }
    }
  }
}

/** With signals, a begins the first election, and all others begin with a signal. */
function mayTimeOut({ maxTerm, signals = 0 }: Scope, { at, state }: Local): boolean {
  if (state.term >= maxTerm || !Number.isFinite(nextDeadline(state))) return false;
  return signals === 0 || state.following.gone !== undefined || (at === 0 && state.term === 1);
}

/** Is there another voter, without which it cannot lead? */
function needsOthers({ config, id }: RaftState): boolean {
  return [...config.voters, ...config.outgoing].some((voter) => voter !== id);
}

function receiveCode(number: number, late: boolean): number {
  return 1000 + 2 * number + (late ? 1 : 0);
}

function isAsking({ message }: Envelope): boolean {
  return message.type === 'vote-request' || message.type === 'pre-vote-request';
}

/** Is it still waiting for a leader that it has heard, or may have heard before it restarted? */
function isPatient({ state }: Local): boolean {
  if (state.role === 'leader') return false;
  if (state.now < state.silentUntilMs) return true;
  const silenceMs = state.now - state.following.contactMs;
  return silenceMs < state.options.electionMinMs;
}

/** The whole list if it is short enough; otherwise all subsets of that length. */
function subsetsOf(list: readonly number[], length: number): readonly (readonly number[])[] {
  if (list.length <= length) return [list];
  const [first, ...rest] = list;
  if (length === 0 || first === undefined) return [[]];
  const without = subsetsOf(rest, length);
  return [...subsetsOf(rest, length - 1).map((part) => [first, ...part]), ...without];
}
