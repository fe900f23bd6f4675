// One call of `cluster.consume`. It has one exchange under way at a time, which logs the ends of
// attempts, takes new messages and renews its lease. A live query wakes it, so nothing polls.
//
// Its lease counts from the moment at which it has sent its last successful exchange, which is
// before the cluster begins to count. So signals abort before another consumer gets a message.
import type { Cancel, Clock, Logger } from '../../contracts/index.ts';
import { CoxswainError, type ErrorCode } from '../../errors.ts';
import { pause, randomOf, Wakeup } from '../../host/index.ts';
import { reasonOf } from '../../lib/error-helpers.ts';
import { retryDelayMs } from '../../lib/retry-delay.ts';
import {
  type AttemptEnd,
  callOutbox,
  type ExchangeReply,
  MachineWatches,
  OUTLOOK,
  type Outlook,
} from '../../machines/defined/index.ts';
import type { CustomProposer } from '../machines/custom-proposer.ts';
import { Notices } from '../supervision/notices.ts';
import type { ConsumeHandler, ConsumeOptions } from './consume-options.ts';
import { DueTimes } from './due-times.ts';
import { HandlerRuns, lostLease } from './handler-runs.ts';

export interface ConsumerParts {
  readonly proposer: CustomProposer;
  readonly name: string;
  readonly handler: ConsumeHandler;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly maxCommandBytes: () => number | undefined;
}

const RETRY_DELAYS = { firstMs: 10, maxMs: 1000 };
const NEVER = Number.POSITIVE_INFINITY;
const LONGEST_PAUSE_MS = 3_600_000;
const MAX_RESULT_BYTES = 512 * 1024;
/** Clocks differ in speed, and timers are late. */
const TRUSTED_SHARE = 0.9;
const RENEWALS_PER_LEASE = 4;
/** By then, the live query shows that another consumer has taken the message. */
const HESITATION_MS = 25;
const PATIENCE_MS = 5000;
/** `stop` waits for the exchange that is under way, however long the lease is. */
const LONGEST_EXCHANGE_MS = 10_000;
const SLOW_HANDLER_MS = 60_000;
/** No later call of this process can succeed. */
const HOPELESS: readonly ErrorCode[] = ['ERR_ACCESS_DENIED', 'ERR_WRONG_CLUSTER'];
const WHAT_FOLLOWS: Readonly<Record<Exclude<AttemptEnd[2], 'done'>, string>> = {
  threw: 'has thrown, and is tried again while it has attempts left',
  final: 'has thrown a FinalError',
  aborted: 'was aborted, and runs again',
  unsaved: 'has worked, but its message is dead if a function done needs the result',
};

export class Consumer {
  /** Resolves when it has stopped. It never rejects. */
  readonly ended: Promise<void>;
  readonly #parts: ConsumerParts;
  readonly #id: string;
  readonly #concurrency: number;
  readonly #leaseMs: number;
  readonly #graceMs: number;
  readonly #attempts: HandlerRuns;
  readonly #due = new DueTimes();
  readonly #wakeup: Wakeup;
  readonly #notices: Notices;
  readonly #stopping = new AbortController();
  readonly #over = new AbortController();
  #sequence = 0;
  /** When the last successful exchange was sent. */
  #renewedMs = 0;
  /** True if the cluster may count other messages as held than `#attempts` has. */
  #isUnsure = false;
  #cancelExpiry: Cancel | undefined;
  #cancelGrace: Cancel | undefined;

  constructor(parts: ConsumerParts, options: ConsumeOptions) {
    const { clock, handler, logger, maxCommandBytes } = parts;
    const { concurrency = 16, graceMs = 60_000, leaseMs = 10_000, timeoutMs } = options;
    const word = () => Math.floor(randomOf(clock) * 2 ** 48).toString(36);
    this.#parts = parts;
    this.#id = `${word()}-${word()}`;
    this.#concurrency = concurrency;
    this.#leaseMs = leaseMs;
    this.#graceMs = graceMs;
    this.#wakeup = new Wakeup(clock);
    this.#notices = new Notices(logger, clock);
    const maxBytes = () => Math.min(MAX_RESULT_BYTES, Math.floor((maxCommandBytes() ?? NEVER) / 2));
    this.#attempts = new HandlerRuns({
      clock,
      handler,
      timeoutMs,
      maxBytes,
      ended: this.#attemptEnded,
    });
    this.ended = Promise.all([this.#follow(), this.#run()]).then(() => undefined);
  }

  readonly stop = (): Promise<void> => {
    if (this.#stopping.signal.aborted) return this.ended;
    this.#stopping.abort();
    this.#cancelGrace = this.#parts.clock.after(this.#graceMs, () => {
      const message =
        `its consumer has stopped, and has waited for ${this.#graceMs} ms. Check that the ` +
        'handler does not await stop or close, which wait for it';
      this.#attempts.abandonAll(new CoxswainError('ERR_CLOSED', message));
    });
    this.#wakeup.wake();
    return this.ended;
  };

  /** Ends at once, and logs nothing more. The lease of its messages runs out. */
  abandon(reason: Error): void {
    this.#stopping.abort();
    this.#over.abort();
    this.#attempts.abandonAll(reason);
  }

  async #follow(): Promise<void> {
    const { clock, name, proposer } = this.#parts;
    const { signal } = this.#stopping;
    const watches = new MachineWatches(proposer);
    const query = { name: OUTLOOK, since: 1, schema: undefined };
    for (let failures = 1; !signal.aborted; failures++) {
      try {
        const outlooks: AsyncIterable<unknown> = watches.watch(query, name, { signal });
        for await (const outlook of outlooks) {
          // A member without an outbox describes its machine instead.
          const [dueMs] = Array.isArray(outlook) ? (outlook as never as Outlook) : [];
          this.#due.heard(dueMs, clock.now());
          this.#wakeup.wake();
          failures = 1;
        }
      } catch (error) {
        this.#failed(error, failures > 2);
      }
      await pause(clock, retryDelayMs(failures, RETRY_DELAYS, 1), signal);
    }
  }

  async #run(): Promise<void> {
    const { clock } = this.#parts;
    const { signal } = this.#over;
    let trouble: { readonly sinceMs: number; failures: number } | undefined;
    while (!signal.aborted && !(this.#stopping.signal.aborted && this.#isIdle)) {
      const waitMs = Math.ceil(this.#nextExchangeMs() - clock.now());
      if (waitMs > 0) {
        await this.#wakeup.pause(Math.min(waitMs, LONGEST_PAUSE_MS), signal);
        continue;
      }
      // Handlers that end in this turn share the exchange.
      if (this.#attempts.running > 0) await new Promise<void>((resolve) => clock.soon(resolve));
      const sentMs = clock.now();
      try {
        await this.#exchange(sentMs);
        trouble = undefined;
      } catch (error) {
        this.#isUnsure = true;
        trouble ??= { sinceMs: sentMs, failures: 0 };
        this.#exchangeFailed(error, clock.now() - trouble.sinceMs);
        await pause(clock, retryDelayMs(++trouble.failures, RETRY_DELAYS, randomOf(clock)), signal);
      }
    }
    this.#cancelExpiry?.();
    this.#cancelGrace?.();
  }

  get #isIdle(): boolean {
    return this.#attempts.running + this.#attempts.unlogged === 0 && !this.#isUnsure;
  }

  get #room(): number {
    return this.#stopping.signal.aborted ? 0 : this.#concurrency - this.#attempts.running;
  }

  get #expiryMs(): number {
    return this.#renewedMs + TRUSTED_SHARE * this.#leaseMs;
  }

  #nextExchangeMs(): number {
    const { running, unlogged } = this.#attempts;
    if (unlogged > 0 || this.#isUnsure) return Number.NEGATIVE_INFINITY;
    const renewalMs = running > 0 ? this.#renewedMs + this.#leaseMs / RENEWALS_PER_LEASE : NEVER;
    return Math.min(renewalMs, this.#room > 0 ? this.#due.nextMs : NEVER);
  }

  async #exchange(sentMs: number): Promise<void> {
    const { clock, name, proposer } = this.#parts;
    const attempts = this.#attempts;
    const { signal } = this.#over;
    const ended = attempts.batch();
    const running = this.#isUnsure ? attempts.numbers() : undefined;
    const lease = { consumer: this.#id, sequence: ++this.#sequence, leaseMs: this.#leaseMs };
    const request = { type: 'exchange', name, ...lease, ended, room: this.#room, running } as const;
    const isOnlyAsking = ended.length === 0 && request.room > 0 && this.#due.nextMs <= sentMs;
    this.#due.asking();
    const timeoutMs = Math.min(Math.ceil(this.#leaseMs / 2), LONGEST_EXCHANGE_MS);
    const reply = await callOutbox(proposer, request, { signal, timeoutMs }).catch((error) => {
      if (error?.code === 'ERR_COMMAND_TOO_LARGE') attempts.shrink(ended, error);
      throw error;
    });
    if (signal.aborted) return;
    const empty = { handed: [], held: 0, lost: attempts.numbers(), timeMs: 0, dueMs: undefined };
    const { dueMs, handed, held, lost, timeMs } = (reply ?? empty) as ExchangeReply;
    this.#renewedMs = sentMs;
    this.#due.replied(dueMs, timeMs, clock.now());
    if (handed.length > 0) this.#due.hesitationMs = 0;
    else if (isOnlyAsking) this.#due.hesitationMs = HESITATION_MS * (1 + randomOf(clock));
    attempts.logged(ended);
    for (const number of lost) attempts.forget(number, () => lostLease('its lease has run out'));
    // Handlers that block the event loop must leave time for a renewal.
    const untilMs = Math.min(this.#expiryMs, clock.now() + this.#leaseMs / RENEWALS_PER_LEASE);
    for (const message of handed) {
      // The next exchange gives back what has not been started.
      if (this.#stopping.signal.aborted || clock.now() >= untilMs) break;
      attempts.start(message);
    }
    this.#isUnsure = held !== attempts.running + attempts.unlogged;
    if (this.#cancelExpiry === undefined) this.#watchExpiry();
    this.#warnIfSlow();
  }

  readonly #watchExpiry = (): void => {
    const { clock } = this.#parts;
    const leftMs = Math.ceil(this.#expiryMs - clock.now());
    this.#cancelExpiry = undefined;
    if (this.#attempts.running === 0) return;
    if (leftMs > 0) this.#cancelExpiry = clock.after(leftMs, this.#watchExpiry);
    else this.#attempts.abortAll(lostLease(`its lease of ${this.#leaseMs} ms was not renewed`));
  };

  #exchangeFailed(error: unknown, troubleMs: number): void {
    const { running, unlogged } = this.#attempts;
    // Results are worth a wait, since their handlers would run again.
    const longestMs = Math.max(this.#graceMs, LONGEST_EXCHANGE_MS);
    const patienceMs = unlogged > 0 ? Math.min(this.#leaseMs, longestMs) : 0;
    const givesUp = this.#stopping.signal.aborted && running === 0 && troubleMs >= patienceMs;
    if (!givesUp) return this.#failed(error, troubleMs >= PATIENCE_MS);
    const what = `stops with ${unlogged} results that may not be logged, so those may run again`;
    if (unlogged > 0) this.#tell('warn', 'unlogged', what, error);
    this.#over.abort();
  }

  #failed(error: unknown, isWorthALine: boolean): void {
    if (this.#over.signal.aborted) return;
    if (error instanceof CoxswainError && HOPELESS.includes(error.code)) {
      this.#tell('error', 'refused', 'has stopped, because it was refused', error);
      this.abandon(error);
    } else if (isWorthALine) this.#tell('warn', 'waits', 'gets no messages, and goes on', error);
  }

  readonly #attemptEnded = (how: AttemptEnd[2], id: string, error: unknown): void => {
    this.#wakeup.wake();
    if (how === 'done' || this.#over.signal.aborted) return;
    this.#tell('warn', how, `has a handler for ${id} that ${WHAT_FOLLOWS[how]}`, error);
  };

  #warnIfSlow(): void {
    const { id, startMs = NEVER } = this.#attempts.oldest ?? {};
    const seconds = Math.floor((this.#parts.clock.now() - startMs) / 1000);
    if (1000 * seconds < SLOW_HANDLER_MS) return;
    const what = `has a handler for ${id} that has run for ${seconds} s. timeoutMs would end it`;
    this.#tell('warn', 'slow', what);
  }

  #tell(level: 'warn' | 'error', subject: string, what: string, err?: unknown): void {
    const { name, proposer } = this.#parts;
    const machine = proposer.machineName;
    const cause = err === undefined ? '' : `: ${reasonOf(err)}`;
    const message = `the consumer of '${name}' in the machine '${machine}' ${what}${cause}`;
    this.#notices.tell(level, subject, { err, machine, outbox: name }, message);
  }
}
