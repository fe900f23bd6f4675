// The connection to Redis, as this folder needs it, and the names of its keys.
import { CoxswainError } from '../../errors.ts';
import { systemClock, withDeadline } from '../../host/index.ts';
import { messageOf } from '../shared/database-error.ts';

/** A client of the package `ioredis`. */
export interface RedisClient {
  call(command: string, ...values: string[]): Promise<unknown>;
  readonly isCluster?: boolean;
}

const ANSWER_MS = 30_000;

/** Beside the stream: who writes it, and how far it has come. In a cluster, on the same node. */
export function stateKey(stream: string): string {
  return `{${stream}}:coxswain`;
}

/**
 * The key of the stream. In a cluster, it must be in the slot of `stateKey`. A client's `keyPrefix`
 * moves it to another one, unless it gets braces as well.
 */
export async function findStreamKey(
  redis: RedisClient,
  stream: string,
  signal: AbortSignal | undefined,
): Promise<string> {
  if (redis.isCluster !== true) return stream;
  const sent = await callRedis(redis, signal, 'EVAL', ['return KEYS[1]', '1', stream]);
  return sent === stream || /\{[^}]+\}/.test(String(sent)) ? stream : `{${stream}}`;
}

/**
 * A client waits for ever for a server that is silent. So the call is given up when `signal` is
 * aborted, and rejects with its reason.
 */
export function callRedis(
  redis: RedisClient,
  signal: AbortSignal | undefined,
  command: string,
  values: readonly string[],
): Promise<unknown> {
  const late = () => {
    const message = `Redis has not answered ${command} for ${ANSWER_MS / 1000} seconds`;
    return new CoxswainError('ERR_DATABASE', message, { retryable: true });
  };
  return withDeadline({ clock: systemClock, ms: ANSWER_MS, late, signal }, async () => {
    try {
      return await redis.call(command, ...values);
    } catch (error) {
      const message = `Redis: ${messageOf(error)}`;
      const retryable = !/WRONGTYPE|NOAUTH|NOPERM|unknown command/i.test(message);
      throw new CoxswainError('ERR_DATABASE', message, { retryable, cause: error });
    }
  });
}
