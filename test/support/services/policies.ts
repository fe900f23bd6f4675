// Work and errors for tests of policies.
import { CoxswainError } from 'coxswain';

/** Work that ends when the test says so. */
export function deferred<T = string>() {
  let resolve: (value: T) => void = () => undefined;
  let reject: (error: unknown) => void = () => undefined;
  const promise = new Promise<T>((done, failed) => {
    resolve = done;
    reject = failed;
  });
  return { promise, resolve, reject };
}

export function failure(details = {}) {
  return new CoxswainError('ERR_NO_LEADER', 'no leader', {
    outcome: 'not-applied',
    retryable: true,
    ...details,
  });
}

/** The error of a promise that must reject. */
export function errorOf(promise) {
  return promise.then(
    (value) => {
      throw new Error(`resolved with ${value}`);
    },
    (error) => error,
  );
}

/** The codes of errors, and the values of successes, in order. */
export async function results(promises) {
  const settled = await Promise.allSettled(promises);
  return settled.map(({ reason, value }) => value ?? reason.code ?? reason.message);
}
