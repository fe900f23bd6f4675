// Decides when a refusal of whole requests is final. One member may be misconfigured, so each URL
// is tried. And one URL may be several members, of which one has an old file of tokens.
import type { Clock } from '../contracts/index.ts';
import type { CoxswainError } from '../errors.ts';

/** While a balancer avoids a restarted member, one of the other two can get twelve in a row. */
const TOKEN_ATTEMPTS = 30;
/** On a far link, a wrong token fails after this time instead, and after a few attempts. */
const TOKEN_MS = 1000;
const MIN_ATTEMPTS = 4;

interface RefusingMembers {
  readonly clock: Pick<Clock, 'now'>;
  /** The number of URLs. */
  readonly size: number;
  readonly mayBeBalanced: boolean;
  isTokenRefused: boolean;
}

export class RefusalCount {
  #count = 0;
  #firstMs = 0;

  /** Counts a refusal. Returns true if the caller should give up. */
  add({ code }: CoxswainError, members: RefusingMembers): boolean {
    const { clock, isTokenRefused, mayBeBalanced, size } = members;
    if (this.#count++ === 0) this.#firstMs = clock.now();
    if (this.#count < size) return false;
    if (code !== 'ERR_ACCESS_DENIED' || !mayBeBalanced || isTokenRefused) return true;
    // The time alone proves nothing: an attempt in between may have met a silent member.
    const isLate = clock.now() - this.#firstMs >= TOKEN_MS && this.#count >= MIN_ATTEMPTS;
    members.isTokenRefused = this.#count >= TOKEN_ATTEMPTS || isLate;
    return members.isTokenRefused;
  }

  reset(): void {
    this.#count = 0;
  }
}
