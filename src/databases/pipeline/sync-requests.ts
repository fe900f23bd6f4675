// What others ask of a running stream. A request stays open over errors and new attempts.
import type { Clock } from '../../contracts/index.ts';
import type { CoxswainError } from '../../errors.ts';
import { whenAborted, withWaitOptions } from '../../host/index.ts';
import { ANY_TIMEOUT_MS, type Rules, SIGNAL } from '../../lib/check-arguments.ts';
import type { StreamSession } from './stream-session.ts';

export interface SyncWaitOptions {
  /** Ends the wait. */
  readonly signal?: AbortSignal | undefined;
  /** Default: no limit. */
  readonly timeoutMs?: number | undefined;
}

interface Request {
  /** Undefined: it waits until the target has everything. */
  readonly work: ((session: StreamSession, signal: AbortSignal) => Promise<void>) | undefined;
  readonly resolve: () => void;
  readonly reject: (error: CoxswainError) => void;
}

const RULES: Rules = {
  signal: SIGNAL,
  timeoutMs: ANY_TIMEOUT_MS,
};

export class SyncRequests {
  readonly #clock: Clock;
  readonly #wake: () => void;
  readonly #open = new Set<Request>();

  /** `wake` is called when there is something to do. */
  constructor(clock: Clock, wake: () => void) {
    this.#clock = clock;
    this.#wake = wake;
  }

  add(call: string, options: SyncWaitOptions, work: Request['work']): Promise<void> {
    const limits = { clock: this.#clock, rules: RULES };
    return withWaitOptions(call, options, limits, (signal) => {
      return new Promise<void>((resolve, reject) => {
        const remove = () => void this.#open.delete(request);
        const request: Request = {
          work,
          resolve: () => resolve(remove()),
          reject: (error) => {
            remove();
            reject(error);
          },
        };
        this.#open.add(request);
        whenAborted(signal, remove);
        this.#wake();
      });
    });
  }

  /** Takes one step, and settles what was asked for before it. Returns what the step returns. */
  async serve(session: StreamSession, signal: AbortSignal): Promise<boolean> {
    const asked = [...this.#open];
    for (const { resolve, work } of asked) {
      if (work === undefined) continue;
      await work(session, signal);
      resolve();
    }
    const isComplete = await session.step(signal);
    for (const { resolve, work } of asked) if (isComplete && work === undefined) resolve();
    return isComplete;
  }

  rejectAll(error: CoxswainError): void {
    for (const { reject } of [...this.#open]) reject(error);
  }
}
