// Notices uncaught exceptions, without changing what the process does about them.

let count: number | undefined;

/** The number of uncaught exceptions since the first call. */
export function uncaughtErrors(): number {
  if (count !== undefined) return count;
  count = 0;
  process.on('uncaughtExceptionMonitor', () => {
    count = uncaughtErrors() + 1;
  });
  return count;
}
