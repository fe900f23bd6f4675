// The queries of machines in one request of a worker. Those that are still open are withdrawn when
// the response is long enough, the token has no room, or they have only waited for this member's
// time. The worker then gets the answers so far, and sends the other queries again. So a member
// that is working through a burst is never silent, and the worker sends no copies to other members.
//
// The first query of a request keeps its place, or it might never reach the front of a long line.
// The others go to the back, so that a burst does not hold up other callers.
import type { Cancel } from '../../contracts/index.ts';
import { pause } from '../../host/index.ts';
import { hasCode } from '../../lib/error-helpers.ts';
import type { Reservation } from '../common/index.ts';
import type { ApiParts } from '../exchange.ts';

/** What a query resolves with if its worker is to send it again. */
export const WITHDRAWN: unique symbol = Symbol('withdrawn');

/** Half of the time after which a worker sends a copy. */
const LOOK_MS = 200;
/** Without room, this paces the worker. */
const NO_ROOM_MS = 50;

export class BatchQueries {
  readonly #parts: Pick<ApiParts, 'clock' | 'closing' | 'gateway'>;
  readonly #reservation: Reservation;
  #controller: AbortController | undefined;
  #cancelLook: Cancel | undefined;
  #hadNoRoom = false;
  readonly #waitedMs: number | undefined;
  /** A worker of 0.8.0 does not say how long it has waited, so its first query has to stay. */
  #mustStay = false;

  constructor(
    parts: Pick<ApiParts, 'clock' | 'closing' | 'gateway'>,
    reservation: Reservation,
    waitedMs: number | undefined,
  ) {
    this.#waitedMs = waitedMs;
    this.#parts = parts;
    this.#reservation = reservation;
  }

  /** `ask` may throw. */
  read(ask: (signal: AbortSignal, waitedMs: number) => Promise<unknown>): Promise<unknown> {
    const isFirst = this.#controller === undefined;
    if (this.#controller === undefined) {
      this.#controller = this.#reservation.whileRoom();
      this.#hadNoRoom = this.#controller.signal.aborted;
      this.#lookLater();
    }
    const { signal } = this.#controller;
    if (signal.aborted) return Promise.resolve(WITHDRAWN);
    const answer = ask(signal, isFirst ? (this.#waitedMs ?? 0) : 0).catch((error: unknown) => {
      if (signal.aborted && hasCode(error, 'ERR_ABORTED')) return WITHDRAWN;
      throw error;
    });
    if (!isFirst || this.#waitedMs !== undefined) return answer;
    this.#mustStay = true;
    return answer.finally(() => {
      this.#mustStay = false;
    });
  }

  withdraw(): void {
    this.#controller?.abort(WITHDRAWN);
  }

  /** Call it when all calls have their replies. Returns a promise if the response is to wait. */
  end(): Promise<void> | undefined {
    this.#cancelLook?.();
    return this.#hadNoRoom ? pause(this.#parts.clock, NO_ROOM_MS, this.#parts.closing) : undefined;
  }

  #lookLater(): void {
    const { clock, gateway } = this.#parts;
    this.#cancelLook = clock.after(LOOK_MS, () => {
      if (!this.#mustStay && gateway.node.relay.hasReadBacklog?.() === true) this.withdraw();
      else this.#lookLater();
    });
  }
}
