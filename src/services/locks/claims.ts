// Claims places in locks and waits for them. Whatever goes wrong, no claim stays behind that nobody
// knows of.
import { randomUUID } from 'node:crypto';
import type { Cancel, Clock } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { type HostMistakes, systemClock, whenAborted } from '../../host/index.ts';
import { type KvCommand, revokeLease } from '../../kv/index.ts';
import { Finisher, isHopeless } from './finisher.ts';
import { Hold } from './hold.ts';
import type { Holding } from './holding.ts';
import { LeaseKeeper } from './lease-keeper.ts';
import { type AcquireOptions, DEFAULT_TTL_MS, type LocksOptions } from './lock-options.ts';
import { RefusalPatience, upgradeOf } from './refusal-patience.ts';
import { Retries } from './retries.ts';
import { Shutdown } from './shutdown.ts';

type AcquireCommand = KvCommand & { readonly type: 'acquire' };

/** How far a wait has come. Its error depends on that. */
export interface Progress {
  lock: string;
  isInLine: boolean;
  /** A claim was sent, and may still be applied. */
  isUnclear: boolean;
  /** Why the last attempt failed. */
  cause: unknown;
}

export interface Wait {
  readonly signal: AbortSignal;
  readonly progress: Progress;
  /** Called when the claim has to wait in line. */
  readonly queued: (lock: string) => void;
}

interface Joined {
  readonly holding: Holding;
  readonly token: number | undefined;
}

export class Claims {
  readonly shutdown: Shutdown;
  readonly retries: Retries;
  readonly #options: LocksOptions;
  readonly #mistakes: HostMistakes;
  readonly #clock: Clock;
  readonly #keeper: LeaseKeeper;
  readonly #finisher: Finisher;
  readonly #owner = randomUUID();
  #count = 0;
  #joinedMs = Number.NEGATIVE_INFINITY;

  constructor(options: LocksOptions, mistakes: HostMistakes) {
    const { clock, grants, proposer } = options;
    this.#options = options;
    this.#mistakes = mistakes;
    this.#clock = clock ?? systemClock;
    this.#keeper = new LeaseKeeper(proposer, clock);
    this.#finisher = new Finisher(clock);
    this.shutdown = new Shutdown(grants);
    this.retries = new Retries(this.#clock);
  }

  /** Rejects with the reason of `wait.signal` when that aborts. */
  async take(lock: string, options: AcquireOptions, wait: Wait): Promise<Hold> {
    const { about, limit = 1, waitMs } = options;
    const { ttlMs = DEFAULT_TTL_MS } = this.#options;
    const wishes = { ttlMs, limit, wait: waitMs !== 0, ...(about === undefined ? {} : { about }) };
    const { progress, signal } = wait;
    for (;;) {
      Object.assign(progress, { lock, isInLine: false, isUnclear: false, cause: undefined });
      const claim = `${this.#owner}-${++this.#count}`;
      const joined = await this.#join({ type: 'acquire', lock, claim, ...wishes }, wait);
      if (joined === undefined) continue;
      const { holding } = joined;
      Object.assign(progress, { isInLine: true, isUnclear: false });
      if (joined.token === undefined) wait.queued(lock);
      const token = joined.token ?? (await this.#granted(holding, signal));
      // On the way to its owner, the lock may have been lost again.
      if (token !== undefined && holding.remainingMs() > 0) {
        return new Hold({ name: lock, token, holding, keeper: this.#keeper }, this.shutdown);
      }
      void this.#keeper.revoke(holding).then(this.shutdown.begin().end);
      signal.throwIfAborted();
    }
  }

  /**
   * Joins the line, or takes the lock. It asks again until it knows the answer. Undefined if the
   * claim was evicted before that.
   */
  async #join(command: AcquireCommand, { progress, signal }: Wait): Promise<Joined | undefined> {
    const { proposer } = this.#options;
    const canWait = command.wait === true;
    const parts = { clock: this.#clock, mistakes: this.#mistakes, joinedMs: () => this.#joinedMs };
    const patience = new RefusalPatience(parts, canWait);
    let isFinal = false;
    let mayExist = false;
    let isRefused = false;
    const attempt = async () => {
      const sent = this.#keeper.now();
      // A status takes time to create, so only a claim that was refused before asks for it.
      const upgrade = isRefused ? upgradeOf(proposer) : 'unknown';
      progress.isUnclear = true;
      const { result } = await proposer.propose(command, { signal }).catch((error: unknown) => {
        mayExist ||= !(error instanceof CoxswainError) || error.outcome === 'unknown';
        isFinal = !canWait || isHopeless(error);
        Object.assign(progress, { isUnclear: mayExist, cause: error });
        patience.reset();
        throw error;
      });
      if (result.ok) {
        this.#joinedMs = this.#clock.now();
        const holding = this.#keeper.keep(result.lease ?? 0, command.ttlMs, sent);
        return { holding, token: result.token };
      }
      if (result.reason === 'no-lease') return undefined;
      const verdict = patience.judge(result, upgrade);
      [isFinal, isRefused] = [verdict.isFinal, true];
      Object.assign(progress, { isUnclear: mayExist, cause: verdict.error });
      throw verdict.error;
    };
    try {
      return await this.retries.run(attempt, signal, () => isFinal);
    } catch (error) {
      if (mayExist) this.#forget(command);
      throw error;
    }
  }

  /**
   * The claim may exist, or begin to exist, although nobody wants it any more. The same command
   * tells which lease it has.
   */
  #forget(command: AcquireCommand): void {
    const { proposer } = this.#options;
    const forgotten = this.#finisher.finish(async (wait) => {
      const { result } = await proposer.propose({ ...command, wait: false }, wait);
      if (result.ok) await revokeLease(proposer, result.lease ?? 0, wait);
    }, command.ttlMs);
    void forgotten.then(this.shutdown.begin().end);
  }

  /** Resolves with the token; with undefined if the caller gives up, or the lease is lost. */
  async #granted(holding: Holding, signal: AbortSignal): Promise<number | undefined> {
    const cancels: Cancel[] = [];
    try {
      return await new Promise<number | undefined>((resolve) => {
        const giveUp = () => resolve(undefined);
        cancels.push(whenAborted(signal, giveUp), whenAborted(holding.signal, giveUp));
        cancels.push(this.#options.grants.onGrant(holding.id, resolve));
      });
    } finally {
      for (const cancel of cancels) cancel();
    }
  }
}
