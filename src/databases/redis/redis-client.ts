// The part of a Redis client that the sink and the source use, and the names of their keys.
import { CoxswainError } from '../../errors.ts';
import { systemClock, withDeadline } from '../../host/index.ts';
import { reasonOf } from '../../lib/error-helpers.ts';

/** A client of the package `ioredis`. */
export interface RedisClient {
  call(command: string, ...values: string[]): Promise<unknown>;
  readonly isCluster?: boolean;
}

const REPLY_TIMEOUT_MS = 30_000;

/** The hash with the stream's fencing token and cursor. In a cluster, it is in the same slot. */
export function stateKey(stream: string): string {
  return `{${stream}}:coxswain`;
}

/**
 * Returns the key of the stream. In a cluster, it must be in the slot of `stateKey`. A client's
 * `keyPrefix` would move it to another slot, so it then gets a hash tag as well.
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
 * Runs a command with a timeout, because a client waits forever for a silent server. If `signal` is
 * aborted, it rejects with the signal's reason.
 */
export function callRedis(
  redis: RedisClient,
  signal: AbortSignal | undefined,
  command: string,
  values: readonly string[],
): Promise<unknown> {
  const late = () => {
    const message = `Redis has not responded to ${command} for ${REPLY_TIMEOUT_MS / 1000} seconds`;
    return new CoxswainError('ERR_DATABASE', message, { retryable: true });
  };
  return withDeadline({ clock: systemClock, ms: REPLY_TIMEOUT_MS, late, signal }, async () => {
    try {
      return await redis.call(command, ...values);
    } catch (error) {
      const message = `Redis: ${reasonOf(error)}`;
      const retryable = !/WRONGTYPE|NOAUTH|NOPERM|unknown command/i.test(message);
      throw new CoxswainError('ERR_DATABASE', message, { retryable, cause: error });
    }
  });
}
