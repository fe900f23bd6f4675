// Sends a request again while its first copy is still unanswered (hedged requests).
//
// The problem: behind a load balancer, a member that hangs swallows a third of the requests. Each
// of those costs two seconds or more, and two in a row cost a worker its locks.
//
// The rules:
// - A short request that has been silent for a moment is sent again, to the same URL. That is safe,
//   because a query changes nothing, and a command has its number in a session.
// - All copies are due together, so an attempt lasts no longer than it would alone.
// - A copy's failure proves nothing while another copy is under way, which may yet be applied.
// - Needless copies use up a budget, so a cluster that is merely slow gets a tenth more requests.
import type { Cancel, Clock } from '../contracts/index.ts';
import type { CoxswainError } from '../errors.ts';
import type { CallsEndpoint } from './options.ts';

const EVERY_MS = 400;
const MAX_HEDGES = 6;
const MAX_BUDGET = 30;
const BUDGET_PER_REQUEST = 0.1;

type Replies = readonly Uint8Array[];

export interface SentCopy {
  /** Rejects with a `CoxswainError`. */
  readonly replies: Promise<Replies>;
  readonly abort: () => void;
  /** See `Posted.isStuck`. */
  readonly isStuck?: (() => boolean) | undefined;
}

/** Hears of each copy that ends while another one is under way. */
export interface CopyListener {
  /** Returns true if the other copies are no longer needed. */
  answered(replies: Replies): boolean;
  failed(error: CoxswainError): void;
}

export interface HedgedRequest {
  readonly endpoint: CallsEndpoint;
  readonly waitMs: number;
  /** False if a further copy could not help, for example because the URL is one member. */
  mayHedge(): boolean;
  readonly listener: CopyListener;
  send(waitMs: number): SentCopy;
}

interface OpenAttempt {
  readonly request: HedgedRequest;
  readonly copies: Set<SentCopy>;
  readonly dueMs: number;
  readonly resolve: (replies: Replies) => void;
  readonly reject: (error: CoxswainError) => void;
  hedges: number;
  cancel?: Cancel;
}

export class Hedger {
  readonly #clock: Clock;
  readonly #attempts = new Set<OpenAttempt>();
  #budget = MAX_BUDGET;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Settles like the copy that has satisfied the listener, or else like the last copy. */
  send(request: HedgedRequest): Promise<Replies> {
    const first = request.send(request.waitMs);
    if (first.isStuck === undefined) return first.replies;
    this.#earn(BUDGET_PER_REQUEST);
    return new Promise((resolve, reject) => {
      const dueMs = this.#clock.now() + request.waitMs;
      const attempt = { request, copies: new Set<SentCopy>(), dueMs, resolve, reject, hedges: 0 };
      this.#attempts.add(attempt);
      this.#follow(attempt, first);
    });
  }

  /**
   * Fails the stuck requests at an endpoint that was silent for a request with `waitMs`. A more
   * patient request goes on, because its own call may be what keeps the member busy.
   */
  abandon(endpoint: CallsEndpoint, waitMs: number, error: CoxswainError): void {
    for (const attempt of this.#attempts) {
      const { request } = attempt;
      if (request.endpoint !== endpoint || request.waitMs > waitMs || !isStuck(attempt)) continue;
      this.#end(attempt);
      attempt.reject(error);
    }
  }

  #follow(attempt: OpenAttempt, copy: SentCopy): void {
    const { copies, hedges, request } = attempt;
    copies.add(copy);
    const answered = (replies: Replies) => {
      if (!copies.delete(copy)) return;
      if (copies.size > 0) {
        if (!request.listener.answered(replies)) return;
        this.#earn(hedges);
      }
      this.#end(attempt);
      attempt.resolve(replies);
    };
    const failed = (error: CoxswainError) => {
      if (!copies.delete(copy)) return;
      if (copies.size > 0) return request.listener.failed(error);
      this.#end(attempt);
      attempt.reject(error);
    };
    copy.replies.then(answered, failed);
    if (request.mayHedge() && hedges < MAX_HEDGES) this.#hedgeLater(attempt);
  }

  #hedgeLater(attempt: OpenAttempt): void {
    attempt.cancel = this.#clock.after(EVERY_MS, () => {
      const waitMs = Math.floor(attempt.dueMs - this.#clock.now());
      if (waitMs < 1 || this.#budget < 1 || !attempt.request.mayHedge()) return;
      if (!isStuck(attempt)) return this.#hedgeLater(attempt);
      this.#budget--;
      attempt.hedges++;
      this.#follow(attempt, attempt.request.send(waitMs));
    });
  }

  #end(attempt: OpenAttempt): void {
    this.#attempts.delete(attempt);
    attempt.cancel?.();
    for (const copy of attempt.copies) copy.abort();
    attempt.copies.clear();
  }

  #earn(hedges: number): void {
    this.#budget = Math.min(MAX_BUDGET, this.#budget + hedges);
  }
}

function isStuck({ copies }: OpenAttempt): boolean {
  return [...copies].every((copy) => copy.isStuck?.());
}
