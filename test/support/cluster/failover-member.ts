// A member in a process of its own, from any build, whose state is the last written number.
// Its parent calls the functions of `tasks`. Times are from the clock that all processes share.
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Clock, Member } from 'coxswain';
import type { Certificates } from 'coxswain/tcp';
import { Rerouted } from '../../../tools/chaos/rerouted.ts';
import { importFrom } from '../../../tools/upgrade/builds.ts';

export interface FailoverSetup {
  /** The folder of the build. */
  readonly build: string;
  readonly id: string;
  readonly data: string;
  readonly bootstrap: readonly Member[];
  readonly routes: Readonly<Record<string, string>>;
  readonly tls: Certificates | undefined;
}

export type FailoverTasks = typeof tasks;

const { bootstrap, build, data, id, routes, tls }: FailoverSetup = JSON.parse(
  process.argv[2] ?? '',
);
const { RaftNode } = await importFrom<typeof import('coxswain')>(build, '.');
const { FileStorage } = await importFrom<typeof import('coxswain/file')>(build, 'file');
const { TcpTransport } = await importFrom<typeof import('coxswain/tcp')>(build, 'tcp');
const sharedMs = () => Number(process.hrtime.bigint()) / 1e6;

let pace = { sinceMs: 0, shownMs: 0, slowness: 1 };
const wallOffsetMs = Date.now() - sharedMs();
const clock: Clock = {
  now: () => pace.shownMs + (sharedMs() - pace.sinceMs) / pace.slowness,
  wallMs: () => Math.floor(clock.now() + wallOffsetMs),
  soon: (run) => void setImmediate(run),
  after: (ms, run) => {
    const timer = setTimeout(run, Math.min(ms * pace.slowness, 2 ** 31 - 1));
    return () => clearTimeout(timer);
  },
};

let value = 0;
const node = await RaftNode.open<number, number, void, number>({
  cluster: 'failover',
  id,
  address: bootstrap.find((member) => member.id === id)?.address ?? '',
  bootstrap,
  clock,
  checkInvariants: true,
  storage: await FileStorage.open(data),
  transport: new Rerouted(new TcpTransport(tls ? { tls } : { insecure: true }), routes),
  stateMachine: {
    apply: (next) => (value = next),
    query: () => value,
    snapshot: () => [],
    restore() {},
  },
});

/** The latest lease read that was answered, by its value: when it began. */
const readMs: Record<number, number> = {};
let work = { isRunning: false, endedMs: 0 };

async function readByLease(): Promise<void> {
  for (; ; await sleep(1)) {
    const beganMs = sharedMs();
    const read = node.read(undefined, { consistency: 'lease', timeoutMs: 100 });
    const found = await read.catch(() => undefined);
    if (found !== undefined) readMs[found] = beganMs;
  }
}

const tasks = {
  status: () => ({ ...node.status(), readMs, work }),
  handOver: (to: string) => node.transferLeadership(to),
  /** Resolves with the time of the confirmation. */
  async write(next: number): Promise<number> {
    const session = await node.openSession({ timeoutMs: 60_000 });
    await session.propose(next, { timeoutMs: 60_000 });
    return sharedMs();
  },
  readByLease: () => void readByLease(),
  lead: () =>
    void node.whileLeader(async ({ signal }) => {
      work = { isRunning: true, endedMs: 0 };
      await once(signal, 'abort');
      work = { isRunning: false, endedMs: sharedMs() };
    }),
  /** From now on the node's clock runs so many times slower. */
  slowDown(slowness: number): void {
    pace = { shownMs: clock.now(), sinceMs: sharedMs(), slowness };
  },
};

process.once('disconnect', () => process.exit());
process.on('message', async ([name, argument]: [keyof FailoverTasks, never]) => {
  try {
    process.send?.({ result: await tasks[name](argument) });
  } catch (error) {
    process.send?.({ error: String(error) });
  }
});
process.send?.({});
