// The application that every process runs: it writes, reads, takes turns at one lock, holds a lock
// of its own, runs a recurring job, and sends and consumes messages. It records what has worked.
import { defineMachine, type GivenContext } from 'coxswain';
import type { Cluster } from 'coxswain/cluster';
import type { Clock } from '../../src/contracts/index.ts';
import { pause } from '../../src/host/index.ts';

const Post = defineMachine({
  state: () => ({ sent: 0 }),
  commands: {
    send(post, id: string, { enqueue }: GivenContext) {
      post.sent++;
      enqueue('letter', id);
    },
  },
  outbox: { letter: {} },
});

/** A machine with an asynchronous `apply`, which never ends once `isStuck` returns true. */
const counter = (isStuck: () => boolean) => () => {
  let count = 0;
  return {
    apply: async (_: 1) => (isStuck() ? new Promise<number>(() => undefined) : ++count),
    snapshot: () => [Buffer.from(String(count))],
    async restore(chunks: AsyncIterable<Uint8Array>) {
      for await (const chunk of chunks) count = Number(Buffer.from(chunk).toString());
    },
  };
};

export const machinesOf = (isStuck: () => boolean) => ({ post: Post, counter: counter(isStuck) });

export type Application = Cluster<ReturnType<typeof machinesOf>>;

/** Something that has worked, or that a process has tried. */
export interface Observation {
  readonly what: 'write' | 'read' | 'turn' | 'job' | 'sent' | 'delivered' | 'lock-lost';
  readonly process: string;
  readonly startMs: number;
  readonly endMs: number;
  readonly hasWorked: boolean;
  readonly message?: string;
  /** For a job: how far its planned time was ahead of the true time. */
  readonly earlyMs?: number;
}

const JOB_EVERY_MS = 5000;
const PAUSE_MS = 800;
/** Turns are long enough for a queue to form. */
const TURN_MS = 500;

export class Workload {
  readonly observations: Observation[] = [];
  readonly #clock: Clock;
  readonly #stopping = new AbortController();
  #messages = 0;

  /** `clock` shows the true time. */
  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves once the process holds its own lock. */
  async start(process: string, cluster: Application): Promise<void> {
    const clock = this.#clock;
    const note = (what: Observation['what'], more: Partial<Observation> = {}) => {
      const times = { startMs: clock.now(), endMs: clock.now() };
      this.observations.push({ what, process, ...times, hasWorked: true, ...more });
    };
    const signal = AbortSignal.any([this.#stopping.signal, cluster.signal]);
    const repeat = async (
      pauseMs: number,
      what: Observation['what'] | undefined,
      call: () => unknown,
    ) => {
      while (!signal.aborted) {
        const startMs = clock.now();
        const hasWorked = await Promise.resolve(call()).then(
          () => true,
          () => false,
        );
        if (what !== undefined && !signal.aborted) note(what, { startMs, hasWorked });
        await pause(clock, pauseMs, signal);
      }
    };
    const keys = cluster.keys<number>('work');
    const own = await cluster.locks.acquire(`own-${process}`);
    own.signal.addEventListener('abort', () => {
      if (!signal.aborted) note('lock-lost');
      void own.release();
    });
    const takeTurn = () => {
      note('turn');
      return pause(clock, TURN_MS, signal);
    };
    const send = async () => {
      const message = `${process}-${++this.#messages}`;
      await cluster.machines.post.send(message);
      note('sent', { message });
    };
    void repeat(PAUSE_MS, 'write', () => keys.set(process, clock.now()));
    void repeat(2 * PAUSE_MS, 'read', () => keys.get(process));
    void repeat(PAUSE_MS, undefined, () => cluster.locks.run('turn', takeTurn, { signal }));
    void repeat(5 * PAUSE_MS, undefined, send);
    if (cluster.node !== undefined) {
      void repeat(5 * PAUSE_MS, undefined, () => cluster.machines.counter.propose(1));
    }
    cluster.every('beat', JOB_EVERY_MS, (dueAt) => {
      note('job', { earlyMs: dueAt.getTime() - clock.wallMs() });
    });
    cluster.consume('post', 'letter', (message) => note('delivered', { message: String(message) }));
  }

  stop(): void {
    this.#stopping.abort();
  }
}
