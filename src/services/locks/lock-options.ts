// The options of locks and their validation.
import type { Clock, Logger, WaitOptions } from '../../contracts/index.ts';
import type { ClosingListener, GrantWake, KeyName, KvProposer } from '../../kv/index.ts';
import {
  BOOLEAN,
  CLOCK,
  guard,
  isObject,
  LOGGER,
  MAX_TIMER_MS,
  MILLISECONDS,
  type Rule,
  type Rules,
  SIGNAL,
  WAIT,
  wholeNumber,
  withMethods,
} from '../../lib/check-arguments.ts';

/** Notifies a process when it is granted a lock that it waits for. `KvMachine` implements it. */
export interface GrantFeed {
  /**
   * Calls `wake` once, with the token, when the claim with this lease is granted; at once if it
   * already was. Returns a function that unsubscribes.
   */
  onGrant(lease: number, wake: GrantWake): () => void;
  /**
   * Calls `listener` once, when the member starts to close or has stopped; at once if it already
   * has. Returns a function that unsubscribes. Without this method, locks are lost when renewals
   * fail.
   */
  onClosing?(listener: ClosingListener): () => void;
}

/** The options of `Locks`. */
export interface LocksOptions {
  /** A node whose state machine is a `KvMachine`. */
  readonly proposer: KvProposer;
  /** The `KvMachine` of that node. */
  readonly grants: GrantFeed;
  /**
   * How long a lock outlives a process that has died, in ms, from 100 to 86 400 000. Default
   * 10 000.
   */
  readonly ttlMs?: number | undefined;
  /** The default of `maxHoldMs` for `acquire`, `run` and `once`, but not for `lead`. */
  readonly maxHoldMs?: number | undefined;
  /** The default of `about` for all calls. `openCluster` passes the host and the process id. */
  readonly about?: string | undefined;
  /** Receives the warnings. Default: they are emitted as process warnings. */
  readonly logger?: Logger | undefined;
  /** Default: the system clock. Tests use a `ManualClock`. */
  readonly clock?: Clock | undefined;
}

/** The options of `Locks.acquire` and `Locks.run`. */
export interface AcquireOptions {
  /**
   * How long to wait for the lock, in ms. With 0, acquires it now or rejects with ERR_LOCK_HELD.
   * Default: wait for ever.
   */
  readonly waitMs?: number | undefined;
  /**
   * The number of concurrent holders (a semaphore), from 1 to 10 000. All callers must pass the
   * same value. Default 1.
   */
  readonly limit?: number | undefined;
  /** Describes the holder or its purpose. `holders` shows it. */
  readonly about?: string | undefined;
  /**
   * After this many ms the lock is no longer renewed, and its `signal` aborts. The next holder gets
   * it when it is released, or within `ttlMs`. Default: no limit.
   */
  readonly maxHoldMs?: number | undefined;
  /**
   * If true, a call from inside `run` or `lead` work that holds this lock shares the lock and its
   * token, instead of waiting for it. Default false.
   */
  readonly reentrant?: boolean | undefined;
  /** Aborts the wait. It does not release the lock. */
  readonly signal?: AbortSignal | undefined;
}

/** The options of `Locks.lead`. */
export interface LeadOptions {
  /** A key that exists while there is a leader. Its value is `{ about, token }`, as JSON. */
  readonly publish?: KeyName | undefined;
  /** Describes this process as the leader. */
  readonly about?: string | undefined;
  /** As for `acquire`. When its work has ended, this process waits for the lock again. */
  readonly maxHoldMs?: number | undefined;
  /** Ends the leadership, and the wait for it. */
  readonly signal?: AbortSignal | undefined;
}

/** The options of `Locks.once`. */
export interface OnceOptions {
  /** The minimum time for which the job is remembered as done, in ms. Default: for ever. */
  readonly keepMs?: number | undefined;
  /** As for `acquire`. Another process then does the job, unless this one records it first. */
  readonly maxHoldMs?: number | undefined;
  /** Aborts the wait for the cluster, or for another process. It does not stop the work. */
  readonly signal?: AbortSignal | undefined;
}

/** The options of `Locks.evict`. */
export interface EvictOptions extends WaitOptions {
  /** Evicts only the holder with this token, as `holders` shows it. Default: all holders. */
  readonly token?: number;
}

export const DEFAULT_TTL_MS = 10_000;
const DAY_MS = 86_400_000;

const MAX_BYTES = 1024;
/** A transaction can have a condition for each of them. */
const MAX_NAMES = 1000;

/** Timers and the network are not precise enough for a shorter TTL. */
export const TTL: Rule = wholeNumber(100, DAY_MS);
export const PROPOSER: Rule = withMethods('propose', 'read');
export const NAME: Rule = {
  accepted: `a string of 1 to ${MAX_BYTES} bytes`,
  accepts: (value) => value !== '' && isShort(value),
};
export const NAMES: Rule = {
  accepted: `${NAME.accepted}, or a list of 1 to ${MAX_NAMES} such names`,
  accepts: (value) => {
    if (!Array.isArray(value)) return NAME.accepts(value);
    return value.length >= 1 && value.length <= MAX_NAMES && [...value].every(NAME.accepts);
  },
};
/** The lock of a job is named by a prefix and the job's name. */
export const ANY_NAME: Rule = {
  accepted: NAME.accepted,
  accepts: (value) =>
    typeof value === 'string' && NAME.accepts(value.replace(/^\.jobs\/(?=.)/s, '')),
};
const ABOUT: Rule = { accepted: `a string of at most ${MAX_BYTES} bytes`, accepts: isShort };

export const LEASE_RULES: Rules = { ttlMs: TTL, signal: SIGNAL, clock: CLOCK };
export const LOCKS_RULES: Rules = {
  proposer: PROPOSER,
  grants: withMethods('onGrant'),
  ttlMs: TTL,
  about: ABOUT,
  maxHoldMs: MILLISECONDS,
  logger: LOGGER,
  clock: CLOCK,
};
export const ACQUIRE_RULES: Rules = {
  waitMs: wholeNumber(0, MAX_TIMER_MS),
  limit: wholeNumber(1, 10_000),
  about: ABOUT,
  maxHoldMs: MILLISECONDS,
  reentrant: BOOLEAN,
  signal: SIGNAL,
};
export const LEAD_RULES: Rules = {
  publish: {
    accepted: 'an object with namespace and key',
    accepts: (value) => isObject(value) && 'namespace' in value && 'key' in value,
  },
  about: ABOUT,
  maxHoldMs: MILLISECONDS,
  signal: SIGNAL,
};
export const ONCE_RULES: Rules = {
  keepMs: wholeNumber(1, 366 * DAY_MS),
  maxHoldMs: MILLISECONDS,
  signal: SIGNAL,
};
export const EVICT_RULES: Rules = { token: guard(wholeNumber(1)), ...WAIT };

function isShort(value: unknown): boolean {
  return typeof value === 'string' && Buffer.byteLength(value) <= MAX_BYTES;
}
