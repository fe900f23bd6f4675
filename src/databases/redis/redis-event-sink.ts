// Appends changed rows to a Redis stream, for any number of consumers. Entries have consecutive
// sequence numbers, so a consumer detects gaps.
import { randomBytes } from 'node:crypto';
import type {
  Batch,
  Change,
  ChangeSink,
  RejectedRow,
  Row,
  SourceDescription,
  StreamPosition,
} from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import {
  BOOLEAN,
  checkArgument,
  checkOptions,
  type Rule,
  type Rules,
  wholeNumber,
  withMethods,
} from '../../lib/check-arguments.ts';
import { readProgress } from '../shared/copy-progress.ts';
import { callRedis, findStreamKey, type RedisClient, stateKey } from './redis-client.ts';

/** Options for `RedisEventSink`. */
export interface RedisEventSinkOptions {
  /** A client of `ioredis`. */
  readonly redis: RedisClient;
  /** The key of the stream. */
  readonly stream: string;
  /** The approximate number of entries that are kept. Default 1 000 000. */
  readonly maxEntries?: number | undefined;
  /**
   * Accepts a smaller fencing token than before. Pass true once when a new cluster has replaced the
   * old one. Default false.
   */
  readonly takeOver?: boolean | undefined;
}

export const STREAM: Rule = {
  accepted: 'the key of a stream, without braces',
  accepts: (value) => typeof value === 'string' && /^[^{}]+$/.test(value),
};
const RULES: Rules = {
  redis: withMethods('call'),
  stream: STREAM,
  maxEntries: wholeNumber(1),
  takeOver: BOOLEAN,
};

const CLAIM = `
local stored = redis.call('HMGET', KEYS[1], 'fence', 'cursor', 'progress', 'name')
if stored[4] and stored[4] ~= ARGV[3] then return {'taken', stored[4]} end
local fence = tonumber(stored[1] or 0)
local token = ARGV[1] == '' and fence + 1 or tonumber(ARGV[1])
if token < fence and ARGV[4] ~= 'true' then return {'fenced', stored[1]} end
redis.call('HSETNX', KEYS[1], 'epoch', ARGV[2])
redis.call('HSET', KEYS[1], 'fence', string.format('%.0f', token), 'name', ARGV[3])
return {'open', string.format('%.0f', token), stored[2], stored[3]}`;

const APPEND = `
local stored = redis.call('HMGET', KEYS[1], 'fence', 'cursor', 'epoch')
if not stored[1] then return {'moved'} end
if stored[1] ~= ARGV[1] then return {'fenced', stored[1]} end
if (stored[2] or '') ~= ARGV[2] then return {'moved'} end
for i = 6, #ARGV do
  local n = redis.call('HINCRBY', KEYS[1], 'count', 1)
  redis.call('XADD', KEYS[2], 'MAXLEN', '~', ARGV[5], '*',
    'number', n, 'epoch', stored[3], 'change', ARGV[i])
end
redis.call('HSET', KEYS[1], 'cursor', ARGV[3], 'progress', ARGV[4])
return {'done'}`;

/**
 * Appends changed rows to a Redis stream. Pass it to `syncTables` as `to`.
 *
 * ```js
 * const to = new RedisEventSink({ redis, stream: 'shop' });
 * const sync = await syncTables({ from: fromPg(pool), to, tables: ['orders'] });
 * ```
 */
export class RedisEventSink implements ChangeSink {
  readonly #options: RedisEventSinkOptions;
  #fence = '';
  #streamKey = '';
  /** The tables whose copy has begun, and not passed its first page. */
  #starting: readonly string[] = [];

  constructor(options: RedisEventSinkOptions) {
    checkOptions('new RedisEventSink', options, RULES);
    checkArgument('new RedisEventSink: redis', options.redis, withMethods('call'));
    checkArgument('new RedisEventSink: stream', options.stream, STREAM);
    this.#options = options;
  }

  /** @internal */
  prepare({ tables }: SourceDescription): Promise<readonly string[]> {
    return Promise.resolve(tables.map(({ name }) => name));
  }

  /** @internal */
  async open(
    name: string,
    fencingToken: number | undefined,
    signal: AbortSignal,
  ): Promise<StreamPosition> {
    const token = fencingToken === undefined ? '' : String(fencingToken);
    const epoch = randomBytes(8).toString('hex');
    const { redis, stream, takeOver = false } = this.#options;
    const keys = ['1', stateKey(stream)];
    const values = [token, epoch, name, String(takeOver)];
    this.#streamKey = await findStreamKey(redis, stream, signal);
    const reply = await callRedis(redis, signal, 'EVAL', [CLAIM, ...keys, ...values]);
    const [state, fence, cursor, progress] = reply as readonly (string | null)[];
    if (state === 'taken') {
      const message = `Redis: the stream ${stream} belongs to another replication: ${fence}`;
      throw new CoxswainError('ERR_REJECTED', message);
    }
    if (state === 'fenced') throw this.#fenced(String(fence));
    this.#fence = String(fence);
    this.#starting = startingOf(progress ?? undefined);
    return {
      fencingToken: Number(fence),
      rejected: 0,
      cursor: cursor ?? undefined,
      progress: progress ?? undefined,
    };
  }

  #fenced(stored: string): CoxswainError {
    const message = `Redis: the stream ${this.#options.stream} was claimed with the token`;
    const advice =
      'if a new cluster has replaced the old one, pass takeOver: true to the sink once';
    return new CoxswainError('ERR_FENCED', `${message} ${stored}; ${advice}`);
  }

  /** @internal */
  async apply({ changes, from, progress, to }: Batch, signal: AbortSignal): Promise<number> {
    const { maxEntries = 1_000_000, redis, stream } = this.#options;
    const starting = startingOf(progress);
    // Consumers cannot know which rows were deleted before a copy, so it begins with a truncate.
    const emptied = starting
      .filter((table) => !this.#starting.includes(table))
      .map((table): Change => ({ type: 'truncate', table }));
    const entries = [...emptied, ...changes].map((change) => JSON.stringify(change));
    const keys = ['2', stateKey(stream), this.#streamKey];
    const values = [this.#fence, from ?? '', to, progress, String(maxEntries), ...entries];
    const reply = await callRedis(redis, signal, 'EVAL', [APPEND, ...keys, ...values]);
    const [state, stored] = reply as readonly (string | null)[];
    if (state === 'fenced') throw this.#fenced(String(stored));
    if (state === 'moved') {
      // An earlier batch was appended but the reply was lost, or Redis has lost its data.
      const message = `Redis: the cursor of ${stream} has moved`;
      throw new CoxswainError('ERR_DATABASE', message, { retryable: true });
    }
    this.#starting = starting;
    return 0;
  }

  /** @internal */
  readKeys(): Promise<readonly Row[]> {
    return Promise.resolve([]);
  }

  /** @internal */
  readRejected(): Promise<readonly RejectedRow[]> {
    return Promise.resolve([]);
  }

  /** @internal */
  async readCursor(_name: string, signal: AbortSignal): Promise<string | undefined> {
    const { redis, stream } = this.#options;
    const cursor = await callRedis(redis, signal, 'HGET', [stateKey(stream), 'cursor']);
    return typeof cursor === 'string' ? cursor : undefined;
  }

  /** Removes the stream. @internal */
  async forget(name: string, signal: AbortSignal): Promise<string | undefined> {
    const { redis, stream } = this.#options;
    const keys = [stateKey(stream), await findStreamKey(redis, stream, signal)];
    const cursor = await this.readCursor(name, signal);
    await callRedis(redis, signal, 'DEL', keys);
    return cursor;
  }
}

function startingOf(progress: string | undefined): readonly string[] {
  return readProgress(progress)
    .filter(
      ({ after, isSuspended, phase }) => !isSuspended && after === undefined && phase !== 'deletes',
    )
    .map(({ table }) => table);
}
