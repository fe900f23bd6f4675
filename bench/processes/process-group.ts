// The processes of one row. They end together, whatever happens.
import { readdirSync, readFileSync } from 'node:fs';
import { BenchProcess } from './bench-process.ts';

/** The unit in which Linux counts processor time. */
const TICKS_PER_SECOND = 100;

export class ProcessGroup {
  readonly #all: BenchProcess[] = [];
  readonly #cleanups: (() => unknown)[] = [];

  start(command: string, args: readonly string[]): BenchProcess {
    return this.#add(new BenchProcess(command, args));
  }

  /** Starts another project's program, which does not end by itself. */
  startGuarded(command: string, args: readonly string[]): BenchProcess {
    return this.#add(BenchProcess.guarded(command, args));
  }

  /**
   * The processor time of all processes until now, except for one; NaN where there is no /proc.
   */
  cpuUs(except?: BenchProcess): number {
    const counted = this.#all.filter((each) => each !== except);
    return counted.reduce((sum, { pid }) => sum + cpuUsOf(pid), 0);
  }

  /** Throws if one of them has ended: the others have less to do then. */
  check(): void {
    const ended = this.#all.find((each) => each.hasEnded);
    if (ended !== undefined) throw new Error(`a process has ended: ${ended.log}`);
  }

  async end(): Promise<void> {
    await Promise.all(this.#all.map((each) => each.end()));
    for (const cleanUp of this.#cleanups.splice(0).reverse()) await cleanUp();
  }

  /** Is called after the processes have ended, the last one first. */
  atEnd(cleanUp: () => unknown): void {
    this.#cleanups.push(cleanUp);
  }

  #add(started: BenchProcess): BenchProcess {
    this.#all.push(started);
    return started;
  }
}

/**
 * Linux has two counts, and either can be too low. That of the process is rounded down to ticks,
 * which is too coarse for an idle server. Those of its threads are exact, but end with them.
 */
export function cpuUsOf(pid: number): number {
  try {
    const [, fields = ''] = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ');
    const [user, system] = fields.split(' ').slice(11, 13).map(Number);
    const processUs = (((user ?? Number.NaN) + (system ?? Number.NaN)) / TICKS_PER_SECOND) * 1e6;
    const threadsUs = readdirSync(`/proc/${pid}/task`).map((id) => threadCpuUs(pid, id));
    return Math.max(
      processUs,
      threadsUs.reduce((sum, us) => sum + us, 0),
    );
  } catch {
    return Number.NaN;
  }
}

/** Zero if the thread has just ended, or the kernel does not count. */
function threadCpuUs(pid: number, thread: string): number {
  try {
    return (
      Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'), 10) / 1000
    );
  } catch {
    return 0;
  }
}
