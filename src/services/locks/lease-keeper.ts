// Renews the leases of one process, with one timer, and together where their times are close.
import type { Cancel, Clock } from '../../contracts/index.ts';
import { backgroundClock, systemClock } from '../../host/index.ts';
import { type KvProposer, renewLeases, revokeLease } from '../../kv/index.ts';
import { retryDelayMs } from '../../lib/retry-delay.ts';
import { Finisher, spread } from './finisher.ts';
import { Holding } from './holding.ts';
import { type Moment, momentOf } from './lease-time.ts';

const FIRST_RETRY_MS = 20;
const ENDED = 'has ended, or its holder was evicted';

export class LeaseKeeper {
  readonly #proposer: KvProposer;
  /** A lease alone does not keep the process alive. */
  readonly #background: Clock;
  readonly #clock: Clock;
  readonly #finisher: Finisher;
  readonly #holdings = new Set<Holding>();
  #cancel: Cancel | undefined;
  /** When the timer fires. */
  #wakeMs = Number.POSITIVE_INFINITY;
  /** How many requests have failed since one was answered. */
  #failures = 0;

  constructor(proposer: KvProposer, clock: Clock | undefined) {
    this.#proposer = proposer;
    this.#background = clock ?? backgroundClock;
    this.#clock = clock ?? systemClock;
    this.#finisher = new Finisher(clock);
  }

  now(): Moment {
    return momentOf(this.#clock);
  }

  /** Renews the lease from now on. `sent` is when it was asked for. */
  keep(id: number, ttlMs: number, sent: Moment): Holding {
    const holding = new Holding(id, ttlMs, sent, this.#clock);
    this.#holdings.add(holding);
    this.#wakeAt(holding.dueMs);
    return holding;
  }

  /**
   * Gives the lease up. Resolves when the cluster has confirmed that, or when the lease must have
   * ended without it. It never rejects.
   */
  revoke(holding: Holding): Promise<void> {
    const { id, ttlMs } = holding;
    holding.end();
    this.#drop(holding);
    return this.#finisher.finish((wait) => revokeLease(this.#proposer, id, wait), ttlMs);
  }

  /** Stops renewing the lease, and tells its holder. The lease ends when its time is over. */
  abandon(holding: Holding, reason: string): void {
    this.#drop(holding);
    holding.lose(reason);
  }

  #drop(holding: Holding): void {
    this.#holdings.delete(holding);
    if (this.#holdings.size === 0) this.#rest();
  }

  #rest(): void {
    this.#cancel?.();
    this.#wakeMs = Number.POSITIVE_INFINITY;
  }

  #wakeAt(dueMs: number): void {
    if (dueMs >= this.#wakeMs) return;
    this.#rest();
    this.#wakeMs = dueMs;
    const inMs = Math.max(1, Math.ceil(dueMs - this.#clock.now()));
    this.#cancel = this.#background.after(inMs, () => this.#wake());
  }

  #wake(): void {
    this.#wakeMs = Number.POSITIVE_INFINITY;
    const now = this.#clock.now();
    const [late, ready]: [Holding[], Holding[]] = [[], []];
    for (const holding of this.#holdings) {
      if (holding.remainingMs() === 0) late.push(holding);
      else if (now >= holding.readyMs) ready.push(holding);
    }
    // After a pause, the confirmation may be among what has arrived, and is handled first.
    if (late.length > 0) this.#background.soon(() => this.#lose(late));
    if (ready.some((each) => now >= each.dueMs)) void this.#renew(ready);
    this.#plan();
  }

  /** Sets the timer for the next lease that is due, or that may end before. */
  #plan(): void {
    const now = this.#clock.now();
    let nextMs = Number.POSITIVE_INFINITY;
    for (const holding of this.#holdings) {
      // A lease that may be over is told so by the timer, too.
      nextMs = Math.min(nextMs, holding.dueMs, now + holding.remainingMs());
    }
    this.#rest();
    this.#wakeAt(nextMs);
  }

  #lose(late: readonly Holding[]): void {
    for (const holding of late) {
      if (holding.remainingMs() > 0 || !this.#holdings.has(holding)) continue;
      this.abandon(holding, `lease ${holding.id} was not renewed in time, and may have ended`);
    }
    this.#plan();
  }

  async #renew(holdings: readonly Holding[]): Promise<void> {
    const sent = this.now();
    // An answer counts until the lease is over. If there is none, another request follows.
    for (const each of holdings) each.askAgain(sent.monotonicMs + each.ttlMs / 6);
    const longestMs = holdings.reduce((most, each) => Math.max(most, each.remainingMs()), 1);
    const timeoutMs = Math.ceil(longestMs);
    const ids = holdings.map(({ id }) => id);
    try {
      const ended = new Set(await renewLeases(this.#proposer, ids, { timeoutMs }));
      this.#failures = 0;
      for (const each of holdings) {
        if (ended.has(each.id)) this.abandon(each, `lease ${each.id} ${ENDED}`);
        else each.renewed(sent);
      }
    } catch {
      this.#failures++;
      const now = this.#clock.now();
      const draw = spread(this.#failures + (ids[0] ?? 0));
      for (const each of holdings) {
        const delays = { firstMs: FIRST_RETRY_MS, maxMs: each.ttlMs / 6 };
        const delayMs = retryDelayMs(this.#failures, delays, draw);
        each.askAgain(Math.min(each.dueMs, now + Math.max(1, delayMs)));
      }
    }
    this.#plan();
  }
}
