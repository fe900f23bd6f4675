// The calls that wait in the leader's queue until their machine can run them. Other callers
// overtake such a call, but its own caller does not, so that each caller's calls keep their order.
import type { Clock } from '../../contracts/index.ts';
import { OwnTicket } from './own-ticket.ts';
import { nameOfTicket, type Ticket } from './ticket.ts';

interface DeferredCall {
  readonly ticket: Ticket;
  readonly isOver: () => boolean;
}

/** A wait may end without a new entry, and then nothing else would lead to a turn. */
const LOOK_MS = 20;

export class DeferredCalls {
  readonly #clock: Pick<Clock, 'after'>;
  readonly #wake: () => void;
  readonly #byCaller = new Map<string, DeferredCall>();
  #willLook = false;

  constructor(clock: Pick<Clock, 'after'>, wake: () => void) {
    this.#clock = clock;
    this.#wake = wake;
  }

  get isEmpty(): boolean {
    return this.#byCaller.size === 0;
  }

  /** Returns false for a command of the leader itself, which may be what the others wait for. */
  add(ticket: Ticket, machine: string, isOver: () => boolean): boolean {
    if (ticket instanceof OwnTicket) return false;
    this.#byCaller.set(callerOf(ticket, machine), { ticket, isOver });
    this.#wake();
    return true;
  }

  holds(ticket: Ticket, machine: string): boolean {
    if (this.isEmpty || ticket instanceof OwnTicket) return false;
    return this.#byCaller.has(callerOf(ticket, machine));
  }

  /** Ends the waits that are over, and those of calls that have left the queue. */
  release(): void {
    if (this.isEmpty) return;
    for (const [caller, { isOver, ticket }] of this.#byCaller) {
      if (ticket.settled || ticket.place !== 'queued' || isOver()) this.#byCaller.delete(caller);
    }
    if (this.isEmpty || this.#willLook) return;
    this.#willLook = true;
    this.#clock.after(LOOK_MS, () => {
      this.#willLook = false;
      this.#wake();
    });
  }
}

/** All calls without a session count as those of one caller. */
function callerOf(ticket: Ticket, machine: string): string {
  return `${ticket.kind === 'command' ? '' : nameOfTicket(ticket).session} ${machine}`;
}
