// Lets requests wait until their token has room for a response. One that waits too long gets 429,
// and has changed nothing.
import type { Clock } from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import { pause } from '../host/index.ts';
import { hasCode } from '../lib/error-helpers.ts';
import { HttpError, type OutgoingResponse, type Reservation } from './common/index.ts';
import type { Gateway } from './gateway.ts';

interface WaitingRequest {
  readonly parts: { readonly clock: Clock; readonly closing: AbortSignal };
  readonly reservation: Reservation;
}

interface Asker extends WaitingRequest {
  readonly parts: WaitingRequest['parts'] & { readonly gateway: Pick<Gateway, 'intake'> };
  readonly reader: { count(bytes: number): void };
}

/** A query waits as long as it would for a leader. Proxies usually wait for a minute. */
const MAX_WAIT_MS = { query: 10_000, file: 30_000 };
const LOOK_MS = 25;
/** An import or export builds tens of megabytes, which its request does not count. */
const MAX_FILES = 2;

export function tooBusy(): HttpError {
  const message = 'too many long responses or slow calls are in progress; try again';
  return new HttpError(429, 'ERR_QUEUE_FULL', message);
}

/**
 * Calls `use` once there is room, or with `true` if the wait has ended without room. The call comes
 * directly after the check, before another request can take the room.
 */
export async function whenRoom<T>(
  { parts: { clock, closing }, reservation }: WaitingRequest,
  dueMs: number,
  use: (isOver: boolean) => T,
): Promise<Awaited<T>> {
  for (; ; await pause(clock, LOOK_MS, closing)) {
    const isOver = clock.now() >= dueMs || closing.aborted || reservation.isReleased();
    if (isOver || reservation.hasRoom()) return await use(isOver);
  }
}

function untilRoom(waiter: WaitingRequest, dueMs: number): Promise<void> {
  return whenRoom(waiter, dueMs, (isOver) => {
    if (isOver) throw tooBusy();
  });
}

/**
 * Withdraws the query whenever other answers have taken the room, and asks again later. Each
 * response is counted before the next one is built.
 */
export async function answerInRoom<T>(
  asker: Asker,
  ask: (signal: AbortSignal) => Promise<T>,
  respond: (answer: T) => OutgoingResponse,
): Promise<OutgoingResponse> {
  const { parts, reader, reservation } = asker;
  const build = (answer: T) => {
    const response = respond(answer);
    reader.count(response.body.length);
    return response;
  };
  for (const dueMs = parts.clock.now() + MAX_WAIT_MS.query; ; await untilRoom(asker, dueMs)) {
    const { signal } = reservation.whileRoom();
    if (signal.aborted) continue;
    try {
      const answer = await ask(signal);
      const response = await parts.gateway.intake.take(() => !signal.aborted && build(answer));
      if (response !== false) return response;
    } catch (error) {
      if (hasWaitedForTime(error)) throw tooBusy();
      if (!signal.aborted || !hasCode(error, 'ERR_ABORTED')) throw error;
    }
  }
}

/** Repeats an export of a machine's state while that machine is busy with other exports. */
export async function exportInTurn<T>(
  waiter: WaitingRequest,
  attempt: () => Promise<T>,
): Promise<T> {
  const { clock, closing } = waiter.parts;
  for (const dueMs = clock.now() + MAX_WAIT_MS.file; ; await untilRoom(waiter, dueMs)) {
    try {
      return await attempt();
    } catch (error) {
      if (!hasCode(error, 'ERR_QUEUE_FULL')) throw error;
    }
    await pause(clock, LOOK_MS, closing);
  }
}

function hasWaitedForTime(error: unknown): boolean {
  return (
    error instanceof CoxswainError &&
    error.code === 'ERR_TIMEOUT' &&
    error.retryAfterMs !== undefined
  );
}

/** Imports and exports take turns. The others wait as bytes, which their requests count. */
export class FileTurns {
  readonly #waiting = new Set<() => void>();
  #running = 0;

  /** `work` gets a reservation that counts nothing, since its turn is what limits its memory. */
  async run<W extends WaitingRequest, T>(
    exchange: W,
    work: (exchange: W) => Promise<T>,
  ): Promise<T> {
    const { parts, reservation } = exchange;
    const uncounted = { ...reservation, hasRoom: () => true, hold: () => undefined };
    for (const dueMs = parts.clock.now() + MAX_WAIT_MS.file; ;) {
      await untilRoom(exchange, dueMs);
      await this.#enter(exchange, dueMs);
      try {
        const isWanted = reservation.hasRoom() && !reservation.isReleased();
        if (isWanted) return await work({ ...exchange, reservation: uncounted });
      } finally {
        // By then, the response is counted.
        parts.clock.soon(this.#leave);
      }
    }
  }

  async #enter({ parts: { clock } }: WaitingRequest, dueMs: number): Promise<void> {
    if (this.#running < MAX_FILES) return void this.#running++;
    await new Promise<void>((resolve, reject) => {
      const begin = () => resolve(cancel());
      const cancel = clock.after(dueMs - clock.now(), () => {
        this.#waiting.delete(begin);
        reject(tooBusy());
      });
      this.#waiting.add(begin);
    });
  }

  readonly #leave = (): void => {
    const [next] = this.#waiting;
    if (next === undefined) return void this.#running--;
    this.#waiting.delete(next);
    next();
  };
}
