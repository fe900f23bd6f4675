// The subscription of a long poll to changes and grants. One poll carries all watches and claims of
// its client, and is answered as soon as one of them has news.
import { requireLease } from '../access/lease-owners.ts';
import { requirePrefix } from '../access/rights.ts';
import type { Principal } from '../access/tokens.ts';
import { aheadError, readChanges } from '../changes.ts';
import { badRequest } from '../common/index.ts';
import type { Gateway } from '../gateway.ts';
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
import { type BuiltAnswer, CATCH_UP, type Subscription } from './long-polls.ts';

/** What a version's objects, or an error, take on the heap until the answer is encoded. */
const OBJECT_BYTES = 1024;
const WAITING: WireReply = [RETURNED, 0];

export async function keySubscription(
  gateway: Gateway,
  question: unknown,
): Promise<Subscription<PollAnswer>> {
  if (!isPollQuestion(question))
    throw badRequest(`a poll has an id, and at most ${MAX_POLL_ITEMS} watches and leases`);
  const [id, watches, leases] = question;
  if (watches.some(([, , after]) => after > gateway.revision)) await gateway.catchUp(CATCH_UP);
  /** Up to its position, each watch is known to have no change. */
  let positions = watches;
  return {
    id,
    size: Math.max(1, watches.length + leases.length),
    peek(principal, room) {
      const found = look(gateway, principal, room, watches, leases);
      return found.hasNews ? found : undefined;
    },
    subscribe(end) {
      const { keys } = gateway;
      const seenAt = new Map<number, number>();
      // A wake comes while a command is being applied.
      const endSoon = () => queueMicrotask(end);
      const cancels = watches.map(([name, isPrefix], at) =>
        keys.onChange({ name, isPrefix }, (seen) => {
          seenAt.set(at, seen);
          endSoon();
        }),
      );
      for (const lease of leases) cancels.push(keys.onGrant(lease, endSoon));
      return () => {
        for (const cancel of cancels) cancel();
        positions = watches.map(([name, isPrefix, after], at): PollItem => {
          return [name, isPrefix, Math.max(after, seenAt.get(at) ?? keys.revision)];
        });
      };
    },
    build: (principal, room) => look(gateway, principal, room, positions, leases),
  };
}

function look(
  { keys }: Gateway,
  principal: Principal,
  maxBytes: number,
  watches: readonly PollItem[],
  leases: readonly number[],
): BuiltAnswer<PollAnswer> & { readonly hasNews: boolean } {
  let room = maxBytes;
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
        room -= OBJECT_BYTES;
        heldBytes += OBJECT_BYTES;
        return [FAILED, encodeError(error)];
      }
    };
  const changesOf = ([name, isPrefix, after]: PollItem): WireReply => {
    // Creating an error for every watch would block the event loop. The next poll asks again.
    if (room <= 0) return [RETURNED, [after, []]];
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
  return { answer, bytes: heldBytes, hasNews };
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
