// Long polling for the changes and grants that a client waits for. One poll carries all its watches
// and claims, and is answered as soon as one of them has news.
import type { Cancel, WaitOptions } from '../../contracts/index.ts';
import { whenAborted } from '../../host/index.ts';
import { requireLease } from '../access/lease-owners.ts';
import { requirePrefix } from '../access/rights.ts';
import type { Principal } from '../access/tokens.ts';
import { aheadError, readChanges } from '../changes.ts';
import { badRequest } from '../common/index.ts';
import type { ApiParts, CallsExchange } from '../exchange.ts';
import {
  encodeError,
  FAILED,
  MAX_POLL_ITEMS,
  type PollAnswer,
  type PollItem,
  type PollQuestion,
  RETURNED,
  type WireReply,
} from '../protocol/index.ts';
import type { UnsentAnswers } from './unsent-answers.ts';

export const ANSWER_BYTES: number = 1024 * 1024;
/** A watcher stands for this much memory, which is more than the longest name takes. */
export const WATCHER_BYTES = 4096;
export const CATCH_UP: WaitOptions = { timeoutMs: 900 };
/** What the objects of a version take on the heap, until the answer is encoded. */
const OBJECT_BYTES = 1024;
const WAITING: WireReply = [RETURNED, 0];

interface PollState {
  readonly answer: PollAnswer;
  readonly hasNews: boolean;
}

export class LongPolls {
  readonly #parts: ApiParts;
  /** Ends the waiting poll of each client. */
  readonly #waiting = new Map<string, Cancel>();
  readonly #unsent: UnsentAnswers;

  constructor(parts: ApiParts, unsent: UnsentAnswers) {
    this.#parts = parts;
    this.#unsent = unsent;
  }

  async answer(
    exchange: CallsExchange,
    question: unknown,
    waitMs: number,
    bodyBytes: number,
  ): Promise<PollAnswer> {
    if (!isPollQuestion(question))
      throw badRequest(`a poll has an id, and at most ${MAX_POLL_ITEMS} watches and leases`);
    const { authenticator, gateway, watchers } = this.#parts;
    const { principal, request, reservation } = exchange;
    const [id, watches, leases] = question;
    const unsent = this.#unsent;
    const client = `${principal.name}/${id}`;
    if (watches.some(([, , after]) => after > gateway.revision)) await gateway.catchUp(CATCH_UP);
    for (let looks = 0; unsent.mustPause(principal, looks); looks++) await unsent.pause();
    this.#waiting.get(client)?.();
    const first = this.#look(principal, exchange.ended, watches, leases);
    if (first.hasNews) return first.answer;
    const count = Math.max(1, watches.length + leases.length);
    const release = watchers.add(principal, count);
    // From here on the poll counts as watchers, so that it does not keep the token's calls out.
    if (bodyBytes <= count * WATCHER_BYTES) reservation.release();
    const { isQuiet, positions } = await this.#wait(exchange, client, question, waitMs, release);
    for (let looks = 0; unsent.mustPause(principal, looks); looks++) await unsent.pause();
    // The token may have lost its rights during the wait.
    const current = principal.name === undefined ? principal : authenticator.principalOf(request);
    const { answer } = this.#look(current, exchange.ended, positions, leases);
    // A member that is cut off sees no changes either. It must say so, or its client would stay.
    if (isQuiet) await gateway.catchUp(CATCH_UP);
    return answer;
  }

  /** Resolves with the position up to which each watch is known to have no change. */
  #wait(
    { ended }: CallsExchange,
    client: string,
    [, watches, leases]: PollQuestion,
    waitMs: number,
    release: Cancel,
  ): Promise<{ readonly isQuiet: boolean; readonly positions: readonly PollItem[] }> {
    const { clock, closing, gateway } = this.#parts;
    const { keys } = gateway;
    return new Promise((resolve) => {
      const seenAt = new Map<number, number>();
      const cancels = [release];
      let isOver = false;
      const finish = (isQuiet: boolean) => {
        if (isOver) return;
        isOver = true;
        for (const cancel of cancels) cancel();
        if (this.#waiting.get(client) === supersede) this.#waiting.delete(client);
        const positions = watches.map(([name, isPrefix, after], at): PollItem => {
          return [name, isPrefix, Math.max(after, seenAt.get(at) ?? keys.revision)];
        });
        resolve({ isQuiet, positions });
      };
      const supersede = () => finish(false);
      // A wake comes while a command is being applied.
      const end = () => queueMicrotask(supersede);
      for (const [at, [name, isPrefix]] of watches.entries()) {
        const wake = (seen: number) => {
          seenAt.set(at, seen);
          end();
        };
        cancels.push(keys.onChange({ name, isPrefix }, wake));
      }
      for (const lease of leases) cancels.push(keys.onGrant(lease, end));
      cancels.push(whenAborted(closing, end));
      cancels.push(clock.after(waitMs, () => finish(true)));
      this.#waiting.set(client, supersede);
      void ended.then(supersede);
    });
  }

  /** The answer counts against the budget until `ended`. */
  #look(
    principal: Principal,
    ended: Promise<void>,
    watches: readonly PollItem[],
    leases: readonly number[],
  ): PollState {
    const { keys } = this.#parts.gateway;
    const unsent = this.#unsent.of(principal);
    let room = unsent.hasRoom() ? ANSWER_BYTES : 0;
    let heldBytes = 0;
    // A poll must not wait for further changes if it could not read those that exist.
    let hasNews = room === 0;
    const guarded =
      <T>(reply: (item: T) => WireReply) =>
      (item: T): WireReply => {
        try {
          return reply(item);
        } catch (error) {
          hasNews = true;
          return [FAILED, encodeError(error)];
        }
      };
    const changesOf = ([name, isPrefix, after]: PollItem): WireReply => {
      const at = name.indexOf('/');
      requirePrefix(principal, 'read', name.slice(0, Math.max(0, at)), name.slice(at + 1));
      if (after > keys.revision) throw aheadError(after, keys.revision);
      const { bytes, revision, transactions } = readChanges(keys, { name, isPrefix }, after, room);
      room -= bytes;
      heldBytes += transactions.reduce(
        (sum, each) => sum + each.versions.length * OBJECT_BYTES,
        bytes,
      );
      hasNews ||= transactions.length > 0;
      return [RETURNED, [revision, transactions]];
    };
    const grantOf = (lease: number): WireReply => {
      requireLease(principal, 'read', keys, lease);
      const token = keys.query({ type: 'lease', lease }).lease?.token;
      if (token === undefined) return WAITING;
      hasNews = true;
      return [RETURNED, token];
    };
    const answer = [watches.map(guarded(changesOf)), leases.map(guarded(grantOf))] as const;
    unsent.hold(heldBytes);
    if (heldBytes > 0) void ended.then(() => unsent.hold(-heldBytes));
    return { answer, hasNews };
  }
}

function isPollQuestion(value: unknown): value is PollQuestion {
  if (!Array.isArray(value)) return false;
  const [id, watches, leases]: readonly unknown[] = value;
  if (typeof id !== 'string' || id.length > 64) return false;
  if (!Array.isArray(watches) || !Array.isArray(leases)) return false;
  const isWatch = (item: unknown) =>
    Array.isArray(item) &&
    typeof item[0] === 'string' &&
    item[0].length <= 4096 &&
    typeof item[1] === 'boolean' &&
    Number.isSafeInteger(item[2]) &&
    item[2] >= 0;
  const isLease = (lease: unknown) => Number.isSafeInteger(lease) && (lease as number) > 0;
  return (
    watches.length + leases.length <= MAX_POLL_ITEMS &&
    watches.every(isWatch) &&
    leases.every(isLease)
  );
}
