// One call of `cluster.consume`. It has one exchange under way at a time, which logs the ends of
// attempts, takes new messages and renews its lease. Its group wakes it, so nothing polls.
import type { Cancel } from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { nextTurn, pause, randomOf, Wakeup } from '../../../host/index.ts';
import {
  type AttemptEnd,
  callOutbox,
  type Exchange,
  type ExchangeReply,
  errorIn,
  type HandedMessage,
  type MessageError,
  replyToError,
} from '../../index.ts';
import type { ConsumeHandler, ConsumeOptions } from './consume-options.ts';
import type { ConsumerGroup, ConsumerGroupParts, GroupMember } from './consumer-group.ts';
import { HandlerRuns, lostLease } from './handler-runs.ts';
import { OwnLease, RENEWALS_PER_LEASE } from './own-lease.ts';

export interface ConsumerParts {
  readonly group: ConsumerGroup;
  readonly handler: ConsumeHandler;
  /** The suspects that run in this process, in any of its consumers. */
  readonly suspects: Set<HandedMessage>;
  readonly maxCommandBytes: () => number | undefined;
}

const NEVER = Number.POSITIVE_INFINITY;
const LONGEST_PAUSE_MS = 3_600_000;
const MAX_RESULT_BYTES = 512 * 1024;
/** A consumer that waits for the end of another consumer's suspect asks again after this time. */
const BLOCKED_MS = 1000;
const PATIENCE_MS = 5000;
/** `stop` waits for the exchange that is under way, however long the lease is. */
const LONGEST_EXCHANGE_MS = 10_000;
const SLOW_HANDLER_MS = 60_000;
const WHAT_FOLLOWS: Readonly<Record<Exclude<AttemptEnd[2], 'done'>, string>> = {
  threw: 'has thrown, and is tried again while it has attempts left',
  final: 'has thrown a FinalError',
  aborted: 'was aborted, and runs again',
  unsaved: 'has succeeded, but its message becomes a dead letter if done needs the result',
};

export class Consumer implements GroupMember {
  /** Resolves when it has stopped. It never rejects. */
  readonly ended: Promise<void>;
  readonly #parts: ConsumerParts & ConsumerGroupParts;
  readonly #id: string;
  readonly #concurrency: number;
  readonly #leaseMs: number;
  readonly #graceMs: number;
  readonly #attempts: HandlerRuns;
  readonly #lease: OwnLease;
  readonly #wakeup: Wakeup;
  readonly #stopping = new AbortController();
  readonly #over = new AbortController();
  #sequence = 0;
  /** True if the cluster may count other messages as held than `#attempts` has. */
  #isUnsure = false;
  /** Until then, a suspect keeps this consumer from getting messages. */
  #blockedUntilMs = Number.NEGATIVE_INFINITY;
  #cancelGrace: Cancel | undefined;

  constructor(parts: ConsumerParts, options: ConsumeOptions) {
    const { group, handler, maxCommandBytes, suspects } = parts;
    const { clock } = group.parts;
    const { concurrency = 16, graceMs = 60_000, leaseMs = 10_000, timeoutMs } = options;
    const word = () => Math.floor(randomOf(clock) * 2 ** 48).toString(36);
    this.#parts = { ...parts, ...group.parts };
    this.#id = `${word()}-${word()}`;
    this.#concurrency = concurrency;
    this.#leaseMs = leaseMs;
    this.#graceMs = graceMs;
    this.#wakeup = new Wakeup(clock);
    const maxBytes = () => Math.min(MAX_RESULT_BYTES, Math.floor((maxCommandBytes() ?? NEVER) / 2));
    this.#attempts = new HandlerRuns({
      clock,
      handler,
      timeoutMs,
      maxBytes,
      suspects,
      stopping: this.#stopping.signal,
      ended: this.#attemptEnded,
    });
    this.#lease = new OwnLease({
      clock,
      leaseMs,
      holdsMessages: () => this.#attempts.running + this.#attempts.unlogged > 0,
      keep: (wait) => group.parts.proposer.keepLease(this.#id, leaseMs, wait),
      expired: () =>
        this.#attempts.abortAll(lostLease(`its lease of ${leaseMs} ms was not renewed`)),
    });
    group.join(this);
    this.ended = this.#run().then(() => group.leave(this));
  }

  get isStopping(): boolean {
    return this.#stopping.signal.aborted;
  }

  wake(): void {
    this.#wakeup.wake();
  }

  cancel(ids: ReadonlySet<string>): void {
    for (const id of ids) {
      if (!this.#attempts.forget(id, cancellation)) continue;
      // The next exchange confirms the abort, which frees the key of the message.
      this.#isUnsure = true;
      this.wake();
    }
  }

  readonly stop = (): Promise<void> => {
    if (this.#stopping.signal.aborted) return this.ended;
    this.#stopping.abort();
    this.#parts.group.setIdle(this, false);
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

  async #run(): Promise<void> {
    const { clock, group } = this.#parts;
    const { signal } = this.#over;
    let trouble: { readonly sinceMs: number; failures: number } | undefined;
    while (!signal.aborted && !(this.#stopping.signal.aborted && this.#isIdle)) {
      const waitMs = Math.ceil(this.#nextExchangeMs() - clock.now());
      if (waitMs > 0) {
        await this.#wakeup.pause(Math.min(waitMs, LONGEST_PAUSE_MS), signal);
        continue;
      }
      // Handlers that end in this turn share the exchange.
      if (this.#attempts.running > 0) await nextTurn(clock);
      const sentMs = clock.now();
      try {
        await this.#exchange(sentMs);
        trouble = undefined;
      } catch (error) {
        this.#isUnsure = true;
        trouble ??= { sinceMs: sentMs, failures: 0 };
        const troubleMs = clock.now() - trouble.sinceMs;
        this.#giveUpIfStopping(error, troubleMs);
        if (signal.aborted) break;
        const isWorthALine = troubleMs >= PATIENCE_MS;
        const delayMs = group.failed(error, ++trouble.failures, isWorthALine, randomOf(clock));
        await pause(clock, delayMs, this.isStopping ? signal : this.#stopping.signal);
      }
    }
    this.#lease.end();
    this.#cancelGrace?.();
  }

  get #isIdle(): boolean {
    return this.#attempts.running + this.#attempts.unlogged === 0 && !this.#isUnsure;
  }

  get #room(): number {
    return this.#stopping.signal.aborted ? 0 : this.#concurrency - this.#attempts.running;
  }

  #nextExchangeMs(): number {
    const { clock, group } = this.#parts;
    const { running, unlogged } = this.#attempts;
    if (unlogged > 0 || this.#isUnsure) return Number.NEGATIVE_INFINITY;
    const renewalMs =
      running > 0 ? this.#lease.renewedMs + this.#leaseMs / RENEWALS_PER_LEASE : NEVER;
    const isBlocked = clock.now() < this.#blockedUntilMs;
    group.setIdle(this, this.#room > 0 && !isBlocked);
    const askMs = group.asker === this ? group.due.nextMs : NEVER;
    return Math.min(renewalMs, isBlocked ? this.#blockedUntilMs : askMs);
  }

  #nextRequest(ended: readonly AttemptEnd[]): Exchange {
    const { name, suspects } = this.#parts;
    const lease = { consumer: this.#id, sequence: ++this.#sequence, leaseMs: this.#leaseMs };
    // Ends that do not fit into this exchange keep their slots, or long ones would pile up.
    const room = Math.max(0, this.#room - (this.#attempts.unlogged - ended.length));
    const part = ended.length > 1 && ({ acceptsPart: true } as const);
    const request: Exchange = { type: 'exchange', name, ...lease, ended, room, ...part };
    if (!this.#isUnsure && suspects.size === 0) return request;
    const held = this.#attempts.held();
    const running = { running: [...held.values()], runningIds: [...held.keys()] };
    return { ...request, ...running, runsSuspect: suspects.size > 0 };
  }

  async #exchange(sentMs: number): Promise<void> {
    const { clock, group, proposer } = this.#parts;
    const { due } = group;
    const attempts = this.#attempts;
    const { signal } = this.#over;
    const ended = attempts.batch();
    const request = this.#nextRequest(ended);
    const isOnlyAsking = ended.length === 0 && request.room > 0 && due.nextMs <= sentMs;
    const { heardCount } = due;
    const timeoutMs = Math.min(Math.ceil(this.#leaseMs / 2), LONGEST_EXCHANGE_MS);
    const reply = await callOutbox(proposer, request, { signal, timeoutMs }).catch((error) => {
      if (error?.code === 'ERR_COMMAND_TOO_LARGE') attempts.shrink(ended, error);
      throw error;
    });
    if (signal.aborted) return;
    const { dueMs, handed, held, isBlocked, logged, lost, timeMs } = (reply ?? {
      handed: [],
      held: 0,
      timeMs: 0,
      dueMs: undefined,
      lost: [...attempts.held().keys()],
    }) as ExchangeReply;
    this.#lease.renewed(sentMs);
    // The due time of a blocked consumer does not apply to the others in its group.
    if (!isBlocked) due.replied(heardCount, dueMs, timeMs, clock.now());
    if (handed.length > 0) due.won();
    else if (isOnlyAsking && !isBlocked) due.lost(randomOf(clock), sentMs, clock.now());
    attempts.logged(ended, logged);
    if (lost.length > 0) this.#forget(new Set(lost));
    this.#start(handed);
    this.#isUnsure = held !== attempts.running + attempts.unlogged;
    // While handlers run, their ends and the renewals of the lease ask often enough.
    const blockedMs = attempts.running > 0 ? NEVER : BLOCKED_MS;
    this.#blockedUntilMs = isBlocked ? clock.now() + blockedMs : Number.NEGATIVE_INFINITY;
    group.setIdle(this, this.#room > 0 && !isBlocked);
    if (group.asker !== this) group.asker?.wake();
    this.#lease.watch();
    this.#warnIfSlow();
  }

  /** Under the first rules, a reply names messages by their numbers. */
  #forget(lost: ReadonlySet<number | string>): void {
    const reason = () => lostLease('its lease has run out, or its message was cancelled');
    for (const [id, number] of this.#attempts.held()) {
      if (lost.has(id) || lost.has(number)) this.#attempts.forget(id, reason);
    }
  }

  /** The next exchange gives back what has not been started. */
  #start(handed: readonly HandedMessage[]): void {
    const { clock, group, suspects } = this.#parts;
    // Handlers that block the event loop must leave time for a renewal.
    const untilMs = Math.min(
      this.#lease.expiryMs,
      clock.now() + this.#leaseMs / RENEWALS_PER_LEASE,
    );
    for (const message of handed) {
      if (this.isStopping || clock.now() >= untilMs) break;
      const [, , id, , , isSuspect] = message;
      if (group.cancelled.has(id) || (isSuspect && suspects.size > 0)) continue;
      this.#attempts.start(message);
    }
  }

  #giveUpIfStopping(error: unknown, troubleMs: number): void {
    const { running, unlogged } = this.#attempts;
    // Results are worth a wait, since their handlers would run again.
    const longestMs = Math.max(this.#graceMs, LONGEST_EXCHANGE_MS);
    const isKept = this.#parts.clock.now() < this.#lease.expiryMs;
    const patienceMs = unlogged > 0 ? Math.min(isKept ? NEVER : this.#leaseMs, longestMs) : 0;
    const givesUp = this.#stopping.signal.aborted && running === 0 && troubleMs >= patienceMs;
    if (!givesUp || this.#over.signal.aborted) return;
    const what = `stops with ${unlogged} results that may not be logged, so those may run again`;
    if (unlogged > 0) this.#parts.group.tell('warn', 'unlogged', what, error);
    this.#over.abort();
  }

  readonly #attemptEnded = (how: AttemptEnd[2], id: string, error: unknown): void => {
    this.#wakeup.wake();
    if (how === 'done' || this.#over.signal.aborted) return;
    const { group } = this.#parts;
    const shown = how === 'threw' || how === 'final' ? withoutText(error) : error;
    group.tell('warn', how, `has a handler for ${id} that ${WHAT_FOLLOWS[how]}`, shown);
  };

  #warnIfSlow(): void {
    const { id, startMs = NEVER } = this.#attempts.oldest ?? {};
    const seconds = Math.floor((this.#parts.clock.now() - startMs) / 1000);
    if (1000 * seconds < SLOW_HANDLER_MS) return;
    const what = `has a handler for ${id} that has run for ${seconds} s. timeoutMs would end it`;
    this.#parts.group.tell('warn', 'slow', what);
  }
}

/** A handler's error may quote the input, and no purge reaches the log output. */
function withoutText(thrown: unknown): Error {
  const { code, message, name } = errorIn(replyToError(thrown, false)) as MessageError;
  const text = `${[name, code].join(' ').trim()} (coxswain machine messages shows its text)`;
  const { stack } = Object(thrown);
  // The text may have lines that look like frames.
  const at = typeof stack === 'string' ? stack.indexOf(message) : -1;
  const frames = at < 0 ? null : stack.slice(at + message.length).match(/^ {4}at .*/gm);
  return Object.assign(new Error(text), { stack: [text, ...(frames ?? [])].join('\n') });
}

function cancellation(): CoxswainError {
  return new CoxswainError(
    'ERR_ABORTED',
    'this attempt has ended, because its message was cancelled',
  );
}
