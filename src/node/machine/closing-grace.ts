// Before a member closes, users of its state machine get a moment to clean up: the holder of a lock
// stops its work and releases the lock, so that the next one need not wait for the lease to end.
import type { Clock, Logger, StateMachine } from '../../contracts/index.ts';
import { isThenable, pause, systemClock, whenAborted } from '../../host/index.ts';

export interface GraceParts {
  readonly stateMachine: Pick<StateMachine<never, unknown>, 'memberClosing'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Returns undefined if there is nothing to wait for. The promise never rejects. */
export function closingGrace(
  { clock, logger, stateMachine }: GraceParts,
  limitMs: number,
  signal: AbortSignal | undefined,
): Promise<void> | undefined {
  const failed = (err: unknown) => {
    logger.error({ err }, 'the state machine threw when its member began to close');
  };
  let cleanup: unknown;
  try {
    cleanup = stateMachine.memberClosing?.();
  } catch (error) {
    failed(error);
  }
  if (!isThenable(cleanup)) return undefined;
  const done = Promise.resolve(cleanup).then(() => undefined, failed);
  if (signal?.aborted === true) return undefined;
  return waitAtMost(done, clock, limitMs, signal);
}

/** Resolves when `done` has, when the limit has passed, or when `signal` aborts. */
export async function waitAtMost(
  done: Promise<unknown>,
  clock: Clock,
  limitMs: number,
  signal: AbortSignal | undefined,
): Promise<void> {
  const over = new AbortController();
  const leave = whenAborted(signal, () => over.abort());
  // A test that closes a member may never move its manual clock again, so real time counts too.
  const limits = [...new Set([clock, systemClock])].map((each) =>
    pause(each, limitMs, over.signal),
  );
  await Promise.race([done, ...limits]).finally(() => {
    leave();
    over.abort();
  });
}
