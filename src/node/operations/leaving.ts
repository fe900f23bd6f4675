// A leader that is about to close hands over first: it asks one voter after another until one of
// them leads, or none is left to ask.
import type { MemberId } from '../../contracts/index.ts';
import type { RaftState } from '../../raft/index.ts';
import { heirOf } from '../../raft/index.ts';
import type { EventQueue } from '../event-queue.ts';
import type { Reach } from '../observe/reach.ts';
import type { CallInit } from '../requests/call.ts';
import { PendingOperation } from './operation.ts';

export interface LeavingParts {
  readonly state: RaftState;
  readonly reach: Pick<Reach, 'isGone'>;
  readonly queue: Pick<EventQueue, 'push'>;
}

/**
 * After the leader has stepped down it waits this many maximal election timeouts for the next one.
 */
const PATIENCE_TIMEOUTS = 2;

export class LeavingCall extends PendingOperation<void> {
  readonly #parts: LeavingParts;
  readonly #term: number;
  readonly #asked: MemberId[] = [];
  #leadMs: number;

  constructor(init: CallInit<void>, parts: LeavingParts) {
    super(init);
    this.#parts = parts;
    this.#term = parts.state.term;
    this.#leadMs = parts.state.now;
  }

  check(): void {
    if (this.settled) return;
    const { queue, reach, state } = this.#parts;
    const { leading, now } = state;
    if (leading === undefined) {
      if (this.#isSettled()) this.resolve();
      return;
    }
    this.#leadMs = now;
    if (leading.handover !== undefined && !reach.isGone(leading.handover.to)) return;
    const next = heirOf(state, (id) => !this.#asked.includes(id) && !reach.isGone(id));
    if (next === undefined) return this.resolve();
    this.#asked.push(next);
    queue.push({ type: 'transfer', to: next });
  }

  /** This member has stepped down. True when another one leads, or nobody is left to wait for. */
  #isSettled(): boolean {
    const { reach, state } = this.#parts;
    const { config, id: self, leader, now, options, term } = state;
    // It stepped down in the same term because it has lost its majority: no election was begun.
    if (leader !== undefined || term === this.#term) return true;
    if (now - this.#leadMs >= PATIENCE_TIMEOUTS * options.electionMaxMs) return true;
    return config.voters.every((id) => id === self || reach.isGone(id));
  }

  protected override describe(): { text: string; index: number } {
    return { text: 'leadership was not transferred', index: 0 };
  }
}
