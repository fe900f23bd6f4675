// Keeps one long poll open for a subscription: to changes and grants, or to live queries. A new
// poll replaces the latest one. After a failure, the loop backs off and turns to another member.
import { randomUUID } from 'node:crypto';
import type { CoxswainError } from '../errors.ts';
import { randomOf } from '../host/index.ts';
import { encodeValue, RETURNED } from '../http/protocol/index.ts';
import { retryDelayMs } from '../lib/retry-delay.ts';
import { Pacer } from '../machines/live-queries/index.ts';
import { errorIn, replyIn } from './call-batcher.ts';
import { type ClusterLink, isMemberFault, type LinkExchange } from './cluster-link.ts';
import { RefusalCount } from './refusal-count.ts';

const POLL_MS = 4000;
/** A member ends a poll when it gets the next one. Behind a load balancer, another member may. */
const MAX_OPEN_POLLS = 4;

export interface Poll {
  /** The kind of the call, and what its body has after the client's ID. */
  readonly kind: number;
  readonly question: readonly unknown[];
  /**
   * Takes the member's answer. The next poll is delayed if this returns 'back off' or an error, and
   * after an error it goes to another member.
   */
  answered(answer: unknown): CoxswainError | 'back off' | undefined;
  /** The members have refused the whole poll, and retries would not help. */
  refused(error: CoxswainError): void;
}

export class PollLoop<P extends Poll> {
  /** Undefined once that poll has ended. Only the latest poll can make the loop back off. */
  latest: P | undefined;
  readonly pacer: Pacer;
  readonly #link: ClusterLink;
  readonly #delayed: ((obstacle: CoxswainError) => void) | undefined;
  readonly #id = randomUUID();
  readonly #open = new Set<LinkExchange>();
  readonly #refusals = new RefusalCount();
  #failures = 0;
  #isEnded = false;

  /** `next` returns undefined if nobody waits. `delayed` is told why a poll has to be repeated. */
  constructor(
    link: ClusterLink,
    next: () => P | undefined,
    delayed?: (obstacle: CoxswainError) => void,
  ) {
    this.#link = link;
    this.#delayed = delayed;
    this.pacer = new Pacer(link.clock, () => {
      const poll = next();
      if (poll !== undefined) this.#send(poll);
    });
  }

  /** Sends a new poll in a later turn of the event loop. */
  request(): void {
    if (!this.#isEnded) this.pacer.request();
  }

  end(): void {
    this.#isEnded = true;
    this.latest = undefined;
    this.pacer.cancel();
  }

  #send(poll: P): void {
    const calls = [[poll.kind, 0, encodeValue([this.#id, ...poll.question])] as const];
    const exchange = this.#link.send({ waitMs: POLL_MS, session: 0, floor: 0, calls });
    this.latest = poll;
    const [oldest] = this.#open.add(exchange);
    if (oldest !== undefined && this.#open.size > MAX_OPEN_POLLS) {
      this.#open.delete(oldest);
      oldest.abort();
    }
    exchange.replies
      .then(([body]) => this.#answered(poll, exchange, body as Uint8Array))
      .catch((error: CoxswainError) => this.#failed(poll, exchange, error))
      .finally(() => this.#open.delete(exchange));
  }

  #answered(poll: P, exchange: LinkExchange, body: Uint8Array): void {
    const [kind, value] = replyIn(body);
    if (kind !== RETURNED) throw this.#link.renewToken(errorIn(value), exchange.token);
    const setback = poll.answered(value);
    if (poll !== this.latest) return this.#refusals.reset();
    if (setback === 'back off') return this.#backOff();
    if (setback !== undefined) return this.#moveOn(exchange, setback);
    this.latest = undefined;
    this.#failures = 0;
    this.#refusals.reset();
    this.request();
  }

  #failed(poll: P, exchange: LinkExchange, error: CoxswainError): void {
    if (poll !== this.latest) return;
    const { clock, contactMs } = this.#link;
    const isTransient =
      (error.retryable && error.code !== 'ERR_QUEUE_FULL') || isMemberFault(error);
    // A member that holds an earlier poll knows the token that another member has refused. Unlike a
    // member that hangs, it answers at least once in `POLL_MS`.
    const mayBeHeld = this.#open.size > 1 && clock.now() - contactMs < 2 * POLL_MS;
    if (!isTransient && !mayBeHeld && this.#refusals.add(error, this.#link)) {
      this.#refusals.reset();
      poll.refused(error);
    }
    this.#moveOn(exchange, error);
  }

  #moveOn({ endpoint }: LinkExchange, obstacle: CoxswainError): void {
    this.#backOff();
    this.#link.avoid(endpoint);
    this.#delayed?.(obstacle);
  }

  #backOff(): void {
    const { clock, retryDelays } = this.#link;
    this.latest = undefined;
    if (this.#isEnded) return;
    this.pacer.retryAfter(retryDelayMs(++this.#failures, retryDelays, randomOf(clock)));
  }
}
