// Holds a client's long poll until its subscription has news, the time is over, or the same client
// sends its next poll. `key-polls.ts` and `query-polls.ts` have the two kinds of subscription.
//
// Answers that have not been sent yet share a budget of memory, because one long change wakes all
// polls at once, and each answer is a copy. A poll that finds no room is answered without news.
import type { Cancel, WaitOptions } from '../../contracts/index.ts';
import { whenAborted } from '../../host/index.ts';
import type { Principal } from '../access/tokens.ts';
import { RequestBudget, type Reservation } from '../common/index.ts';
import type { ApiParts, CallsExchange } from '../exchange.ts';
import type { CallDecoder } from '../protocol/index.ts';
import { whenRoom } from '../waiting-room.ts';

export const CATCH_UP: WaitOptions = { timeoutMs: 900 };
const ANSWER_BYTES = 1024 * 1024;
/** A watcher stands for this much memory, which is more than the longest name takes. */
const WATCHER_BYTES = 4096;
/** A poll waits this long for room before it is answered without news. */
const ROOM_WAIT_MS = 250;

export interface PollRequest {
  readonly exchange: CallsExchange;
  readonly decoder: CallDecoder;
  readonly bodyBytes: number;
}

export interface BuiltAnswer<A> {
  readonly answer: A;
  /** The memory that the answer takes until it has been sent. */
  readonly bytes: number;
}

export interface Subscription<A> {
  /** The ID that the client has chosen for its polls. */
  readonly id: string;
  /** The number of things that the poll waits for. */
  readonly size: number;
  /** Returns an answer if the poll need not wait. `room` is the most bytes of news to include. */
  readonly peek?: (principal: Principal, room: number) => BuiltAnswer<A> | undefined;
  /** Begins to wait. `end` must be called in a later microtask or turn. */
  subscribe(end: () => void): Cancel;
  /** True if news has come, and `end` has not been called only because more may follow. */
  readonly isGathering?: () => boolean;
  build(principal: Principal, room: number): BuiltAnswer<A>;
}

export class LongPolls {
  readonly #parts: ApiParts;
  /** Ends the waiting poll of each client. */
  readonly #waiting = new Map<string, Cancel>();
  readonly #budget = new RequestBudget();
  /** The unsent answers, by token. */
  readonly #unsent = new Map<string | undefined, Reservation>();

  constructor(parts: ApiParts) {
    this.#parts = parts;
  }

  async answer<A>(poll: PollRequest, subscription: Subscription<A>, waitMs: number): Promise<A> {
    const { authenticator, gateway } = this.#parts;
    const { ended, principal, request } = poll.exchange;
    const client = `${principal.name}/${subscription.id}`;
    const unsent = this.#unsentOf(principal);
    const room = () => (unsent.hasRoom() ? ANSWER_BYTES : 0);
    const inRoom = <T>(use: () => T) =>
      whenRoom(
        { parts: this.#parts, reservation: unsent },
        this.#parts.clock.now() + ROOM_WAIT_MS,
        use,
      );
    const hold = ({ answer, bytes }: BuiltAnswer<A>) => {
      unsent.hold(bytes);
      if (bytes > 0) void ended.then(() => unsent.hold(-bytes));
      return answer;
    };
    const begin = async () => {
      this.#waiting.get(client)?.();
      const early = subscription.peek?.(principal, room());
      if (early !== undefined) return hold(early);
      const isQuiet = await this.#wait(poll, client, subscription, waitMs);
      // A member that is cut off sees no changes either. It must say so, or its client would stay.
      if (isQuiet) await gateway.catchUp(CATCH_UP);
      return await inRoom(() => {
        // The token may have lost its rights during the wait.
        const current =
          principal.name === undefined ? principal : authenticator.principalOf(request);
        return hold(subscription.build(current, room()));
      });
    };
    return await (subscription.peek === undefined ? begin() : inRoom(begin));
  }

  #unsentOf({ name }: Principal): Reservation {
    const unsent = this.#unsent.get(name) ?? this.#budget.open(name ?? 'this machine');
    this.#unsent.set(name, unsent);
    return unsent;
  }

  /** Resolves with true if the time has passed without news. */
  #wait(
    { bodyBytes, exchange }: PollRequest,
    client: string,
    subscription: Subscription<unknown>,
    waitMs: number,
  ): Promise<boolean> {
    const { clock, closing, watchers } = this.#parts;
    const cancels = [watchers.add(exchange.principal, subscription.size)];
    // From here on the poll counts as watchers, so that it does not keep the token's calls out.
    if (bodyBytes <= subscription.size * WATCHER_BYTES) exchange.reservation.release();
    return new Promise((resolve) => {
      const finish = (isQuiet: boolean) => {
        for (const cancel of cancels.splice(0)) cancel();
        if (this.#waiting.get(client) === end) this.#waiting.delete(client);
        resolve(isQuiet);
      };
      const end = () => finish(false);
      cancels.push(subscription.subscribe(end));
      cancels.push(whenAborted(closing, () => queueMicrotask(end)));
      cancels.push(clock.after(waitMs, () => finish(subscription.isGathering?.() !== true)));
      this.#waiting.set(client, end);
      void exchange.ended.then(end);
    });
  }
}
