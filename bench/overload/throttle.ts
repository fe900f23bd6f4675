// Gives processes a share of a core, much as the CPU quota of a container does: each runs for that
// share of every period, and is stopped for the rest.

const PERIOD_MS = 100;

/**
 * Returns the function that ends the throttling. The periods of the processes are staggered, like
 * those of containers on different machines.
 */
export function throttle(pids: readonly number[], share: number): () => void {
  const timers = new Map<number, NodeJS.Timeout>();
  const stop = (pid: number, forMs: number) => {
    signal(pid, 'SIGSTOP');
    timers.set(pid, setTimeout(run, forMs, pid));
  };
  const run = (pid: number) => {
    signal(pid, 'SIGCONT');
    timers.set(pid, setTimeout(stop, share * PERIOD_MS, pid, (1 - share) * PERIOD_MS));
  };
  for (const [at, pid] of pids.entries()) stop(pid, (at * PERIOD_MS) / pids.length);
  return () => {
    for (const [pid, timer] of timers) {
      clearTimeout(timer);
      signal(pid, 'SIGCONT');
    }
  };
}

function signal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name);
  } catch (error) {
    // `ProcessGroup.check` reports a process that has ended, with its log.
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}
