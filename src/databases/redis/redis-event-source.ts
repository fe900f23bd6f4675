// Reads the changed rows that a `RedisEventSink` has appended to a stream.
import type { Change, Clock } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { pause, systemClock } from '../../host/index.ts';
import {
  CLOCK,
  checkArgument,
  checkOptions,
  type Rule,
  type Rules,
  SIGNAL,
  wholeNumber,
  withMethods,
} from '../../lib/check-arguments.ts';
import { callRedis, findStreamKey, type RedisClient, stateKey } from './redis-client.ts';
import { STREAM } from './redis-event-sink.ts';

/** Options for `RedisEventSource`. */
export interface RedisEventSourceOptions {
  /** A client of `ioredis`. */
  readonly redis: RedisClient;
  /** The key of the stream. */
  readonly stream: string;
  /** The polling interval while there are no new events, in ms. Default 100. */
  readonly pollMs?: number | undefined;
  /** Default: the system's. */
  readonly clock?: Clock | undefined;
}

/** Options for `RedisEventSource.read`. */
export interface RedisEventsOptions {
  /** The `position` of the last events that you have processed. Default: from the first event. */
  readonly after?: string | undefined;
  /** Ends the loop. */
  readonly signal?: AbortSignal | undefined;
}

/** A batch of changes from the stream, and the position after it. */
export interface RedisEvents {
  /**
   * `put`: the row now has these values. `delete`: it is gone. `truncate`: all rows of the table
   * are gone; this also comes before all rows are sent again.
   */
  readonly changes: readonly Change[];
  /** The checkpoint for `after`. Store it together with the results of these changes. */
  readonly position: string;
}

const RULES: Rules = {
  redis: withMethods('call'),
  stream: STREAM,
  pollMs: wholeNumber(1),
  clock: CLOCK,
};
const POSITION: Rule = {
  accepted: 'a position that this stream has returned',
  accepts: (value) => typeof value === 'string' && PARTS.test(value),
};
const PARTS = /^(\d+-\d+) (\d+) ([0-9a-f]*)$/;
const READ: Rules = { after: POSITION, signal: SIGNAL };
const AT_ONCE = '500';

type RedisEntry = readonly [id: string, fields: readonly string[]];

/**
 * Reads the changes that a `RedisEventSink` has appended to a Redis stream.
 *
 * ```js
 * const source = new RedisEventSource({ redis, stream: 'shop' });
 * for await (const { changes, position } of source.read()) console.log(changes, position);
 * ```
 */
export class RedisEventSource {
  readonly #options: RedisEventSourceOptions;

  constructor(options: RedisEventSourceOptions) {
    checkOptions('new RedisEventSource', options, RULES);
    checkArgument('new RedisEventSource: redis', options.redis, withMethods('call'));
    checkArgument('new RedisEventSource: stream', options.stream, STREAM);
    this.#options = options;
  }

  /** Returns the position of the last event. */
  async end(): Promise<string> {
    const { redis, stream } = this.#options;
    const key = await findStreamKey(redis, stream, undefined);
    // The count is read first, so it includes no event that is appended between the two reads.
    const { count, epoch } = await this.#readState(undefined);
    const reply = await callRedis(redis, undefined, 'XREVRANGE', [key, '+', '-', 'COUNT', '1']);
    const [last] = reply as readonly RedisEntry[];
    return last === undefined ? `0-0 ${count} ${epoch}` : positionOf(last);
  }

  /** Reads how many events the sink has appended. The count survives the eviction of the stream. */
  async #readState(signal: AbortSignal | undefined): Promise<{ count: number; epoch: string }> {
    const { redis, stream } = this.#options;
    const reply = await callRedis(redis, signal, 'HMGET', [stateKey(stream), 'count', 'epoch']);
    const [count, epoch] = reply as readonly (string | null)[];
    return { count: Number(count ?? 0), epoch: epoch ?? '' };
  }

  /**
   * Yields events in order as they arrive, until `signal` is aborted. Rejects with ERR_COMPACTED if
   * events after the position are missing, because the stream was trimmed or Redis has lost data.
   */
  async *read(options: RedisEventsOptions = {}): AsyncGenerator<RedisEvents, void, undefined> {
    checkOptions('read', options, READ);
    const { clock = systemClock, pollMs = 100, redis, stream } = this.#options;
    const { after = '0-0 0 ', signal = new AbortController().signal } = options;
    let position = after;
    try {
      const key = await findStreamKey(redis, stream, signal);
      while (!signal.aborted) {
        const entries = await this.#readAfter(key, position, signal);
        const last = entries.at(-1);
        if (last === undefined) {
          await pause(clock, pollMs, signal);
          continue;
        }
        position = positionOf(last);
        const changes = entries.map(([, fields]): Change => JSON.parse(fieldOf(fields, 'change')));
        yield { changes, position };
      }
    } catch (error) {
      if (!signal.aborted || error !== signal.reason) throw error;
    }
  }

  async #readAfter(
    key: string,
    position: string,
    signal: AbortSignal,
  ): Promise<readonly RedisEntry[]> {
    const { redis, stream } = this.#options;
    const [, id = '', number, epoch] = PARTS.exec(position) ?? [];
    const state = await this.#readState(signal);
    const range = [key, `(${id}`, '+', 'COUNT', AT_ONCE];
    const entries = (await callRedis(redis, signal, 'XRANGE', range)) as readonly RedisEntry[];
    const [first] = entries;
    // Without a state, the sink has not reconnected yet. It begins a new epoch when it does.
    if (first === undefined && state.epoch === '') return entries;
    const [, , next, history] = first ? (PARTS.exec(positionOf(first)) ?? []) : [];
    const before = first ? Number(next) - 1 : Math.max(state.count, Number(number));
    if (before === Number(number) && (epoch === '' || epoch === (history ?? state.epoch))) {
      return entries;
    }
    const message = `Redis: events of ${stream} after number ${number} are missing`;
    throw new CoxswainError('ERR_COMPACTED', message);
  }
}

function positionOf([id, fields]: RedisEntry): string {
  return `${id} ${fieldOf(fields, 'number')} ${fieldOf(fields, 'epoch')}`;
}

function fieldOf(fields: readonly string[], name: string): string {
  return fields[fields.indexOf(name) + 1] ?? '';
}
