// Sends the writes of a namespace in the order in which they were called, although an asynchronous
// schema may finish its checks in any order.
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

/** As long as a request may take by default. */
const DEFAULT_MS = 10_000;

export class WriteOrder {
  readonly #clock: Clock;
  /** By namespace, while one of its writes has not been sent yet. */
  readonly #orders = new Map<string, SendOrder>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** True while a write of this namespace waits. */
  isBusy(namespace: string): boolean {
    return this.#orders.size > 0 && this.#orders.get(namespace)?.isBusy === true;
  }

  send<T, O extends WaitOptions, R>(write: OrderedWrite<T, O, R>): Promise<R> {
    const { call, checked, namespace, options, send } = write;
    const order = this.#orders.get(namespace) ?? new SendOrder();
    if (!order.isBusy && !isThenable(checked)) return send(checked, options);
    const clock = this.#clock;
    const { signal, timeoutMs = DEFAULT_MS } = options ?? {};
    const dueMs = clock.now() + timeoutMs;
    const prepare = async (earlier: Promise<unknown>) => {
      const ready = Promise.all([checked, earlier]);
      // If the signal is aborted already, nothing else handles a rejection of this promise.
      ready.catch(() => undefined);
      const cause = () => new Error('the schema is checking this value, or an earlier one');
      const limits = { clock, cause, outcome: 'not-applied' } as const;
      return (await withWaitOptions(call, { signal, timeoutMs }, limits, () => ready))[0];
    };
    const sendInTime = (prepared: T) => {
      const leftMs = Math.max(1, Math.ceil(dueMs - clock.now()));
      return send(prepared, options?.timeoutMs ? { ...options, timeoutMs: leftMs } : options);
    };
    this.#orders.set(namespace, order);
    return order.send(prepare, sendInTime).finally(() => {
      if (this.#orders.get(namespace)?.isBusy === false) this.#orders.delete(namespace);
    });
  }
}
