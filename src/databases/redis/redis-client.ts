// The connection to Redis, as this folder needs it, and the names of its keys.
import { CoxswainError } from '../../errors.ts';
import { messageOf } from '../shared/database-error.ts';

/** A client of the package `ioredis`. */
export interface RedisClient {
  call(command: string, ...values: string[]): Promise<unknown>;
}

/** Beside the stream: who writes it, and how far it has come. In a cluster, on the same node. */
export function stateKey(stream: string): string {
  return `{${stream}}:coxswain`;
}

export async function callRedis(
  redis: RedisClient,
  command: string,
  ...values: string[]
): Promise<unknown> {
  try {
    return await redis.call(command, ...values);
  } catch (error) {
    const message = `Redis: ${messageOf(error)}`;
    const retryable = !/WRONGTYPE|NOAUTH|NOPERM|unknown command/i.test(message);
    throw new CoxswainError('ERR_DATABASE', message, { retryable, cause: error });
  }
}
