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
import { callRedis, type RedisClient, stateKey } from './redis-client.ts';
import { STREAM } from './redis-event-sink.ts';

export interface RedisEventSourceOptions {
  /** A client of `ioredis`. */
  readonly redis: RedisClient;
  /** The key of the stream. */
  readonly stream: string;
  /** How long to wait before asking again when there is nothing new, in ms. Default 100. */
  readonly pollMs?: number | undefined;
  /** Default: the system's. */
  readonly clock?: Clock | undefined;
}

export interface RedisEventsOptions {
  /** The `position` of the last events that you have dealt with. Default: the first event. */
  readonly after?: string | undefined;
  /** Ends the loop. */
  readonly signal?: AbortSignal | undefined;
}

export interface RedisEvents {
  /**
   * `put`: the row now has these values. `delete`: it is gone. `truncate`: all rows of the table
   * are gone; this also comes before all rows are sent again.
   */
  readonly changes: readonly Change[];
  /** Store it together with what you make of the changes. */
  readonly position: string;
}

const RULES: Rules = {
  ...{ redis: withMethods('call'), stream: STREAM, pollMs: wholeNumber(1) },
  clock: CLOCK,
};
const POSITION: Rule = {
  accepted: 'a position that this stream has returned',
  accepts: (value) => typeof value === 'string' && PARTS.test(value),
};
const PARTS = /^(\d+-\d+) (\d+) ([0-9a-f]*)$/;
const READ: Rules = { after: POSITION, signal: SIGNAL };
const AT_ONCE = '500';

type Entry = readonly [id: string, fields: readonly string[]];

export class RedisEventSource {
  readonly #options: RedisEventSourceOptions;

  constructor(options: RedisEventSourceOptions) {
    checkOptions('new RedisEventSource', options, RULES);
    checkArgument('new RedisEventSource: redis', options.redis, withMethods('call'));
    checkArgument('new RedisEventSource: stream', options.stream, STREAM);
    this.#options = options;
  }

  /** The position of the last event. */
  async end(): Promise<string> {
    const { redis, stream } = this.#options;
    const answer = await callRedis(redis, 'XREVRANGE', stream, '+', '-', 'COUNT', '1');
    const [last] = answer as readonly Entry[];
    if (last !== undefined) return positionOf(last);
    const epoch = await callRedis(redis, 'HGET', stateKey(stream), 'epoch');
    return `0-0 0 ${epoch ?? ''}`;
  }

  /**
   * Returns events as they come, in their order, until `signal` is aborted. Rejects with
   * ERR_COMPACTED if events after the position are missing, because the stream was shortened or
   * Redis has lost data.
   */
  async *read(options: RedisEventsOptions = {}): AsyncGenerator<RedisEvents, void, undefined> {
    checkOptions('read', options, READ);
    const { clock = systemClock, pollMs = 100, redis, stream } = this.#options;
    const { after = '0-0 0 ', signal = new AbortController().signal } = options;
    let position = after;
    while (!signal.aborted) {
      const [, id = '', number, epoch] = PARTS.exec(position) ?? [];
      const range = [`(${id}`, '+', 'COUNT', AT_ONCE];
      const entries = (await callRedis(redis, 'XRANGE', stream, ...range)) as readonly Entry[];
      const [first] = entries;
      if (first === undefined) {
        await pause(clock, pollMs, signal);
        continue;
      }
      const [, , next, history] = PARTS.exec(positionOf(first)) ?? [];
      if (Number(next) !== Number(number) + 1 || (epoch !== '' && history !== epoch)) {
        const message = `Redis: events of ${stream} after number ${number} are missing`;
        throw new CoxswainError('ERR_COMPACTED', message);
      }
      position = positionOf(entries.at(-1) ?? first);
      const changes = entries.map(([, fields]): Change => JSON.parse(fieldOf(fields, 'change')));
      yield { changes, position };
    }
  }
}

function positionOf([id, fields]: Entry): string {
  return `${id} ${fieldOf(fields, 'number')} ${fieldOf(fields, 'epoch')}`;
}

function fieldOf(fields: readonly string[], name: string): string {
  return fields[fields.indexOf(name) + 1] ?? '';
}
