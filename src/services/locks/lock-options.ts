// The options of locks, and their checks.
import type { Clock } from '../../contracts/index.ts';
import type { GrantWake, KeyName, KvProposer } from '../../kv/index.ts';
import {
  CLOCK,
  isObject,
  MAX_TIMER_MS,
  type Rule,
  type Rules,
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
  /** Ends the wait. It does not release the lock. */
  readonly signal?: AbortSignal | undefined;
}

export interface LeadOptions {
  /** A key that exists while somebody leads. Its value is `{ about, token }`, as JSON. */
  readonly publish?: KeyName | undefined;
  /** Who leads. */
  readonly about?: string | undefined;
  /** Ends the leadership, and the wait for it. */
  readonly signal?: AbortSignal | undefined;
}

export interface OnceOptions {
  /** How long it is remembered that the job was done, in ms, at least. Default: 7 days. */
  readonly keepMs?: number | undefined;
  /** Ends the wait for the job of another process. It does not stop the work. */
  readonly signal?: AbortSignal | undefined;
}

export const DEFAULT_TTL_MS = 10_000;
const DAY_MS = 86_400_000;
export const DEFAULT_KEEP_MS: number = 7 * DAY_MS;

const MAX_BYTES = 1024;

/** Timers and the network are not exact enough for less. */
const TTL: Rule = wholeNumber(100, DAY_MS);
const SIGNAL: Rule = {
  accepted: 'an AbortSignal',
  accepts: (value) => isObject(value) && typeof Reflect.get(value, 'aborted') === 'boolean',
};
export const PROPOSER: Rule = withMethods('propose', 'read');
export const NAME: Rule = {
  accepted: `a text of 1 to ${MAX_BYTES} bytes`,
  accepts: (value) => value !== '' && isShort(value),
};
const ABOUT: Rule = { accepted: `a text of at most ${MAX_BYTES} bytes`, accepts: isShort };

export const LEASE_RULES: Rules = { ttlMs: TTL, signal: SIGNAL, clock: CLOCK };
export const LOCKS_RULES: Rules = {
  proposer: PROPOSER,
  grants: withMethods('onGrant'),
  ttlMs: TTL,
  clock: CLOCK,
};
export const ACQUIRE_RULES: Rules = {
  // 2^31 - 1 is the longest time that a timer can wait.
  waitMs: wholeNumber(0, MAX_TIMER_MS),
  limit: wholeNumber(1, 10_000),
  about: ABOUT,
  signal: SIGNAL,
};
export const LEAD_RULES: Rules = {
  publish: {
    accepted: 'an object with namespace and key',
    accepts: (value) => isObject(value) && 'namespace' in value && 'key' in value,
  },
  about: ABOUT,
  signal: SIGNAL,
};
export const ONCE_RULES: Rules = { keepMs: wholeNumber(1, 366 * DAY_MS), signal: SIGNAL };

function isShort(value: unknown): boolean {
  return typeof value === 'string' && Buffer.byteLength(value) <= MAX_BYTES;
}
