import type { SyncWaitOptions, TableSync } from 'coxswain/databases';

/** Waits like `caughtUp`, for a test that goes on to look at what the target lacks. */
export function drained(
  sync: Pick<TableSync, 'caughtUp'>,
  options?: SyncWaitOptions,
): Promise<void> {
  return sync.caughtUp(options).catch((error) => {
    if (error.code !== 'ERR_INCOMPLETE') throw error;
  });
}
