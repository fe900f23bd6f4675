// Finds the promises that a synchronous function creates, even if the function drops them.
//
// V8's promise hook slows down every promise in the process, most of all while the hook is set.
// Setting the hook has a cost too. So one watch serves many calls, and its owner then stops it.

interface Watching {
  /** The promises that the running function has created. Undefined if no function is watched. */
  promises: Set<Promise<unknown>> | 'none yet' | undefined;
}

/** A member and its machine may come from two copies of this library. */
const WATCHING = Symbol.for('coxswain.promises');
const shared = globalThis as { [WATCHING]?: Watching };
shared[WATCHING] ??= { promises: undefined };
const watching = shared[WATCHING];

/** Is loaded at the first use. Null in a runtime without promise hooks, such as Bun or Deno. */
let hooks: { onInit(hook: typeof notePromise): unknown } | null | undefined;

export class PromiseWatch {
  /** True if the last function has created a promise. */
  hasFound = false;
  #stop: (() => void) | undefined;

  /** Gives each promise a handler, because an unhandled rejection would end the process. */
  run<R>(watched: () => R): R {
    this.#stop ??= setHook();
    const outer = swap('none yet');
    try {
      return watched();
    } finally {
      const promises = swap(outer);
      this.hasFound = typeof promises === 'object';
      if (typeof promises === 'object') for (const each of promises) each.catch(() => undefined);
    }
  }

  stop(): void {
    this.#stop?.();
    this.#stop = undefined;
  }
}

/** Runs code that does not belong to the watched function, such as an asynchronous logger. */
export function unwatched(run: () => void): void {
  const outer = swap(undefined);
  try {
    run();
  } finally {
    swap(outer);
  }
}

function swap(next: Watching['promises']): Watching['promises'] {
  const { promises } = watching;
  watching.promises = next;
  return promises;
}

function notePromise(promise: Promise<unknown>): void {
  if (watching.promises === 'none yet') watching.promises = new Set();
  watching.promises?.add(promise);
}

function setHook(): (() => void) | undefined {
  if (hooks === undefined) hooks = process.getBuiltinModule('node:v8').promiseHooks ?? null;
  try {
    return hooks?.onInit(notePromise) as (() => void) | undefined;
  } catch (error) {
    if (Object(error).code !== 'ERR_NOT_IMPLEMENTED') throw error;
    hooks = null;
    return undefined;
  }
}
