// The options of locks, and their checks.
import type { Clock, Logger, WaitOptions } from '../../contracts/index.ts';
import type { ClosingListener, GrantWake, KeyName, KvProposer } from '../../kv/index.ts';
import {
  BOOLEAN,
  CLOCK,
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

/** Tells a process when a lock that it waits for is its own. A `KvMachine` does. */
export interface GrantFeed {
  /**
   * Calls `wake` once, with the token, when the claim that has this lease gets its place; at once
   * if it has one. Returns a function that cancels it.
   */
  onGrant(lease: number, wake: GrantWake): () => void;
  /**
   * Calls `listener` once, when the member begins to close or has stopped; at once if it has.
   * Returns a function that cancels it. Without this method, locks are lost when renewals fail.
   */
  onClosing?(listener: ClosingListener): () => void;
}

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
  /** Gets the warnings. Default: they are warnings of the process. */
  readonly logger?: Logger | undefined;
  /** Default: the system clock. Tests use a `ManualClock`. */
  readonly clock?: Clock | undefined;
}

export interface AcquireOptions {
  /**
   * How long to wait for the lock, in ms. 0: take it now, or reject with ERR_LOCK_HELD. Default:
   * wait for ever.
   */
  readonly waitMs?: number | undefined;
  /** How many may hold the lock at a time, from 1 to 10 000. All must say the same. Default 1. */
  readonly limit?: number | undefined;
  /** Who takes the lock, or what for. `holders` shows it. */
  readonly about?: string | undefined;
  /**
   * After this many ms the lock is not renewed any more, and its `signal` aborts. The next holder
   * gets it when it is released, or within `ttlMs`. Default: no limit.
   */
  readonly maxHoldMs?: number | undefined;
  /**
   * True: within work of `run` or `lead` that holds this lock, the call shares it, with its token,
   * instead of waiting for it. Default false.
   */
  readonly reentrant?: boolean | undefined;
  /** Ends the wait. It does not release the lock. */
  readonly signal?: AbortSignal | undefined;
}

export interface LeadOptions {
  /** A key that exists while somebody leads. Its value is `{ about, token }`, as JSON. */
  readonly publish?: KeyName | undefined;
  /** Who leads. */
  readonly about?: string | undefined;
  /** As for `acquire`. When its work has ended, this process waits for the lock again. */
  readonly maxHoldMs?: number | undefined;
  /** Ends the leadership, and the wait for it. */
  readonly signal?: AbortSignal | undefined;
}

export interface OnceOptions {
  /** How long it is remembered that the job was done, in ms, at least. Default: 7 days. */
  readonly keepMs?: number | undefined;
  /** As for `acquire`. Another process then does the job, unless this one records it first. */
  readonly maxHoldMs?: number | undefined;
  /** Ends the wait for the cluster, or for another process. It does not stop the work. */
  readonly signal?: AbortSignal | undefined;
}

export interface EvictOptions extends WaitOptions {
  /** Evicts only the holder with this token, as `holders` shows it. Default: all holders. */
  readonly token?: number | undefined;
}

export const DEFAULT_TTL_MS = 10_000;
const DAY_MS = 86_400_000;
export const DEFAULT_KEEP_MS: number = 7 * DAY_MS;

const MAX_BYTES = 1024;
/** A transaction can have a condition for each of them. */
const MAX_NAMES = 1000;

/** Timers and the network are not exact enough for less. */
const TTL: Rule = wholeNumber(100, DAY_MS);
export const PROPOSER: Rule = withMethods('propose', 'read');
export const NAME: Rule = {
  accepted: `a text of 1 to ${MAX_BYTES} bytes`,
  accepts: (value) => value !== '' && isShort(value),
};
export const NAMES: Rule = {
  accepted: `${NAME.accepted}, or a list of 1 to ${MAX_NAMES} such names`,
  accepts: (value) => {
    if (!Array.isArray(value)) return NAME.accepts(value);
    return value.length >= 1 && value.length <= MAX_NAMES && [...value].every(NAME.accepts);
  },
};
/** The lock of a job has a prefix before the job's name. */
export const ANY_NAME: Rule = {
  accepted: NAME.accepted,
  accepts: (value) =>
    typeof value === 'string' && NAME.accepts(value.replace(/^\.jobs\/(?=.)/s, '')),
};
const ABOUT: Rule = { accepted: `a text of at most ${MAX_BYTES} bytes`, accepts: isShort };

export const LEASE_RULES: Rules = { ttlMs: TTL, signal: SIGNAL, clock: CLOCK };
export const LOCKS_RULES: Rules = {
  proposer: PROPOSER,
  grants: withMethods('onGrant'),
  ttlMs: TTL,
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
export const EVICT_RULES: Rules = { token: wholeNumber(1), ...WAIT };

function isShort(value: unknown): boolean {
  return typeof value === 'string' && Buffer.byteLength(value) <= MAX_BYTES;
}
