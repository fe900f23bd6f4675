// Runs one call, and fails over to another node after each failure that is safe to retry. The retry
// budget protects a service that fails as a whole, so it applies only when all other nodes have
// just failed too. While one of them works, the fault lies with single nodes.
import type { Clock } from '../../contracts/index.ts';
import { whenAborted, withWaitOptions } from '../../host/index.ts';
import { isObject, MILLISECONDS, type Rules, SIGNAL, TEXT } from '../../lib/check-arguments.ts';
import type { NodeInfo } from '../registry/node-info.ts';
import { type NextAttempt, type RetryOptions, retryOrFailOver } from '../resilience/retry.ts';
import { isGivenUp } from '../resilience/waiting.ts';
import { isNotConnected, isSafeToRepeat } from './call-errors.ts';
import type { PickedNode } from './call-tracker.ts';
import { followWeakly } from './follow-weakly.ts';

/** Makes the call to `node`. `signal` aborts when the result is no longer needed. */
export type NodeCall<T> = (node: NodeInfo, signal: AbortSignal) => T | PromiseLike<T>;

/** The options of `LoadBalancer.run`. */
export interface CallOptions {
  /** Calls with the same key go to the same node. Only the hashing strategies need it. */
  readonly key?: string | undefined;
  /**
   * Aborts the call with ERR_ABORTED. A deadline, such as `AbortSignal.timeout`, counts against the
   * node. It still aborts the work's signal after the call, which ends a body that is read later.
   */
  readonly signal?: AbortSignal | undefined;
  /** How long each attempt may take, in ms. Default: no limit. */
  readonly timeoutMs?: number | undefined;
  /**
   * When and how often the call is retried: see `retry`. For an idempotent call, pass `{ retryIf:
   * () => true }`. Default: `isSafeToRepeat`, and 3 attempts. Unless `attempts` is set, attempts
   * that could not connect do not count while other nodes work.
   */
  readonly retry?: RetryOptions | undefined;
}

export interface RunCallParts {
  /** Throws ERR_NO_NODES. */
  readonly select: () => PickedNode;
  /** Returns undefined if no other node is available. */
  readonly selectOther: (exclude: ReadonlySet<string>) => PickedNode | undefined;
  /** Returns true if another node is available and has no recent failures. */
  readonly hasWorking: (exclude: ReadonlySet<string>) => boolean;
  readonly isFailure: (error: unknown) => boolean;
  readonly random: () => number;
  readonly clock: Clock;
}

export const CALL_OPTIONS: Rules = {
  key: TEXT,
  signal: SIGNAL,
  timeoutMs: MILLISECONDS,
  retry: { accepted: 'an object', accepts: isObject },
};

/** The next attempt is usually on another node, which needs no time to recover. */
const BASE_MS = 10;

export function runCall<T>(
  work: NodeCall<T>,
  options: CallOptions,
  parts: RunCallParts,
): Promise<T> {
  const { clock, hasWorking, isFailure, random, select, selectOther } = parts;
  const { signal, timeoutMs } = options;
  const failed = new Set<string>();
  const tried = new Set<string>();
  let isBlamed = false;
  const nextAfter = (error: unknown): NextAttempt => {
    if (!isBlamed || !hasWorking(tried)) return 'retry';
    return isNotConnected(error) ? 'reconnect' : 'failover';
  };
  const own = { baseMs: BASE_MS, retryIf: isSafeToRepeat, clock, random };
  const given = Object.entries(options.retry ?? {}).filter(([, value]) => value !== undefined);
  const policy = retryOrFailOver({ ...own, ...Object.fromEntries(given) }, nextAfter);
  return policy.execute(async (context) => {
    isBlamed = false;
    const other = failed.size === 0 ? undefined : selectOther(failed);
    // When every node has failed once, they are all tried again.
    if (other === undefined) failed.clear();
    const pick = other ?? select();
    const wait = { signal: context.signal, timeoutMs };
    const lasting = signal && new AbortController();
    try {
      const result = await withWaitOptions('run', wait, { clock, outcome: 'unknown' }, (stop) => {
        if (lasting === undefined) return work(pick.node, stop);
        whenAborted(stop, () => lasting.abort(stop.reason));
        return work(pick.node, lasting.signal);
      });
      if (lasting !== undefined) followWeakly(context.signal, lasting);
      pick.done('ok');
      return result;
    } catch (error) {
      failed.add(pick.node.id);
      tried.add(pick.node.id);
      isBlamed = !isGivenUp(context.signal) && isFailure(error);
      throw error;
    } finally {
      // A no-op after a success. It also ends the call if `isFailure` throws.
      pick.done(isBlamed ? 'failed' : 'ignored');
    }
  }, signal);
}
