// Pages of a machine's timers and messages. Both search all of them, and yield to let others run.
import { invalidArgument } from '../../lib/error-helpers.ts';
import { timerOf } from '../effects/outbox/dead-timers.ts';
import type { StoredMessage } from '../effects/outbox/message-blocks.ts';
import type { MessageStore } from '../effects/outbox/message-store.ts';
import { type PendingTimer, type PendingTimers, wallTimeOf } from '../effects/timers.ts';
import { unwrap } from '../envelopes/envelopes.ts';
import { bytesOf } from '../values/fold-value.ts';
import { briefly, type ShownValue } from './state-page.ts';

/** @internal */
export interface ListRequest {
  readonly limit: number;
  readonly cursor?: string | undefined;
}

/** @internal */
export interface DataListPage<T extends object = object> {
  readonly entries: readonly T[];
  readonly next: string | undefined;
}

type Paging = Generator<undefined, DataListPage, undefined>;

const ITEMS_PER_TURN = 20_000;
const MAX_INPUT_BYTES = 16 * 1024;

/** In the order in which they fire. `wallOffsetMs` turns log time into the time of day. */
export function* timerPage(
  timers: PendingTimers,
  { cursor, limit }: ListRequest,
  wallOffsetMs: number,
): Paging {
  const [dueMs = -1, id = 0] = numbersIn(cursor, 2);
  const order = (one: Pick<PendingTimer, 'dueMs' | 'id'>, other: typeof one) =>
    one.dueMs - other.dueMs || one.id - other.id;
  let kept: PendingTimer[] = [];
  let bound: PendingTimer | undefined;
  const all = timers.copy();
  for (let at = 0; at < all.length; at++) {
    const timer = all[at] as PendingTimer;
    if (at % ITEMS_PER_TURN === ITEMS_PER_TURN - 1) yield;
    if (order(timer, { dueMs, id }) <= 0 || (bound && order(timer, bound) > 0)) continue;
    if (kept.push(timer) <= 2 * limit + 2) continue;
    kept = kept.sort(order).slice(0, limit + 1);
    bound = kept.at(-1);
  }
  const shown = kept.sort(order).slice(0, limit);
  const last = kept.length > limit ? shown.at(-1) : undefined;
  const entries = [];
  for (const timer of shown) {
    const { id, input, name } = timer;
    entries.push({ id, name, dueMs: wallTimeOf(timer, wallOffsetMs), ...inputOf(input) });
    if (entries.length % 100 === 0) yield;
  }
  return { entries, next: last && `${last.dueMs}.${last.id}` };
}

/** In the order in which they were enqueued. */
export function* messagePage(
  store: MessageStore,
  { cursor, limit }: ListRequest,
  wanted: StoredMessage['state'] | undefined,
): Paging {
  const [after = 0] = numbersIn(cursor, 1);
  const entries = [];
  let [count, last] = [0, 0];
  for (const message of store.all()) {
    const { attempts, error, id, input, key, name, number, outcome, state, wallMs } = message;
    if (++count % ITEMS_PER_TURN === 0) yield;
    if (number <= after || (wanted !== undefined && state !== wanted)) continue;
    if (entries.length === limit) return { entries, next: String(last) };
    const status = { state, attempts, error, dueMs: wallMs };
    const timer = timerOf(message);
    const threwIn = timer === undefined ? outcome?.[0] : undefined;
    const rare = { threwIn, timer, isCancelled: message.isCancelled || undefined };
    entries.push({ id, name, key, ...status, ...rare, ...inputOf(input) });
    last = number;
    if (entries.length % 100 === 0) yield;
  }
  return { entries, next: undefined };
}

/** Throws ERR_INVALID_OPTION. */
export function numbersIn(cursor: string | undefined, count: number): readonly number[] {
  const parts = cursor?.split('.');
  if (parts === undefined) return [];
  if (parts.length === count && parts.every((it) => /^\d{1,17}$/.test(it)))
    return parts.map(Number);
  throw invalidArgument('the cursor is not from a page of this list');
}

function inputOf(wrapped: unknown): ShownValue {
  if (bytesOf(wrapped) > MAX_INPUT_BYTES) {
    return { type: 'unread', partial: 'the input is long; export the machine to see it' };
  }
  const shown = briefly(unwrap(wrapped));
  return shown.partial === undefined
    ? shown
    : { ...shown, partial: 'the input is not shown whole' };
}
