// Jobs that return writes: a recurring one without `catchUp`, and calls of `once`. Some of them
// always fail.
import type { Cluster, OwnMachines } from '../../../../src/cluster/index.ts';
import { whenAborted } from '../../../../src/host/index.ts';
import type { Write } from '../../../../src/kv/index.ts';
import { type JobAttempt, NEVER } from '../history.ts';
import type { HostProcess } from '../world/host-process.ts';

const NAMESPACE = 'chores';
const EVERY_MS = 60_000;
/** A run is long enough for faults and deploys to hit it. */
const RUN_MS = 15_000;
/** All calls of `once` within this time use the same name. */
const NAME_MS = 20_000;
const SHORT_MS = 200;

export class WritingJobs {
  readonly #process: HostProcess;
  readonly #cluster: Cluster<OwnMachines>;

  /** The process must have opened its cluster. */
  constructor(process: HostProcess) {
    this.#process = process;
    this.#cluster = process.cluster as Cluster<OwnMachines>;
  }

  schedule(): void {
    const { world } = this.#process;
    const work = (dueAt: Date, { signal }: { signal: AbortSignal }) => {
      const dueMs = dueAt.getTime();
      const nextMs = world.now + dueMs + EVERY_MS - world.clock.wallMs();
      const isRefused = (dueMs / EVERY_MS + world.plan.seed) % 3 === 0;
      const ms = isRefused ? SHORT_MS : RUN_MS;
      return this.#work({ id: `run ${dueMs}`, nextMs }, ms, isRefused, signal);
    };
    this.#cluster.every('chore', EVERY_MS, work, { catchUp: false });
  }

  async runOnce(): Promise<void> {
    const { loop, world } = this.#process;
    const startMs = world.now;
    const id = `once ${Math.floor(startMs / NAME_MS)}`;
    const work = ({ signal }: { signal: AbortSignal }) =>
      this.#work({ id }, SHORT_MS, loop.random() < 0.3, signal);
    try {
      await this.#cluster.locks.once(id, work, { signal: this.#cluster.signal });
      world.history.doneJobs.push({ id, startMs, endMs: world.now });
    } catch (error) {
      if (!String(error).includes('its writes were refused')) throw error;
    }
  }

  async #work(
    what: Pick<JobAttempt, 'id' | 'nextMs'>,
    ms: number,
    isRefused: boolean,
    signal: AbortSignal,
  ): Promise<readonly Write[]> {
    const { ended, host, world } = this.#process;
    const span = { host: host.id, startMs: world.now, endMs: NEVER };
    const attempt: JobAttempt = { ...what, ...span, end: undefined, isInterrupted: false };
    world.history.jobAttempts.push(attempt);
    const stop = new AbortController();
    const listeners = [signal, ended].map((each) => whenAborted(each, () => stop.abort()));
    await this.#process.wait(ms, stop.signal);
    for (const remove of listeners) remove();
    attempt.endMs = world.now;
    const result = isRefused ? 'threw' : 'returned';
    attempt.end = ended.aborted ? 'died' : signal.aborted ? 'aborted' : result;
    // Closing also interrupts an attempt whose transaction is still under way.
    const leave = whenAborted(this.#cluster.signal, () => {
      attempt.isInterrupted = !ended.aborted;
    });
    void this.#process.wait(1000).then(leave);
    const write = { namespace: NAMESPACE, key: what.id, content: Buffer.from('1') };
    return isRefused ? [write, { namespace: NAMESPACE, key: 'missing', delete: true }] : [write];
  }
}

export async function readJobWrites(cluster: Cluster<OwnMachines>): Promise<Map<string, number>> {
  const writes = new Map<string, number>();
  for await (const { key, version } of cluster.keys(NAMESPACE).list()) writes.set(key, version);
  return writes;
}
