// Pools resources that are slow to create, such as connections. The package tarn counts them and
// queues the callers; this file validates them and limits their age.
import type { Pool } from 'tarn';
import type { Clock } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import {
  HostMistakes,
  silentLogger,
  systemClock,
  whenAborted,
  withDeadline,
} from '../../host/index.ts';
import {
  checkArgument,
  checkOptions,
  FUNCTION,
  MILLISECONDS,
  type Rules,
  SIGNAL,
  TIMER_CLOCK,
  wholeNumber,
} from '../../lib/check-arguments.ts';
import { wasClosed } from '../../lib/error-helpers.ts';
import { missingPeer } from '../../lib/missing-peer.ts';
import { abortedBefore, fieldOf, throwIfAborted } from '../resilience/waiting.ts';

/** The options of `ResourcePool.create`. */
export interface ResourcePoolOptions<R> {
  /** Creates a resource, such as a connection. */
  readonly create: () => R | PromiseLike<R>;
  /** Destroys a resource that the pool no longer uses. */
  readonly destroy: (resource: R) => unknown;
  /**
   * Checks that a resource still works, before each use but the first. A resource is destroyed if
   * this returns false, throws, or takes 5 seconds. Default: no validation.
   */
  readonly validate?: (resource: R) => boolean | PromiseLike<boolean>;
  /** The number of resources that are kept even when they are idle. Default 0. */
  readonly min?: number;
  /** The maximum number of resources. Default 10. */
  readonly max?: number;
  /** How long a resource may be idle before it is destroyed, in ms. Default 30 000. */
  readonly idleMs?: number;
  /**
   * The age after which a resource is not used again, in ms. Default: no limit.
   */
  readonly maxAgeMs?: number;
  /** How long to wait for a resource, in ms. Default 30 000. */
  readonly waitMs?: number;
  /** Default: the system clock. Idle times and waits always use the system clock. */
  readonly clock?: Pick<Clock, 'now' | 'after'>;
}

/** Wraps a resource, because tarn waits for ever for a falsy one. */
interface PooledResource<R> {
  readonly resource: R;
  readonly createdMs: number;
  isNew: boolean;
  isBad: boolean;
}

const VALIDATE_MS = 5000;
const DEFAULT_WAIT_MS = 30_000;

const RULES: Rules = {
  create: FUNCTION,
  destroy: FUNCTION,
  validate: FUNCTION,
  min: wholeNumber(0, 100_000),
  max: wholeNumber(1, 100_000),
  idleMs: MILLISECONDS,
  maxAgeMs: MILLISECONDS,
  waitMs: MILLISECONDS,
  clock: TIMER_CLOCK,
};

/** A pool of resources, each of which has one user at a time. It needs the package tarn 3. */
export class ResourcePool<R> implements AsyncDisposable {
  readonly #pool: Pool<PooledResource<R>>;
  readonly #validate: (resource: R) => boolean | PromiseLike<boolean>;
  readonly #isTimeout: (error: unknown) => boolean;
  /** One function for each waiting caller, which rejects its wait. */
  readonly #waiting = new Set<(error: Error) => void>();
  #closed: Promise<void> | undefined;

  /** Rejects with ERR_INVALID_OPTION for a wrong option, and when tarn is not installed. */
  static async create<R>(options: ResourcePoolOptions<R>): Promise<ResourcePool<R>> {
    const call = 'ResourcePool.create';
    checkOptions(call, options, RULES);
    checkArgument(`${call}: create`, options.create, FUNCTION);
    checkArgument(`${call}: destroy`, options.destroy, FUNCTION);
    const { clock = systemClock, create, destroy, maxAgeMs = Infinity, min = 0 } = options;
    const { idleMs = 30_000, max = Math.max(10, min), validate = () => true } = options;
    checkArgument(`${call}: max`, max, wholeNumber(Math.max(1, min)));
    const tarn = await import(/* turbopackOptional: true */ 'tarn').catch(
      missingPeer(call, 'tarn', 3),
    );
    const { waitMs = DEFAULT_WAIT_MS } = options;
    const mistakes = new HostMistakes(silentLogger);
    const pool = new tarn.Pool<PooledResource<R>>({
      min,
      max,
      idleTimeoutMillis: idleMs,
      acquireTimeoutMillis: waitMs,
      // A resource that is created too late for one caller still serves the next.
      createTimeoutMillis: Math.max(waitMs, DEFAULT_WAIT_MS),
      // tarn would pass a callback, which `create` could mistake for an option.
      create: async () => ({
        resource: await create(),
        createdMs: clock.now(),
        isNew: true,
        isBad: false,
      }),
      destroy: async ({ resource }) => {
        try {
          await destroy(resource);
        } catch (error) {
          mistakes.tell('a ResourcePool could not destroy a resource', error);
        }
      },
      validate: ({ createdMs, isBad }) => !isBad && clock.now() - createdMs < maxAgeMs,
      // Otherwise a caller waits for its full timeout while every `create` fails.
      propagateCreateError: true,
    });
    return new ResourcePool(pool, validate, (error) => error instanceof tarn.TimeoutError);
  }

  private constructor(
    pool: Pool<PooledResource<R>>,
    validate: (resource: R) => boolean | PromiseLike<boolean>,
    isTimeout: (error: unknown) => boolean,
  ) {
    this.#pool = pool;
    this.#isTimeout = isTimeout;
    this.#validate = validate;
  }

  /** How many resources are in use and idle, and how many callers wait for one. */
  get load(): { readonly used: number; readonly idle: number; readonly waiting: number } {
    const pool = this.#pool;
    return { used: pool.numUsed(), idle: pool.numFree(), waiting: pool.numPendingAcquires() };
  }

  /**
   * Runs the work with a valid resource, and returns the resource to the pool afterwards. Settles
   * like the work. Rejects with whatever `create` throws, with ERR_TIMEOUT after `waitMs`, with
   * ERR_ABORTED when `signal` aborts the wait, and with ERR_CLOSED.
   */
  async use<T>(
    work: (resource: R) => T | PromiseLike<T>,
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): Promise<T> {
    checkArgument('use: work', work, FUNCTION);
    checkOptions('use', options, { signal: SIGNAL });
    const { signal = new AbortController().signal } = options;
    for (;;) {
      const item = await this.#acquire(signal);
      try {
        // A new resource is not validated: if all of them failed, this would loop for ever.
        item.isBad = !(item.isNew || (await this.#works(item.resource, signal)));
        item.isNew = false;
        throwIfAborted('use', signal);
        if (!item.isBad) return await work(item.resource);
      } finally {
        // tarn destroys a bad one instead of giving it to the next caller.
        this.#pool.release(item);
      }
    }
  }

  /** Rejects the waiting callers, lets running work finish, and destroys all resources. */
  close(): Promise<void> {
    this.#closed ??= this.#pool.destroy().then(() => undefined);
    for (const reject of this.#waiting) reject(wasClosed('the ResourcePool'));
    return this.#closed;
  }

  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #acquire(signal: AbortSignal): Promise<PooledResource<R>> {
    throwIfAborted('use', signal);
    // A destroyed tarn pool would let callers wait until they time out.
    if (this.#closed !== undefined) throw wasClosed('the ResourcePool');
    const pending = this.#pool.acquire();
    const end = (error: Error) => pending.reject(error);
    const leave = whenAborted(signal, () => end(abortedBefore('use', signal.reason)));
    this.#waiting.add(end);
    try {
      return await pending.promise;
    } catch (error) {
      throw this.#isTimeout(error) ? tooLate(error) : error;
    } finally {
      leave();
      this.#waiting.delete(end);
      this.#letProcessEnd();
    }
  }

  async #works(resource: R, signal: AbortSignal): Promise<boolean> {
    const late = () => new Error('validating the resource timed out');
    const deadline = { clock: systemClock, ms: VALIDATE_MS, late, signal };
    try {
      return (await withDeadline(deadline, () => this.#validate(resource))) === true;
    } catch {
      return false;
    }
  }

  /** tarn looks for idle resources with a timer that keeps the process alive. */
  #letProcessEnd(): void {
    const timer = fieldOf(this.#pool, 'interval') as NodeJS.Timeout | null | undefined;
    timer?.unref?.();
  }
}

function tooLate(cause: unknown): CoxswainError {
  const message = 'no resource of the pool was free in time, or one could not be created';
  return new CoxswainError('ERR_TIMEOUT', message, {
    cause,
    outcome: 'not-applied',
    retryable: true,
  });
}
