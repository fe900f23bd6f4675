// The disk as one process sees it. Every call passes the hook, and no call is answered after the
// process has ended.

/** A call to a `SimulatedDisk`, as its hook sees it. */
export interface DiskCall {
  readonly name:
    | 'makeFolder'
    | 'list'
    | 'open'
    | 'rename'
    | 'remove'
    | 'syncFolder'
    | 'freeBytes'
    | 'size'
    | 'read'
    | 'write'
    | 'sync'
    | 'truncate'
    | 'close'
    | 'lockFolder'
    | 'unlockFolder'
    | 'openDatabase'
    | 'put'
    | 'get'
    | 'clear'
    | 'closeDatabase';
  readonly path: string;
}

/**
 * Called for each call of the disk, before it has any effect (`begin`), and before its caller gets
 * the answer (`end`). The disk waits for the promise that it returns, so the hook can make the disk
 * slow. If it throws, the call fails with that error. It may also end the process, or cut the
 * power.
 */
export type DiskHook = (call: DiskCall, when: 'begin' | 'end') => PromiseLike<void> | undefined;

export class Process {
  isOver = false;
  readonly #hook: DiskHook | undefined;

  constructor(hook: DiskHook | undefined) {
    this.#hook = hook;
  }

  async call<T>(name: DiskCall['name'], path: string, work: () => T): Promise<T> {
    const call = { name, path };
    await this.#pass(call, 'begin');
    const value = work();
    await this.#pass(call, 'end');
    return value;
  }

  #pass(call: DiskCall, when: 'begin' | 'end'): PromiseLike<void> | undefined {
    const waited = this.isOver ? undefined : this.#hook?.(call, when);
    if (this.isOver) return never();
    return waited?.then(() => (this.isOver ? never() : undefined));
  }
}

/** A new promise for each call, so that nothing keeps its callers in memory. */
function never(): Promise<void> {
  return new Promise(() => undefined);
}
