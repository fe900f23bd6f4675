// Repeats a command's request until a member answers it. One URL may be a load balancer in front
// of several members, so neither silence nor one member's refusal is the answer of that URL.
import { isTimeout } from '../client/internal.ts';
import type { Cancel, Clock } from '../contracts/index.ts';
import type { CoxswainError } from '../errors.ts';

export interface RepeatedRequest<T> {
  readonly urls: readonly string[];
  readonly clock: Clock;
  /** After this time, a URL that fails is not asked again. */
  readonly timeoutMs: number;
  /** Only for a read: after this silence, another attempt starts beside those that still wait. */
  readonly repeatAfterMs: number | undefined;
  /** Rejects with a `CoxswainError`, also if the member is silent for `timeoutMs`. */
  readonly send: (url: string, signal: AbortSignal) => Promise<T>;
}

export type FirstAnswer<T> = { readonly answer: T } | FailedAttempt;

export interface FailedAttempt {
  readonly error: CoxswainError;
  readonly url: string;
}

const MAX_WAITING = 16;
const ATTEMPTS = 12;
/** A random choice among three members misses the leader this often once in 190,000 commands. */
const LEADER_ATTEMPTS = 30;
/** Until then, an unknown token gets that many attempts too: only two members may be in use. */
const TOKEN_MS = 1000;
const MEMBER_FAILURES: readonly string[] = ['ERR_TRANSPORT', 'ERR_CLOSED', 'ERR_NO_LEADER'];

/** Asks the URLs in turn. Without an answer, resolves with the failure that says most. */
export function firstAnswer<T>(attempts: RepeatedRequest<T>): Promise<FirstAnswer<T>> {
  return new Promise((resolve) => new AnswerSearch(attempts, resolve).sendNext());
}

class AnswerSearch<T> {
  readonly #attempts: RepeatedRequest<T>;
  readonly #resolve: (result: FirstAnswer<T>) => void;
  readonly #endMs: number;
  readonly #tokenEndMs: number;
  /** The URLs that may still be asked. The next one comes first. */
  readonly #urls: Set<string>;
  readonly #waiting = new Map<AbortController, string>();
  readonly #failures: FailedAttempt[] = [];
  #cancel: Cancel | undefined;

  constructor(attempts: RepeatedRequest<T>, resolve: (result: FirstAnswer<T>) => void) {
    this.#attempts = attempts;
    this.#resolve = resolve;
    this.#endMs = attempts.clock.now() + attempts.timeoutMs;
    this.#tokenEndMs = attempts.clock.now() + TOKEN_MS;
    this.#urls = new Set(attempts.urls);
  }

  sendNext(): void {
    const { repeatAfterMs, send } = this.#attempts;
    const [url] = this.#urls;
    if (url === undefined || this.#waiting.size >= MAX_WAITING) return;
    this.#urls.delete(url);
    this.#urls.add(url);
    const attempt = new AbortController();
    this.#waiting.set(attempt, url);
    send(url, attempt.signal).then(
      (answer) => this.#waiting.delete(attempt) && this.#end({ answer }),
      (error) => this.#waiting.delete(attempt) && this.#failed({ error, url }),
    );
    if (repeatAfterMs !== undefined) this.#sendAfter(repeatAfterMs);
  }

  #sendAfter(ms: number): void {
    this.#cancel?.();
    this.#cancel = this.#attempts.clock.after(ms, () => this.sendNext());
  }

  #failed(failure: FailedAttempt): void {
    const { clock, repeatAfterMs, urls } = this.#attempts;
    const { error, url } = failure;
    const alike = [...this.#failures.filter((each) => each.error.code === error.code), failure];
    const enough = clock.now() < this.#tokenEndMs ? LEADER_ATTEMPTS : ATTEMPTS;
    const isDenied = isUnknownToken(error) && alike.length >= Math.max(enough, urls.length);
    // A follower's refusal shows that the token is good, and the leader is still to be found.
    const isTokenGood = this.#failures.some((each) => each.error.code === 'ERR_NOT_LEADER');
    if ((isDenied && !isTokenGood) || !mayOthersAnswer(error, repeatAfterMs !== undefined)) {
      this.#end(failure);
      return;
    }
    this.#failures.push(failure);
    const isLate = isTimeout(error) || clock.now() >= this.#endMs;
    const count = alike.filter((each) => each.url === url).length;
    if (isLate || count >= attemptsAfter(error)) this.#urls.delete(url);
    if (isLate) this.#abort(url);
    if (this.#urls.size > 0) this.#sendAfter(pauseAfter(error));
    else if (this.#waiting.size === 0) this.#end(this.#failures.reduce(moreTelling));
  }

  #abort(url: string): void {
    for (const [attempt, asked] of this.#waiting) {
      if (asked !== url) continue;
      this.#waiting.delete(attempt);
      attempt.abort();
    }
  }

  #end(result: FirstAnswer<T>): void {
    this.#cancel?.();
    for (const url of this.#attempts.urls) this.#abort(url);
    this.#resolve(result);
  }
}

/** A missing permission has the same code, so only the message tells the two apart. */
function isUnknownToken({ code, message }: CoxswainError): boolean {
  return code === 'ERR_ACCESS_DENIED' && message.startsWith('the token is unknown');
}

export function mayOthersAnswer(error: CoxswainError, isRead: boolean): boolean {
  const { code, outcome, retryable } = error;
  if (!isRead && (outcome === 'unknown' || outcome === 'applied')) return false;
  return (
    retryable || code === 'ERR_NOT_LEADER' || code === 'ERR_TRANSPORT' || isUnknownToken(error)
  );
}

/** How often one URL may fail in this way. */
function attemptsAfter(error: CoxswainError): number {
  const { code, message, retryable } = error;
  if (code === 'ERR_NOT_LEADER' || isUnknownToken(error)) return LEADER_ATTEMPTS;
  const isDeferred = message.includes('asked for a pause');
  return retryable && MEMBER_FAILURES.includes(code) && !isDeferred ? ATTEMPTS : 1;
}

/** An election or a new file of tokens takes time. Reaching another member takes none. */
function pauseAfter({ code, leader }: CoxswainError): number {
  if (code === 'ERR_ACCESS_DENIED') return 25;
  return code === 'ERR_TRANSPORT' || leader !== undefined ? 5 : 50;
}

export function moreTelling(earlier: FailedAttempt, later: FailedAttempt): FailedAttempt {
  return weightOf(later.error) >= weightOf(earlier.error) ? later : earlier;
}

/** Any answer says more than a lost connection. If the leader refuses a token, that says most. */
function weightOf({ code, leader }: CoxswainError): number {
  if (code === 'ERR_TRANSPORT') return 0;
  if (code === 'ERR_ACCESS_DENIED') return 4;
  if (code !== 'ERR_NOT_LEADER') return 1;
  return leader === undefined ? 2 : 3;
}
