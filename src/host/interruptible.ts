// Ends async generators that are waiting. The `return()` of a generator only takes effect when its
// current `await` has ended, which may never happen.
import { whenAborted } from './when-aborted.ts';

type Generator<T> = AsyncGenerator<T, void, undefined>;
type GeneratorStep<T> = ReturnType<Generator<T>['next']>;

/** `interrupt` must end whatever `generator` waits for. After that the generator ends. */
export class Interruptible<T> implements AsyncGenerator<T, void, undefined> {
  readonly #generator: Generator<T>;
  readonly #interrupt: () => void;
  #isOver = false;

  constructor(generator: Generator<T>, interrupt: () => void) {
    this.#generator = generator;
    this.#interrupt = interrupt;
  }

  next(): GeneratorStep<T> {
    return this.#generator.next().catch((error: unknown) => {
      // The caller has ended the generator, so the error of the interrupted wait is of no interest.
      if (this.#isOver) return { done: true, value: undefined };
      throw error;
    });
  }

  return(): GeneratorStep<T> {
    this.#end();
    return this.#generator.return();
  }

  throw(error: unknown): GeneratorStep<T> {
    this.#end();
    return this.#generator.throw(error);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  [Symbol.asyncDispose](): PromiseLike<void> {
    return this.return().then(() => undefined);
  }

  #end(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#interrupt();
  }
}

/**
 * A signal for the calls that a generator waits for. It is aborted by `abort` and, during a call,
 * by the signal of the generator's caller. Between calls there is no listener on that signal, which
 * may live much longer than the generator.
 */
export class Interrupt {
  readonly #controller = new AbortController();
  readonly #callers: AbortSignal | undefined;

  constructor(callers: AbortSignal | undefined) {
    this.#callers = callers;
  }

  abort(): void {
    this.#controller.abort();
  }

  during<T extends { then: (done: () => void, failed: () => void) => unknown }>(
    call: (signal: AbortSignal) => T,
  ): T {
    const leave = whenAborted(this.#callers, () => this.abort());
    const result = call(this.#controller.signal);
    result.then(leave, leave);
    return result;
  }
}
