// Makes one call: on another node after each failure, as long as the call may be made again.
import type { Clock } from '../../contracts/index.ts';
import { withWaitOptions } from '../../host/index.ts';
import { isObject, MILLISECONDS, type Rules, SIGNAL, TEXT } from '../../lib/check-arguments.ts';
import type { NodeInfo } from '../registry/node-info.ts';
import { type RetryOptions, retry } from '../resilience/retry.ts';
import { isSafeToRepeat } from './call-errors.ts';
import type { Pick } from './calls.ts';

/** Makes the call to `node`. `signal` aborts when its result is no longer of interest. */
export type NodeCall<T> = (node: NodeInfo, signal: AbortSignal) => T | PromiseLike<T>;

export interface CallOptions {
  /** Calls with the same key go to the same node. Only strategies that hash need it. */
  readonly key?: string | undefined;
  /** Ends the call with ERR_ABORTED. */
  readonly signal?: AbortSignal | undefined;
  /** How long each attempt may take, in ms. Default: as long as it takes. */
  readonly timeoutMs?: number | undefined;
  /**
   * When the call is made again, and how often: see `retry`. For a call that does no harm when it
   * is made twice, pass `{ retryIf: () => true }`. Default: 3 attempts, with `isSafeToRepeat`.
   */
  readonly retry?: RetryOptions | undefined;
}

export interface CallParts {
  /** Throws ERR_NO_NODES. */
  readonly select: () => Pick;
  /** Undefined if no other node can take the call. */
  readonly selectOther: (exclude: ReadonlySet<string>) => Pick | undefined;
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
  const { clock, isFailure, random, select, selectOther } = parts;
  const { signal, timeoutMs } = options;
  const failed = new Set<string>();
  const own = { baseMs: BASE_MS, retryIf: isSafeToRepeat, clock, random };
  return retry({ ...own, ...options.retry }).execute(async (context) => {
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
      pick.done(!context.signal.aborted && isFailure(error) ? 'failed' : 'ignored');
      throw error;
    }
  }, signal);
}
