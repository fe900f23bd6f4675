// Marks for reads, leases and clocks.
import type { Effect, RaftEvent } from '../../../raft/index.ts';
import { isEstablished, type Summary } from '../../../raft/index.ts';
import type { SimMember } from '../member/sim-member.ts';
import type { RecordMark } from './mark-labels.ts';

/** Does a read wait for an index at this member while another member leads a newer term? */
type IsCutOff = (member: SimMember, term: number) => boolean;

export class ReadsWatch {
  readonly #say: RecordMark;
  readonly #isCutOff: IsCutOff;
  /** By member: the last request that left it, and the last read that was answered before. */
  readonly #asked = new Map<SimMember, string>();
  readonly #granted = new Map<SimMember, number>();

  constructor(say: RecordMark, isCutOff: IsCutOff) {
    this.#say = say;
    this.#isCutOff = isCutOff;
  }

  observe(before: Summary, event: RaftEvent, member: SimMember, effects: readonly Effect[]): void {
    const { state } = member;
    const reads = state.leading?.reads;
    if (reads !== undefined && reads.waiting.size > 0 && !isEstablished(state)) {
      this.#say('a read waits for the first entry of a term');
    }
    if (event.type === 'receive') this.#observeMessage(event, member);
    const isOut = before.role === 'leader' && state.role !== 'leader';
    if (isOut && event.type === 'clocks') this.#say('a leader steps down because of its clock');
    if (isOut && this.#isCutOff(member, before.term)) this.#say('a cut-off leader does not answer');
    if (effects.length > 0) this.#observeEffects(member, effects);
  }

  #observeMessage(event: Extract<RaftEvent, { type: 'receive' }>, { state }: SimMember): void {
    const { message } = event;
    if (message.type !== 'read-reply') return;
    const isOwn = message.boot === state.boot && message.incarnation === state.incarnation;
    if (!isOwn) this.#say('a reply to an earlier run arrives');
  }

  #observeEffects(member: SimMember, effects: readonly Effect[]): void {
    const { state } = member;
    let confirmed = 0;
    for (const effect of effects) {
      if (effect.type === 'read-index') {
        const known = this.#granted.get(member) ?? 0;
        confirmed += effect.upTo > known ? effect.upTo - known : 1;
        this.#granted.set(member, effect.upTo);
        if (state.role !== 'leader') this.#say('a read is answered at a follower');
      } else if (effect.type === 'send' && effect.message.type === 'read-reply') {
        confirmed++;
      } else if (effect.type === 'send' && effect.message.type === 'read-request') {
        const { boot, term, upTo } = effect.message;
        const asked = `${boot} ${term} ${upTo}`;
        if (this.#asked.get(member) === asked) this.#say('a read-request is asked again');
        this.#asked.set(member, asked);
      }
    }
    if (confirmed > 1) this.#say('a round confirms several reads');
  }
}
