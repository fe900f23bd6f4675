// One call of `transferLeadership`, from its start until another member leads.
import type { MemberId } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { RaftState } from '../../raft/index.ts';
import type { CallInit } from '../requests/call.ts';
import { PendingOperation } from './operation.ts';

/**
 * The leader after a transfer. Another member than the requested one may have been elected.
 *
 * @category Requests and results
 */
export interface Successor {
  readonly leader: MemberId;
  readonly term: number;
}

/**
 * Begins a transfer to another voter if `to` cannot be reached, or did not take over in time
 * (`isUnderWay` is false then). Undefined when no other transfer was begun.
 */
export type AskNext = (to: MemberId, isUnderWay: boolean) => MemberId | undefined;

export class TransferCall extends PendingOperation<Successor> {
  readonly #state: RaftState;
  readonly #askNext: AskNext | undefined;
  readonly #term: number;
  #to: MemberId;

  /** With `askNext` any voter will do: if one does not take over, the next one is tried. */
  constructor(init: CallInit<Successor>, state: RaftState, to: MemberId, askNext?: AskNext) {
    super(init);
    this.#state = state;
    this.#askNext = askNext;
    this.#to = to;
    this.#term = state.term;
  }

  check(): void {
    const { id, leader, leading, term } = this.#state;
    if (this.settled) return;
    if (term > this.#term && leader !== undefined) {
      if (leader !== id) this.resolve({ leader, term });
      else this.fail(this.#error('this member was elected again'));
    } else if (leading !== undefined) {
      const other = leading.handover?.to;
      if (other === undefined || other === this.#to) {
        const next = this.#askNext?.(this.#to, other !== undefined);
        if (next !== undefined) this.#to = next;
        if (next !== undefined || other !== undefined) return;
      }
      const why = other === undefined ? `${id} is still the leader` : `${other} was asked instead`;
      this.fail(this.#error(why));
    }
  }

  protected override describe(): { text: string; index: number } {
    return { text: `leadership is on its way to ${this.#to}`, index: 0 };
  }

  #error(why: string): CoxswainError {
    const message = `${this.#to} did not take over: ${why}`;
    return new CoxswainError('ERR_TIMEOUT', message, { outcome: 'not-applied', retryable: true });
  }
}
