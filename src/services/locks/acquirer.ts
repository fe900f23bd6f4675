// Acquires all locks of one call, within its timeout. Every call acquires them in name order, so
// two calls cannot deadlock.
import type { Clock } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import {
  type HostMistakes,
  outageOf,
  systemClock,
  untilClosing,
  withDeadline,
  withOutage,
} from '../../host/index.ts';
import { type ClaimProgress, Claims, type ClaimWait } from './claims.ts';
import type { Hold } from './hold.ts';
import type { AcquireOptions, LocksOptions } from './lock-options.ts';
import { enclosingHolds } from './nesting.ts';
import { Tenure } from './tenure.ts';

export class Acquirer {
  readonly #claims: Claims;
  readonly #clock: Clock;
  readonly #owner: object;
  readonly #proposer: object;
  readonly #mistakes: HostMistakes;

  constructor(options: LocksOptions, mistakes: HostMistakes) {
    this.#claims = new Claims(options, mistakes);
    this.#clock = options.clock ?? systemClock;
    this.#proposer = options.proposer;
    this.#owner = options.grants;
    this.#mistakes = mistakes;
  }

  async acquire(names: readonly string[], options: AcquireOptions): Promise<readonly Hold[]> {
    const sorted = [...new Set(names)].sort();
    const progress = progressOf(sorted[0] ?? '');
    const enclosing = enclosingHolds(this.#owner);
    const queued = (lock: string) => {
      if (enclosing.has(lock)) this.#mistakes.warn('nested', nestedWarning(lock));
    };
    const shared = options.reentrant === true ? enclosing : new Map<string, Hold>();
    let acquiring: Promise<readonly Hold[]> | undefined;
    try {
      return await this.#wait(progress, options, (signal) => {
        acquiring = this.#acquireAll(sorted, shared, options, { signal, progress, queued });
        return acquiring;
      });
    } catch (error) {
      // The locks may have been granted just as the wait ended.
      acquiring?.then(release, () => undefined);
      throw error;
    }
  }

  /** Reads on behalf of a lock, and waits for the cluster as `acquire` does. */
  read<T>(
    lock: string,
    signal: AbortSignal | undefined,
    read: (signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const { retries } = this.#claims;
    return this.#wait(progressOf(lock), { signal }, (own) => retries.run(() => read(own), own));
  }

  async #wait<T>(
    progress: ClaimProgress,
    { signal, waitMs }: AcquireOptions,
    work: (signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const { closing, end } = this.#claims.shutdown.begin();
    let working: Promise<T> | undefined;
    const deadline = {
      clock: this.#clock,
      ms: waitMs === 0 ? undefined : waitMs,
      late: () => lateError(progress, this.#proposer),
      aborted: (reason: unknown) => abortError(progress, reason, this.#proposer),
      signal,
      closing,
    };
    const start = (own: AbortSignal) => {
      working = work(own);
      return working;
    };
    const isUnlimited = signal === undefined && deadline.ms === undefined;
    try {
      return await (isUnlimited ? untilClosing(closing, start) : withDeadline(deadline, start));
    } finally {
      // A closing member waits until the work has started to release what it acquired.
      void Promise.resolve(working).then(end, end);
    }
  }

  async #acquireAll(
    names: readonly string[],
    shared: ReadonlyMap<string, Hold>,
    options: AcquireOptions,
    wait: ClaimWait,
  ): Promise<readonly Hold[]> {
    // Share them before any wait, during which the outer work could end and release them.
    const reused = names.flatMap((name) => shared.get(name)?.share() ?? []);
    const outer = new Tenure(reused);
    let acquired: Hold[] = [];
    try {
      for (;;) {
        if (!outer.isHeld) throw outer.lostError('the nested call started');
        for (const name of names) {
          if (!shared.has(name)) acquired.push(await this.#claims.acquire(name, options, wait));
        }
        // One lock may have been lost while the call waited for a later one.
        const all = [...reused, ...acquired];
        if (all.every(({ holding }) => holding.remainingMs() > 0)) return all;
        release(acquired);
        acquired = [];
      }
    } catch (error) {
      release([...reused, ...acquired]);
      throw error;
    }
  }
}

function release(holds: readonly Hold[]): void {
  for (const hold of holds) void hold.release();
}

function progressOf(lock: string): ClaimProgress {
  return { lock, isQueued: false, isOutcomeUnknown: false, cause: undefined };
}

function nestedWarning(lock: string): string {
  return (
    `the lock '${lock}' was requested within work that holds it. If that work waits for the ` +
    'call, both wait for ever. Pass reentrant: true to run under the same token'
  );
}

function detailsOf({ isOutcomeUnknown }: ClaimProgress, cause: unknown) {
  return { outcome: isOutcomeUnknown ? 'unknown' : 'not-applied', retryable: true, cause } as const;
}

function abortError(progress: ClaimProgress, reason: unknown, proposer: object): CoxswainError {
  const message = `the caller stopped waiting for the lock '${progress.lock}'`;
  return new CoxswainError(
    'ERR_ABORTED',
    withOutage(message, proposer),
    detailsOf(progress, reason),
  );
}

function lateError(progress: ClaimProgress, proposer: object): CoxswainError {
  const { isQueued, lock } = progress;
  const cause = outageOf(proposer) ?? progress.cause;
  if (isQueued) {
    const message = withOutage(`the lock '${lock}' did not become free in time`, proposer);
    return new CoxswainError('ERR_LOCK_HELD', message, detailsOf(progress, undefined));
  }
  const why = cause instanceof Error ? `: ${cause.message}` : '';
  const message = `the cluster did not respond in time to the request for the lock '${lock}'${why}`;
  return new CoxswainError('ERR_TIMEOUT', message, detailsOf(progress, cause));
}
