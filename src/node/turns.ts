// The parts of a member that have something to do in every turn of the event loop. `Engine` lists
// them once; the loop walks that list and knows none of them by name.
import type { CoxswainError } from '../errors.ts';
import type { Effect, RaftEvent } from '../raft/index.ts';

/** Every method is optional: a part has those that it needs. */
export interface TurnTaker {
  /**
   * A turn begins, `lateMs` after it was due. `busyMs` is how long the event loop is known to have
   * been busy since the previous turn began: that turn's own time, and the delay after it.
   */
  beginTurn?(lateMs: number, busyMs: number): void;
  /** The core has taken a step; its effects are run next. */
  stepped?(event: RaftEvent, effects: readonly Effect[]): void;
  /** Gives up whatever should have happened by `nowMs`. */
  expire?(nowMs: number): void;
  /** When `expire` has something to do next; Infinity for never. */
  nextExpiry?(): number;
  /** Everything that had arrived when the turn began is handled. */
  endTurn?(): void;
  /** The member has ended: calls that still wait here fail with `error`. */
  failAll?(error: CoxswainError): void;
}

type Methods = Required<TurnTaker>;

/**
 * Calls each part in the order of the list. The parts without a method cost nothing in a turn. The
 * methods are looked up once: the parts are of so many classes that each lookup would be slow.
 */
export class Turns implements Required<TurnTaker> {
  readonly #beginning: readonly Methods['beginTurn'][];
  readonly #watching: readonly Methods['stepped'][];
  readonly #expiring: readonly Methods['expire'][];
  readonly #waiting: readonly Methods['nextExpiry'][];
  readonly #ending: readonly Methods['endTurn'][];
  readonly #failing: readonly Methods['failAll'][];

  constructor(parts: readonly TurnTaker[]) {
    this.#beginning = parts.flatMap((part) => part.beginTurn?.bind(part) ?? []);
    this.#watching = parts.flatMap((part) => part.stepped?.bind(part) ?? []);
    this.#expiring = parts.flatMap((part) => part.expire?.bind(part) ?? []);
    this.#waiting = parts.flatMap((part) => part.nextExpiry?.bind(part) ?? []);
    this.#ending = parts.flatMap((part) => part.endTurn?.bind(part) ?? []);
    this.#failing = parts.flatMap((part) => part.failAll?.bind(part) ?? []);
  }

  beginTurn(lateMs: number, busyMs: number): void {
    for (const begin of this.#beginning) begin(lateMs, busyMs);
  }

  stepped(event: RaftEvent, effects: readonly Effect[]): void {
    for (const look of this.#watching) look(event, effects);
  }

  expire(nowMs: number): void {
    for (const expire of this.#expiring) expire(nowMs);
  }

  nextExpiry(): number {
    let next = Number.POSITIVE_INFINITY;
    for (const expiry of this.#waiting) next = Math.min(next, expiry());
    return next;
  }

  endTurn(): void {
    for (const end of this.#ending) end();
  }

  failAll(error: CoxswainError): void {
    for (const fail of this.#failing) fail(error);
  }
}
