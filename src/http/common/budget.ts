// Limits the memory of requests in progress: their bodies, complete or not, and responses that the
// client has not read yet. Each client name has its own quota, so one reader cannot starve the
// peers.
import { CoxswainError } from '../../errors.ts';
import { nextTurn, systemClock } from '../../host/index.ts';

const MIB = 1024 * 1024;
/** Enough for the longest message, both compressed and decompressed, plus some others. */
const MAX_BYTES_OF_NAME = 32 * MIB;
const MAX_BYTES = 128 * MIB;
/** Each name may use this much, regardless of what the others use. */
const RESERVED_BYTES = 2 * MIB;
/** The fixed cost of a request. It limits each name to 2,048 requests in progress. */
const REQUEST_BYTES = 16 * 1024;

/** Without a reason, each abort would create an error with its stack. */
const NO_ROOM = 'there is no room for the answer';

interface Account {
  bytes: number;
  turn: Promise<void>;
  /** The requests that want to know when there is no more room. */
  readonly watching: Set<AbortController>;
}

/** The memory that one request has reserved. */
export interface Reservation {
  /** Throws a retryable ERR_QUEUE_FULL if these bytes exceed a limit. */
  add(bytes: number): void;
  /** False while a limit is exceeded. */
  hasRoom(): boolean;
  /** Returns a controller that aborts once a limit is exceeded, or the request has ended. */
  whileRoom(): AbortController;
  /** True once the request has ended. */
  isReleased(): boolean;
  /** Counts bytes that already exist, such as a response. Only later requests are rejected. */
  hold(bytes: number): void;
  /**
   * Runs work that decompresses a request, for one request per name and event loop turn. So each
   * request is counted before the next one is decompressed.
   */
  inTurn<T>(work: () => Promise<T>): Promise<T>;
  /** Frees the reservation. Later calls count nothing. */
  release(): void;
}

export class RequestBudget {
  readonly #accounts = new Map<string, Account>();
  readonly #scale: number;
  #bytes = 0;

  /** The limits grow with `longestBytes`, the length of the longest request, from 8 MiB on. */
  constructor(longestBytes = 0) {
    this.#scale = Math.max(1, longestBytes / (8 * MIB));
  }

  /** Throws a retryable ERR_QUEUE_FULL if there is no room for another request of this name. */
  open(name: string): Reservation {
    const account = this.#accounts.get(name) ?? {
      bytes: 0,
      turn: Promise.resolve(),
      watching: new Set(),
    };
    let own = 0;
    let isReleased = false;
    let watching: AbortController | undefined;
    const hold = (bytes: number) => {
      if (isReleased) return;
      own += bytes;
      account.bytes += bytes;
      this.#bytes += bytes;
      if (account.watching.size === 0 || hasRoom()) return;
      for (const each of account.watching) each.abort(NO_ROOM);
      account.watching.clear();
    };
    const hasRoom = (bytes = 0) =>
      account.bytes + bytes <=
      (this.#bytes + bytes > this.#scale * MAX_BYTES
        ? RESERVED_BYTES
        : this.#scale * MAX_BYTES_OF_NAME);
    const add = (bytes: number) => {
      if (!hasRoom(bytes)) throw full(name);
      hold(bytes);
    };
    const release = () => {
      if (isReleased) return;
      hold(-own);
      isReleased = true;
      if (watching !== undefined && account.watching.delete(watching)) watching.abort(NO_ROOM);
      if (account.bytes === 0) this.#accounts.delete(name);
    };
    const inTurn = <T>(work: () => Promise<T>) => {
      const result = account.turn.then(work);
      const rest = () => nextTurn(systemClock);
      account.turn = result.then(rest, rest);
      return result;
    };
    const whileRoom = () => {
      if (watching !== undefined) account.watching.delete(watching);
      watching = new AbortController();
      if (isReleased || !hasRoom()) watching.abort(NO_ROOM);
      else account.watching.add(watching);
      return watching;
    };
    add(REQUEST_BYTES);
    this.#accounts.set(name, account);
    return { add, hasRoom, hold, inTurn, isReleased: () => isReleased, release, whileRoom };
  }
}

function full(name: string): CoxswainError {
  const text = `too many requests from '${name}' are in progress, or they are too large`;
  return new CoxswainError('ERR_QUEUE_FULL', text, { retryable: true, retryAfterMs: 1000 });
}
