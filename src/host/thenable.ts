// Tells promises, and objects that behave like them, from other values.

export function isThenable<T>(value: T | PromiseLike<T>): value is PromiseLike<T> {
  return (
    typeof value === 'object' &&
    value !== null &&
    'then' in value &&
    typeof value.then === 'function'
  );
}

/** Waits only for a promise, so that a synchronous machine delays no entry. */
export function andThen<T, U>(
  value: T | PromiseLike<T>,
  next: (value: T) => U | PromiseLike<U>,
): U | PromiseLike<U> {
  return isThenable(value) ? value.then(next) : next(value);
}

export type Eventually<T> = T | PromiseLike<T>;

/** Maps the items one after another, and returns a promise only if `map` does. */
export function inOrder<T, U>(
  items: readonly T[],
  map: (item: T) => Eventually<U>,
  results: U[] = [],
): Eventually<U[]> {
  while (results.length < items.length) {
    const result = map(items[results.length] as T);
    if (isThenable(result)) return result.then((last) => inOrder(items, map, [...results, last]));
    results.push(result);
  }
  return results;
}
