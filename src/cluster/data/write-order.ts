// Sends the writes of a namespace in the order in which they were called, although an asynchronous
// schema may finish its checks in any order.
import type { Clock, WaitOptions } from '../../contracts/index.ts';
import { isThenable, withWaitOptions } from '../../host/index.ts';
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
  /** By namespace: resolves when all its writes so far were sent or refused. */
  readonly #queues = new Map<string, Promise<unknown>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  send<T, O extends WaitOptions, R>(write: OrderedWrite<T, O, R>): Promise<R> {
    const { call, checked, namespace, options, send } = write;
    const before = this.#queues.get(namespace);
    if (before === undefined && !isThenable(checked)) return send(checked, options);
    const clock = this.#clock;
    const { signal, timeoutMs = DEFAULT_MS } = options ?? {};
    const dueMs = clock.now() + timeoutMs;
    const ready = Promise.all([checked, before]);
    // A call that is aborted already does not look at it.
    ready.catch(() => undefined);
    const cause = () => new Error('the schema is checking this value, or an earlier one');
    const limits = { clock, cause, outcome: 'not-applied' } as const;
    const sent = withWaitOptions(call, { signal, timeoutMs }, limits, () => ready).then(([own]) => {
      const leftMs = Math.max(1, Math.ceil(dueMs - clock.now()));
      const left = options?.timeoutMs === undefined ? options : { ...options, timeoutMs: leftMs };
      return { result: send(own, left) };
    });
    const queue = Promise.allSettled([before, sent]).then(() => {
      if (this.#queues.get(namespace) === queue) this.#queues.delete(namespace);
    });
    this.#queues.set(namespace, queue);
    return sent.then(({ result }) => result);
  }
}
