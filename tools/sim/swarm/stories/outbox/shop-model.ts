// The judge of the shop. It compares what callers, handlers and scans were given with the orders
// that can be read at the end. It knows no exception.
import { isDeepStrictEqual } from 'node:util';
import type { SimulatedCall } from 'coxswain/testkit';
import { ATTEMPTS, type FoundOrders, type NewOrder, type ShopOrder } from './shop.ts';

export interface HandlerRecord {
  readonly order: number;
  readonly message: string;
  readonly process: string;
  readonly startMs: number;
  /** When it has ended, its signal has aborted, or its process has crashed. */
  endMs: number;
  /** What it has returned, or the name of its error. */
  outcome: string | undefined;
  isAborted: boolean;
  /** True if an orderly stop of its consumer has aborted it. */
  isStopped: boolean;
}

export type CancelOutcome = 'confirmed' | 'not-applied' | 'unknown';

export interface ScanRecord {
  readonly startMs: number;
  readonly orders: readonly ShopOrder[];
}

export interface ShopHistory {
  readonly calls: readonly (SimulatedCall & { readonly sent: NewOrder | string })[];
  readonly handlers: readonly HandlerRecord[];
  readonly scans: readonly ScanRecord[];
  /** By the ID of the message. */
  readonly cancellations: ReadonlyMap<string, CancelOutcome>;
  readonly blamedForStops: ReadonlySet<string>;
  /** By order: the outcomes for which `done` or `failed` has thrown. */
  readonly thrown: ReadonlyMap<number, readonly string[]>;
  /** True if no process has crashed or was cut off, and a majority has always run. */
  readonly isCalm: boolean;
}

export function* shopFindings(
  history: ShopHistory,
  orders: readonly ShopOrder[],
): Iterable<string> {
  const byId = new Map(orders.map((order) => [order.id, order]));
  if (new Set(orders.map(({ message }) => message)).size < orders.length) yield 'an id is reused';
  for (const call of history.calls) yield* inCall(call, orders, byId.get(call.id));
  for (const { message, order } of history.handlers) {
    if (byId.get(order)?.message !== message) yield `a handler got ${message} for order ${order}`;
  }
  for (const id of history.blamedForStops) yield `an orderly stop has counted against ${id}`;
  for (const order of orders) yield* inOutbox(order, orders, history);
  for (const scan of history.scans) yield* inScan(scan, orders, history);
}

function* inCall(
  { id, outcome, sent, value }: ShopHistory['calls'][number],
  orders: readonly ShopOrder[],
  order: ShopOrder | undefined,
): Iterable<string> {
  const told = `call ${id} was ${outcome} with ${JSON.stringify(value)}`;
  if (outcome === 'threw') yield `${told}: ${value}`;
  if (outcome === 'not-applied' && order !== undefined) yield `${told}, but its order exists`;
  if (outcome !== 'confirmed') return;
  if (typeof sent !== 'string') {
    const right = { step: order?.step, message: order?.message };
    if (!isDeepStrictEqual(value, right)) yield `${told}, but has ${JSON.stringify(right)}`;
    return;
  }
  const { keys, steps } = value as FoundOrders;
  const found = orders.filter(({ customer, step }) => customer === sent && step <= steps);
  const right = found.map((each) => `o${each.id}`).sort();
  if (!isDeepStrictEqual(keys, right)) yield `${told}, but the index should have ${right}`;
}

function* inOutbox(
  { ends, id, key, message, step }: ShopOrder,
  orders: readonly ShopOrder[],
  { cancellations, handlers, isCalm, thrown }: ShopHistory,
): Iterable<string> {
  const own = handlers.filter(({ order }) => order === id);
  const [[endStep = 0, outcome] = []] = ends;
  const times = own.filter((each) => each.outcome === outcome).length;
  const cancel = cancellations.get(message) ?? 'not-applied';
  const hasEnded = ends.length > 0;
  if (cancel === 'confirmed' && hasEnded) yield `order ${id} has ended, but was cancelled`;
  if (ends.length > 1 || (cancel === 'not-applied' && !hasEnded)) {
    yield `order ${id} has ended ${ends.length} times`;
  }
  // After a fault, the first end may have run on a leader whose entry was never committed.
  const [first = outcome] = thrown.get(id) ?? [];
  if (hasEnded && isCalm && outcome !== first) {
    yield `order ${id} has ended with ${outcome}, but its first end had ${first}`;
  }
  if (hasEnded && times < (outcome === 'Error' ? ATTEMPTS : 1)) {
    yield `order ${id} has ended with ${outcome}, which its handlers gave ${times} times`;
  }
  const hasStopped = ({ outcome: its }: HandlerRecord) => its !== 'Error';
  const counted = own.filter(({ isStopped }) => !isStopped);
  if (isCalm && (counted.slice(0, -1).some(hasStopped) || counted.length > ATTEMPTS)) {
    yield `order ${id} was handled again without a fault: ${own.map((each) => each.outcome)}`;
  }
  const earlier = orders.filter(
    (each) => key !== undefined && each.key === key && each.step < step,
  );
  if (hasEnded && earlier.some((each) => (each.ends[0]?.[0] ?? 0) > endStep)) {
    yield `order ${id} has overtaken another of its key`;
  }
  const ofEarlier = handlers.filter(({ order }) => earlier.some((each) => each.id === order));
  for (const [at, { process, startMs }] of own.entries()) {
    const other = [...ofEarlier, ...own.slice(0, at)].find(({ endMs }) => endMs > startMs);
    if (other === undefined) continue;
    yield `${process} began order ${id} at ${startMs}, beside ${other.order} on ${other.process}`;
  }
}

/** A scan shows the state after one step, and that is no earlier than any confirmed order. */
function* inScan(
  { orders: seen, startMs }: ScanRecord,
  orders: readonly ShopOrder[],
  { calls }: ShopHistory,
): Iterable<string> {
  const last = Math.max(0, ...seen.flatMap(({ ends, step }) => [step, ...ends.map(([at]) => at)]));
  const view = orders
    .filter(({ step }) => step <= last)
    .map((order) => ({ ...order, ends: order.ends.filter(([at]) => at <= last) }))
    .sort((one, other) => one.step - other.step);
  if (JSON.stringify(seen) !== JSON.stringify(view)) yield `the scan at ${startMs} is no one view`;
  for (const { endMs, id, outcome, sent } of calls) {
    const isDue = outcome === 'confirmed' && typeof sent !== 'string' && endMs < startMs;
    if (isDue && !seen.some((each) => each.id === id)) yield `the scan at ${startMs} lacks ${id}`;
  }
}
