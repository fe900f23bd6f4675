// Long polling for live queries. One poll carries all queries that a client waits for, each with
// the hash of the answer that it knows, and is answered as soon as one of them has another.
import type { Cancel } from '../../contracts/index.ts';
import { whenAborted } from '../../host/index.ts';
import type { HashedAnswer, QueryWaiter } from '../../machines/live-queries/index.ts';
import type { Principal } from '../access/tokens.ts';
import { badRequest } from '../common/index.ts';
import type { ApiParts, CallsExchange } from '../exchange.ts';
import {
  type CallDecoder,
  DEFERRED,
  encodeError,
  FAILED,
  MAX_POLL_ITEMS,
  RETURNED,
  type WatchAnswer,
  type WatchQuestion,
  type WireReply,
} from '../protocol/index.ts';
import { ANSWER_BYTES, CATCH_UP, WATCHER_BYTES } from './long-polls.ts';
import type { UnsentAnswers } from './unsent-answers.ts';

export interface QueryPoll {
  readonly exchange: CallsExchange;
  readonly decoder: CallDecoder;
  readonly bodyBytes: number;
}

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

export class QueryPolls {
  readonly #parts: ApiParts;
  readonly #unsent: UnsentAnswers;
  /** Ends the waiting poll of each client. */
  readonly #waiting = new Map<string, Cancel>();

  constructor(parts: ApiParts, unsent: UnsentAnswers) {
    this.#parts = parts;
    this.#unsent = unsent;
  }

  async answer(poll: QueryPoll, question: unknown, waitMs: number): Promise<WatchAnswer> {
    if (!isWatchQuestion(question))
      throw badRequest(`a poll has an id, and from 1 to ${MAX_POLL_ITEMS} live queries`);
    const { authenticator, gateway, watchers } = this.#parts;
    const { ended, principal, request, reservation } = poll.exchange;
    const [id, items] = question;
    const client = `${principal.name}/${id}`;
    this.#waiting.get(client)?.();
    const release = watchers.add(principal, items.length);
    // From here on the poll counts as watchers, so that it does not keep the token's calls out.
    if (poll.bodyBytes <= items.length * WATCHER_BYTES) reservation.release();
    const news: PollNews = new Map();
    const isQuiet = await this.#wait(poll, client, question, waitMs, { news, release });
    // A member that is cut off sees no changes either. It must say so, or its client would stay.
    if (isQuiet) await gateway.catchUp(CATCH_UP);
    const unsent = this.#unsent;
    for (let looks = 0; unsent.mustPause(principal, looks); looks++) await unsent.pause();
    // The token may have lost its rights during the wait.
    const current = principal.name === undefined ? principal : authenticator.principalOf(request);
    return this.#replies(current, news, ended);
  }

  /** Resolves with true if the time has passed without news. */
  #wait(
    { decoder, exchange }: QueryPoll,
    client: string,
    [, items]: WatchQuestion,
    waitMs: number,
    { news, release }: { readonly news: PollNews; readonly release: Cancel },
  ): Promise<boolean> {
    const { clock, closing, gateway } = this.#parts;
    return new Promise((resolve) => {
      const cancels = [release];
      const finish = (isQuiet: boolean) => {
        for (const cancel of cancels.splice(0)) cancel();
        if (this.#waiting.get(client) === supersede) this.#waiting.delete(client);
        resolve(isQuiet);
      };
      const supersede = () => finish(false);
      const note = (at: number, item: QueryNews) => {
        if (news.size === 0) this.#afterNews(news, supersede);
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
      cancels.push(whenAborted(closing, () => queueMicrotask(supersede)));
      cancels.push(clock.after(waitMs, () => finish(news.size === 0)));
      this.#waiting.set(client, supersede);
      void exchange.ended.then(supersede);
    });
  }

  /** Many queries are evaluated over several turns, and each further poll would repeat them all. */
  #afterNews(news: PollNews, done: () => void): void {
    const { clock } = this.#parts;
    const endMs = clock.now() + GATHER_MS;
    const look = (before: number) =>
      clock.soon(() => (news.size > before && clock.now() < endMs ? look(news.size) : done()));
    look(1);
  }

  /** The answers count against the budget until `ended`. Those without room are asked for again. */
  #replies(principal: Principal, news: PollNews, ended: Promise<void>): WatchAnswer {
    const unsent = this.#unsent.of(principal);
    const room = unsent.hasRoom() ? ANSWER_BYTES : 0;
    const replies: WatchAnswer[number][] = [];
    let bytes = 0;
    for (const [at, { answer, query, refusal }] of [...news].sort(([a], [b]) => a - b)) {
      if (refusal !== undefined) replies.push([at, refusal]);
      if (answer === undefined || bytes >= room) continue;
      try {
        this.#parts.gateway.requireWatchable(principal, query);
        replies.push([at, [RETURNED, [answer.bytes, answer.hash]]]);
        bytes += answer.bytes.length;
      } catch (error) {
        replies.push([at, [FAILED, encodeError(error)]]);
      }
    }
    unsent.hold(bytes);
    if (bytes > 0) void ended.then(() => unsent.hold(-bytes));
    return replies;
  }
}

function isWatchQuestion(value: unknown): value is WatchQuestion {
  if (!Array.isArray(value)) return false;
  const [id, items]: readonly unknown[] = value;
  if (typeof id !== 'string' || id.length > 64 || !Array.isArray(items)) return false;
  const isItem = (item: unknown) =>
    Array.isArray(item) && item[0] instanceof Uint8Array && typeof item[1] === 'string';
  return items.length > 0 && items.length <= MAX_POLL_ITEMS && items.every(isItem);
}
