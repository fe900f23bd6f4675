// Makes one call: on another node after each failure, as long as the call may be made again.
// The retry budget protects a service that fails as a whole. So it applies only when all other
// nodes have just failed, too: while one of them works, the fault is that of single nodes.
import type { Clock } from '../../contracts/index.ts';
import { withWaitOptions } from '../../host/index.ts';
import { isObject, MILLISECONDS, type Rules, SIGNAL, TEXT } from '../../lib/check-arguments.ts';
import type { NodeInfo } from '../registry/node-info.ts';
import { type NextAttempt, type RetryOptions, retryOrFailOver } from '../resilience/retry.ts';
import { isGivenUp } from '../resilience/waiting.ts';
import { isNotConnected, isSafeToRepeat } from './call-errors.ts';
import type { Pick } from './calls.ts';

/** Makes the call to `node`. `signal` aborts when its result is no longer of interest. */
export type NodeCall<T> = (node: NodeInfo, signal: AbortSignal) => T | PromiseLike<T>;

export interface CallOptions {
  /** Calls with the same key go to the same node. Only strategies that hash need it. */
  readonly key?: string | undefined;
  /** Ends the call with ERR_ABORTED. A deadline, such as `AbortSignal.timeout`, blames the node. */
  readonly signal?: AbortSignal | undefined;
  /** How long each attempt may take, in ms. Default: as long as it takes. */
  readonly timeoutMs?: number | undefined;
  /**
   * When the call is made again, and how often: see `retry`. For a call that does no harm when it
   * is made twice, pass `{ retryIf: () => true }`. Default: `isSafeToRepeat`, and 3 attempts.
   * Unless `attempts` is given, those that could not connect do not count while other nodes work.
   */
  readonly retry?: RetryOptions | undefined;
}

export interface CallParts {
  /** Throws ERR_NO_NODES. */
  readonly select: () => Pick;
  /** Undefined if no other node can take the call. */
  readonly selectOther: (exclude: ReadonlySet<string>) => Pick | undefined;
  /** True if another node could take the call, and has not failed its own calls lately. */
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

export function runCall<T>(work: NodeCall<T>, options: CallOptions, parts: CallParts): Promise<T> {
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
    try {
      const result = await withWaitOptions('run', wait, { clock, outcome: 'unknown' }, (stop) => {
        return work(pick.node, stop);
      });
      pick.done('ok');
      return result;
    } catch (error) {
      failed.add(pick.node.id);
      tried.add(pick.node.id);
      isBlamed = !isGivenUp(context.signal) && isFailure(error);
      throw error;
    } finally {
      // This does nothing after a success. It also ends the call if `isFailure` throws.
      pick.done(isBlamed ? 'failed' : 'ignored');
    }
  }, signal);
}
