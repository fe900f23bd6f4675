// Sends the writes of a namespace in the order in which they were called, although an asynchronous
// schema may finish its checks in any order.
//
// A check may itself write a key, and await that write. Queued behind the write that is being
// checked, it would wait for itself. So the writes that a check makes have an order of their own.
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Clock, WaitOptions } from '../../contracts/index.ts';
import { isThenable, SendOrder, withWaitOptions } from '../../host/index.ts';
import type { MaybeAsync } from './value-schema.ts';

export interface OrderedWrite<T, O, R> {
  readonly call: string;
  readonly namespace: string;
  readonly options: O | undefined;
  readonly checked: MaybeAsync<T>;
  /** `options` has what is left of the time. */
  readonly send: (checked: T, options: O | undefined) => Promise<R>;
}

/** By namespace, while one of its writes has not been sent yet. */
type Orders = Map<string, SendOrder>;

/** The check of one value by a schema. */
interface Check {
  readonly orders: Orders;
  /** The check that has made the write of this value, if any. */
  readonly outer: Check | undefined;
  hasEnded: boolean;
}

/** As long as a request may take by default. */
const DEFAULT_MS = 10_000;

export class WriteOrder {
  readonly #clock: Clock;
  readonly #closing: AbortSignal | undefined;
  readonly #orders: Orders = new Map();
  readonly #callingCheck = new AsyncLocalStorage<Check>();

  constructor(clock: Clock, closing: AbortSignal | undefined) {
    this.#closing = closing;
    this.#clock = clock;
  }

  /** True while a write of this namespace waits. */
  isBusy(namespace: string): boolean {
    const orders = this.#checkOfCaller()?.orders ?? this.#orders;
    return orders.size > 0 && orders.get(namespace)?.isBusy === true;
  }

  /** Runs the check of a write. The writes that it makes do not wait for that write. */
  check<T>(run: () => MaybeAsync<T>): MaybeAsync<T> {
    const outer = this.#checkOfCaller();
    const check: Check = { orders: new Map(), outer, hasEnded: false };
    const end = () => {
      check.hasEnded = true;
    };
    let checked: MaybeAsync<T> | undefined;
    try {
      checked = this.#callingCheck.run(check, run);
      return checked;
    } finally {
      if (isThenable(checked)) checked.then(end, end);
      else end();
    }
  }

  send<T, O extends WaitOptions, R>(write: OrderedWrite<T, O, R>): Promise<R> {
    const { call, checked, namespace, options, send } = write;
    const orders = this.#checkOfCaller()?.orders ?? this.#orders;
    const order = orders.get(namespace) ?? new SendOrder();
    if (!order.isBusy && !isThenable(checked)) return send(checked, options);
    const clock = this.#clock;
    const { signal, timeoutMs = DEFAULT_MS } = options ?? {};
    const dueMs = clock.now() + timeoutMs;
    const prepare = async (earlier: Promise<unknown>) => {
      const ready = Promise.all([checked, earlier]);
      // If the signal is aborted already, nothing else handles a rejection of this promise.
      ready.catch(() => undefined);
      const cause = () => new Error('the schema is checking this value, or an earlier one');
      const limits = { clock, closing: this.#closing, cause, outcome: 'not-applied' } as const;
      return (await withWaitOptions(call, { signal, timeoutMs }, limits, () => ready))[0];
    };
    const sendInTime = (prepared: T) => {
      const leftMs = Math.max(1, Math.ceil(dueMs - clock.now()));
      return send(prepared, options?.timeoutMs ? { ...options, timeoutMs: leftMs } : options);
    };
    orders.set(namespace, order);
    return order.send(prepare, sendInTime).finally(() => {
      if (orders.get(namespace)?.isBusy === false) orders.delete(namespace);
    });
  }

  /** A timer that a check has set may outlive the check, and then writes like any other code. */
  #checkOfCaller(): Check | undefined {
    let check = this.#callingCheck.getStore();
    while (check?.hasEnded === true) check = check.outer;
    return check;
  }
}
