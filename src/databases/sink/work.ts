// Lets one algorithm drive all three databases. An SQLite transaction must begin and end within one
// call, while PostgreSQL and MySQL return promises. So the algorithm is a generator that yields the
// result of each call, and its runner awaits that result or passes it straight back.

/** The result of a call to a dialect. */
export type DialectResult<T> = T | Promise<T>;

export type SinkWork<T> = Generator<unknown, T, unknown>;

/** `yield* wait(result)` stands for `await result`. */
export function* wait<T>(result: DialectResult<T>): SinkWork<T> {
  return (yield result) as T;
}

export async function runAsync<T>(work: SinkWork<T>): Promise<T> {
  let next = work.next();
  while (next.done !== true) {
    next = await Promise.resolve(next.value).then(
      (value) => work.next(value),
      (error: unknown) => work.throw(error),
    );
  }
  return next.value;
}

/** Runs work whose calls never return promises. */
export function runSync<T>(work: SinkWork<T>): T {
  let next = work.next();
  while (next.done !== true) next = work.next(next.value);
  return next.value;
}
