// What every caller of bare nodes needs: a member to ask, and a retry if that member cannot answer.
import { CoxswainError, type MemoryCluster, type RaftNode } from 'coxswain';
import type { ConfigAnswer, ConfigCommand, ConfigQuery, ConfigResult } from './config-machine.ts';

export type ConfigNode = RaftNode<ConfigCommand, ConfigResult, ConfigQuery, ConfigAnswer>;
export type ConfigCluster = MemoryCluster<ConfigCommand, ConfigResult, ConfigQuery, ConfigAnswer>;

const GIVE_UP_MS = 20_000;

export class Client {
  /** The errors that led to another attempt. */
  readonly retriedErrors: CoxswainError[] = [];
  readonly #cluster: ConfigCluster;
  #turn = 0;

  constructor(cluster: ConfigCluster) {
    this.#cluster = cluster;
  }

  /**
   * Asks the members in turn until one answers. The call must be idempotent, because an attempt
   * that fails with the outcome `unknown` may have been applied.
   */
  async ask<T>(call: (node: ConfigNode, isRetry: boolean) => Promise<T>): Promise<T> {
    const giveUpMs = performance.now() + GIVE_UP_MS;
    for (let isRetry = false; ; isRetry = true) {
      try {
        return await call(this.#next(), isRetry);
      } catch (error) {
        const mayRetry = error instanceof CoxswainError && isWorthRetrying(error);
        if (!mayRetry || performance.now() > giveUpMs) throw error;
        this.retriedErrors.push(error);
      }
    }
  }

  #next(): ConfigNode {
    const { nodes } = this.#cluster;
    const node = nodes[this.#turn++ % nodes.length];
    if (node === undefined) throw new Error('no member runs');
    return node;
  }
}

/** A member that was closed cannot be asked again, but the others can. */
function isWorthRetrying({ code, retryable }: CoxswainError): boolean {
  return retryable || code === 'ERR_CLOSED';
}

/** Calls `work` for each item, with at most `limit` calls in flight. */
export async function inParallel<T>(
  items: readonly T[],
  limit: number,
  work: (item: T) => Promise<void>,
): Promise<void> {
  const queue = items.values();
  const drain = async () => {
    for (const item of queue) await work(item);
  };
  await Promise.all(Array.from({ length: limit }, drain));
}
