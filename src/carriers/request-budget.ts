// Limits the bytes that requests in progress hold: their bodies, finished or not, and answers that
// nobody has read yet. The limit is for each name, so that one reader cannot keep the peers out.
import { CoxswainError } from '../errors.ts';
import { systemClock } from '../host/index.ts';

const MIB = 1024 * 1024;
/** Enough for the longest message, packed and unpacked, and for others beside it. */
const MAX_BYTES_OF_NAME = 32 * MIB;
const MAX_BYTES = 128 * MIB;
/** Each name may hold this much, whatever the others hold. */
const RESERVED_BYTES = 2 * MIB;
/** What a request costs without a body. So at most 2,048 of one name are in progress. */
const REQUEST_BYTES = 16 * 1024;

interface Account {
  bytes: number;
  turn: Promise<void>;
}

/** What one request holds. */
export interface Share {
  /** Throws a retryable ERR_QUEUE_FULL if these bytes are over a limit. */
  add(bytes: number): void;
  /** Counts bytes that exist already, such as an answer. Later requests are refused for them. */
  hold(bytes: number): void;
  /**
   * Runs work that expands a request, for one request of a name in each turn of the event loop. So
   * each is counted before the next one expands.
   */
  inTurn<T>(work: () => Promise<T>): Promise<T>;
  /** Frees everything. Later calls count nothing. */
  release(): void;
}

export class RequestBudget {
  readonly #accounts = new Map<string, Account>();
  #bytes = 0;

  /** Throws a retryable ERR_QUEUE_FULL if there is no room for another request of this name. */
  open(name: string): Share {
    const account = this.#accounts.get(name) ?? { bytes: 0, turn: Promise.resolve() };
    let own = 0;
    let isReleased = false;
    const hold = (bytes: number) => {
      if (isReleased) return;
      own += bytes;
      account.bytes += bytes;
      this.#bytes += bytes;
    };
    const add = (bytes: number) => {
      const limit = this.#bytes + bytes > MAX_BYTES ? RESERVED_BYTES : MAX_BYTES_OF_NAME;
      if (account.bytes + bytes > limit) throw full(name);
      hold(bytes);
    };
    const release = () => {
      if (isReleased) return;
      hold(-own);
      isReleased = true;
      if (account.bytes === 0) this.#accounts.delete(name);
    };
    const inTurn = <T>(work: () => Promise<T>) => {
      const result = account.turn.then(work);
      account.turn = result.then(nextTurn, nextTurn);
      return result;
    };
    add(REQUEST_BYTES);
    this.#accounts.set(name, account);
    return { add, hold, inTurn, release };
  }
}

function nextTurn(): Promise<void> {
  return new Promise((resolve) => systemClock.soon(resolve));
}

function full(name: string): CoxswainError {
  const text = `too many requests from '${name}', or too long ones, are in progress here`;
  return new CoxswainError('ERR_QUEUE_FULL', text, { retryable: true, retryAfterMs: 1000 });
}
