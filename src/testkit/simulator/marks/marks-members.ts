// Marks for changes of membership and leadership transfers. It needs some memory, because a
// transfer ends on another member than it began on.

import type { Effect, RaftEvent } from '../../../raft/index.ts';
import { isJoint, isVoter, type Summary, versionOf } from '../../../raft/index.ts';
import type { SimMember } from '../member/sim-member.ts';
import type { RecordMark } from './mark-labels.ts';

export class MembersWatch {
  readonly #say: RecordMark;
  /** By place: the term in which a member campaigns because its leader asked it to. */
  readonly #asked = new Map<number, number>();
  /** By place: the leaders that are transferring their leadership, and since which term. */
  readonly #yielding = new Map<number, number>();

  constructor(say: RecordMark) {
    this.#say = say;
  }

  observe(
    before: Summary,
    event: RaftEvent,
    member: SimMember,
    effects: readonly Effect[],
    isRemoved: boolean,
  ): void {
    const { state } = member;
    this.#observeTransfer(before, event, member);
    this.#observeRecognition(before, event, member);
    if (isRemoved && state.role === 'pre-candidate' && before.role === 'follower') {
      this.#say('a removed member campaigns');
    }
    const version = versionOf(state);
    if (version < before.version) this.#say('a configuration is truncated');
    if (before.role === 'leader') this.#observeLeader(before, event, member, effects);
  }

  #observeLeader(
    before: Summary,
    event: RaftEvent,
    { log, state, versions }: SimMember,
    effects: readonly Effect[],
  ): void {
    const { config, id, term } = state;
    const isCommitted = before.version > before.commit && before.version <= state.commit;
    if (isCommitted && isJoint(before.config)) this.#say('a joint configuration is committed');
    if (isCommitted && state.role === 'follower' && !isVoter(config, id)) {
      this.#say('a leader removes itself and resigns');
    }
    const own = effects.find((effect) => effect.type === 'append' && effect.kind === 'members');
    if (own === undefined || event.type === 'change' || before.term !== term) return;
    const begun = versions.at(-2);
    if (begun !== undefined && (log[begun.index - 1]?.term ?? term) < term) {
      this.#say('a new leader finishes a change that another began');
    }
    for (const { id: joined, replaces } of before.config.joining) {
      if (isVoter(config, joined)) this.#say('a learner is promoted');
      if (replaces !== undefined && !config.voters.includes(replaces)) {
        this.#say('a voter is replaced');
      }
    }
  }

  #observeTransfer(before: Summary, event: RaftEvent, { at, state }: SimMember): void {
    const { role, term } = state;
    if (event.type === 'receive' && event.message.type === 'timeout-now') {
      if (role === 'candidate') this.#asked.set(at, term);
    } else if (role === 'leader' && before.role !== 'leader' && this.#asked.get(at) === term) {
      this.#say('a handover succeeds');
    }
    if (state.leading?.handover !== undefined) this.#yielding.set(at, term);
    else if (this.#yielding.delete(at) && role === 'leader') this.#say('a handover fails');
  }

  #observeRecognition(before: Summary, event: RaftEvent, { origin, state }: SimMember): void {
    if (event.type !== 'receive') return;
    const { from, incarnation, message } = event;
    if (message.type === 'greeting-reply') {
      const isFirst = !origin.admitted && before.term === 1 && before.last === 1;
      if (isFirst && state.recognition.admitted)
        this.#say('a first cluster is formed by greetings');
    }
    const known = state.config.incarnations.get(from) ?? state.recognition.pins.get(from);
    if (state.role === 'leader' && (known ?? incarnation) !== incarnation) {
      this.#say('answers of another store are not counted');
    }
  }
}
