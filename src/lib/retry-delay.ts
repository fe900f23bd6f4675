// How long to wait before the next attempt. The longest delay doubles each time, and the real one
// is anywhere below it, so that many clients do not come back at once.

export interface RetryDelays {
  /** The longest delay after the first failure, in ms. */
  readonly firstMs: number;
  /** No delay is longer, in ms. */
  readonly maxMs: number;
}

/** `failures` counts from 1. `random` is from 0 to 1. */
export function retryDelayMs(
  failures: number,
  { firstMs, maxMs }: RetryDelays,
  random: number,
): number {
  return Math.ceil(random * Math.min(maxMs, firstMs * 2 ** Math.min(failures - 1, 30)));
}
