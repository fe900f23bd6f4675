// Answers the queries of keys in one request, within a bounded amount of memory.
//
// The node would answer all queries that wait for one confirmation at once, and copy every version
// that they find. So the node is only asked when the state is current enough. The queries then read
// the machine one by one, and each only if there is room for its answer.
import type { Consistency, ReadOptions } from '../contracts/index.ts';
import type { KvAnswer, KvQuery } from '../kv/index.ts';
import { requireLease, withoutOwner } from './access/lease-owners.ts';
import { checkQueryRights, visibleQuery } from './access/rights.ts';
import type { Principal } from './access/tokens.ts';
import type { Reservation } from './common/index.ts';
import { ANY_QUERY, type Gateway } from './gateway.ts';
import { tooBusy } from './waiting-room.ts';

/** A page of keys has at most this many. */
const PAGE_KEYS = 1000;
/** A page ends, and no further query is answered, once the versions have this many bytes. */
export const ANSWER_BYTES: number = 4 * 1024 * 1024;

export class KeyReader {
  readonly #gateway: Gateway;
  readonly #principal: Principal;
  readonly #reservation: Reservation;
  readonly #confirmations = new Map<Consistency | undefined, Promise<unknown>>();
  readonly #pageBytes: number;
  #bytes = 0;

  constructor(
    gateway: Gateway,
    principal: Principal,
    reservation: Reservation,
    pageBytes: number = ANSWER_BYTES,
  ) {
    this.#pageBytes = pageBytes;
    this.#gateway = gateway;
    this.#principal = principal;
    this.#reservation = reservation;
  }

  /**
   * Resolves with undefined if the request, or its token, has no room for the answer. Throws for a
   * query that the token may not make. Make all calls in one turn: they share a confirmation.
   */
  tryRead(query: KvQuery, options: ReadOptions): Promise<KvAnswer | undefined> {
    const { intake, keys, node } = this.#gateway;
    const leases = checkQueryRights(this.#principal, query);
    const { consistency } = options;
    const confirmed =
      this.#confirmations.get(consistency) ?? node.read(ANY_QUERY as never, options);
    this.#confirmations.set(consistency, confirmed);
    const read = () => {
      if (this.#bytes >= ANSWER_BYTES || !this.#reservation.hasRoom()) return undefined;
      const isLong =
        query.type === 'list' && typeof query.limit === 'number' && query.limit > PAGE_KEYS;
      const asked = isLong
        ? { ...query, limit: PAGE_KEYS }
        : visibleQuery(this.#principal, query, keys);
      const { answer, bytes } = keys.queryPage(asked, this.#pageBytes);
      this.count(bytes);
      for (const lease of leases) requireLease(this.#principal, 'read', keys, lease);
      return withoutOwner(answer);
    };
    return confirmed.then(query.type === 'get' ? read : () => intake.take(read));
  }

  /** Rejects with ERR_QUEUE_FULL if there is no room for the answer. */
  async read(query: KvQuery, options: ReadOptions = {}): Promise<KvAnswer> {
    const answer = await this.tryRead(query, options);
    if (answer !== undefined) return answer;
    throw tooBusy();
  }

  /** Counts an answer until `release`. */
  count(bytes: number): void {
    this.#bytes += bytes;
    this.#reservation.hold(bytes);
  }

  /** Call it when the answers have become a response, which is counted in their place. */
  release(): void {
    this.#reservation.hold(-this.#bytes);
    this.#bytes = 0;
  }
}
