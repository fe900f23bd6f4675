// Decides when a refusal of whole requests is final. One member may be misconfigured, so each URL
// is tried. And one URL may be several members, of which one has an old file of tokens.
import type { Clock } from '../contracts/index.ts';
import type { CoxswainError } from '../errors.ts';

/** While a balancer avoids a restarted member, one of the other two can get twelve in a row. */
const TOKEN_ATTEMPTS = 30;
/** On a far link, a wrong token fails after this time instead. */
const TOKEN_MS = 1000;
/** A longer gap between two refusals proves nothing: it may be an outage, or a silent member. */
const MAX_GAP_MS = 350;

interface RefusingMembers {
  readonly clock: Pick<Clock, 'now'>;
  /** The number of URLs. */
  readonly size: number;
  readonly mayBeBalanced: boolean;
  isTokenRefused: boolean;
}

export class RefusalCount {
  #count = 0;
  #lastMs = 0;
  #spentMs = 0;

  /** Counts a refusal. Returns true if the caller should give up. */
  add({ code }: CoxswainError, members: RefusingMembers): boolean {
    const { clock, isTokenRefused, mayBeBalanced, size } = members;
    const gapMs = Math.min(clock.now() - this.#lastMs, MAX_GAP_MS);
    this.#spentMs = this.#count++ === 0 ? 0 : this.#spentMs + gapMs;
    this.#lastMs = clock.now();
    if (this.#count < size) return false;
    if (code !== 'ERR_ACCESS_DENIED' || !mayBeBalanced || isTokenRefused) return true;
    members.isTokenRefused = this.#count >= TOKEN_ATTEMPTS || this.#spentMs >= TOKEN_MS;
    return members.isTokenRefused;
  }

  reset(): void {
    this.#count = 0;
  }
}
