// The subscription of a long poll to live queries. One poll carries all queries that a client waits
// for, each with the hash of the answer that it knows, and is answered as soon as one has another.
import type { Cancel, Clock } from '../../contracts/index.ts';
import type { HashedAnswer, QueryWaiter } from '../../machines/live-queries/index.ts';
import type { Principal } from '../access/tokens.ts';
import { badRequest } from '../common/index.ts';
import type { ApiParts } from '../exchange.ts';
import type { Gateway } from '../gateway.ts';
import {
  DEFERRED,
  encodeError,
  FAILED,
  MAX_POLL_ITEMS,
  RETURNED,
  type WatchAnswer,
  type WatchQuestion,
  type WireReply,
} from '../protocol/index.ts';
import type { BuiltAnswer, PollRequest, Subscription } from './long-polls.ts';

/** The news of one item of a poll. */
interface QueryNews {
  readonly query: unknown;
  readonly answer?: HashedAnswer;
  /** The reply if there is no answer. */
  readonly refusal?: WireReply;
}

/** The news of a poll, by the place of the item. */
type PollNews = Map<number, QueryNews>;

/** While each turn brings more answers, the first one waits at most this long for the others. */
const GATHER_MS = 200;

export function querySubscription(
  { clock, gateway }: ApiParts,
  { decoder, exchange }: PollRequest,
  question: unknown,
): Subscription<WatchAnswer> {
  if (!isWatchQuestion(question))
    throw badRequest(`a poll has an id, and from 1 to ${MAX_POLL_ITEMS} live queries`);
  const [id, items] = question;
  const news: PollNews = new Map();
  const subscribe = (end: () => void): Cancel => {
    const cancels: Cancel[] = [];
    const note = (at: number, item: QueryNews) => {
      if (news.size === 0) gatherNews(clock, news, end);
      news.set(at, item);
    };
    for (const [at, [bytes, known]] of items.entries()) {
      let query: unknown;
      const refuse = (kind: number) => (error: unknown) =>
        note(at, { query, refusal: [kind, encodeError(error)] });
      const waiter: QueryWaiter = {
        answered: (answer) => note(at, { query, answer }),
        failed: refuse(FAILED),
        delayed: refuse(DEFERRED),
      };
      try {
        query = decoder.decode(bytes);
        cancels.push(gateway.watchDefined(exchange.principal, query)(known, waiter));
      } catch (error) {
        waiter.failed(error as Error);
      }
    }
    return () => {
      for (const cancel of cancels) cancel();
    };
  };
  return {
    id,
    size: items.length,
    subscribe,
    isGathering: () => news.size > 0,
    build: (principal, room) => repliesTo(gateway, principal, room, news),
  };
}

/** Many queries are evaluated over several turns, and each further poll would repeat them all. */
function gatherNews(clock: Clock, news: PollNews, done: () => void): void {
  const endMs = clock.now() + GATHER_MS;
  const look = (before: number) =>
    clock.soon(() => (news.size > before && clock.now() < endMs ? look(news.size) : done()));
  look(1);
}

/** The client asks again for the answers that find no room. */
function repliesTo(
  gateway: Gateway,
  principal: Principal,
  room: number,
  news: PollNews,
): BuiltAnswer<WatchAnswer> {
  const replies: WatchAnswer[number][] = [];
  let bytes = 0;
  for (const [at, { answer, query, refusal }] of [...news].sort(([a], [b]) => a - b)) {
    if (refusal !== undefined) replies.push([at, refusal]);
    if (answer === undefined || bytes >= room) continue;
    try {
      gateway.requireWatchable(principal, query);
      replies.push([at, [RETURNED, [answer.bytes, answer.hash]]]);
      bytes += answer.bytes.length;
    } catch (error) {
      replies.push([at, [FAILED, encodeError(error)]]);
    }
  }
  return { answer: replies, bytes };
}

function isWatchQuestion(value: unknown): value is WatchQuestion {
  if (!Array.isArray(value)) return false;
  const [id, items]: readonly unknown[] = value;
  if (typeof id !== 'string' || id.length > 64 || !Array.isArray(items)) return false;
  const isItem = (item: unknown) =>
    Array.isArray(item) && item[0] instanceof Uint8Array && typeof item[1] === 'string';
  return items.length > 0 && items.length <= MAX_POLL_ITEMS && items.every(isItem);
}
