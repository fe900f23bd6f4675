// The processes of a test cluster, their disks, and the network between them. It never moves the
// clock, so a simulation can strike while its calls are under way.
import type { OwnMachines } from '../../cluster/index.ts';
import type { Clock, Logger } from '../../contracts/index.ts';
import { MemoryNetwork } from '../../memory/index.ts';
import { Barrier } from './barrier.ts';
import { MemoryDisk } from './memory-disk.ts';
import { MemoryEndpoint } from './memory-endpoint.ts';
import { type MemberParts, TestProcess } from './test-process.ts';

type MemberOptions = Pick<
  MemberParts,
  | 'backups'
  | 'consistency'
  | 'holdVersions'
  | 'lockTtlMs'
  | 'memoryBytes'
  | 'node'
  | 'readLeaseMs'
  | 'replaceAfterMs'
  | 'settings'
  | 'snapshotParts'
>;

export interface WorldOptions {
  readonly size: number;
  readonly workers: number;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly seed: number;
  readonly member: MemberOptions;
}

const MAX_FRAME_BYTES = 2 ** 30;

export class ClusterWorld {
  readonly memberIds: readonly string[];
  readonly workerIds: readonly string[];
  readonly network: MemoryNetwork;
  /** The processes that run, or are stopping. */
  readonly running: Map<string, TestProcess> = new Map();
  readonly disks: Map<string, MemoryDisk> = new Map();
  /** By process: how far its wall clock is ahead, in ms. */
  readonly clockOffsets: Map<string, number> = new Map();
  readonly #options: WorldOptions;
  readonly #isolated = new Set<string>();
  readonly #crashed = new Set<Promise<void>>();
  #starts = 0;
  /** Exists while all members close. */
  #closing: Barrier | undefined;

  constructor(options: WorldOptions) {
    const { clock, seed, size, workers } = options;
    this.#options = options;
    this.memberIds = Array.from({ length: size }, (_, at) => String.fromCharCode(97 + at));
    this.workerIds = Array.from({ length: workers }, (_, at) => `w${at + 1}`);
    this.network = new MemoryNetwork({ clock, seed, maxFrameBytes: MAX_FRAME_BYTES });
  }

  /** Rejects like `openCluster`. */
  async start(id: string, machines: OwnMachines): Promise<TestProcess> {
    const { clock, logger, member } = this.#options;
    const { memberIds: members, network } = this;
    const seed = (this.#options.seed % 2 ** 32) * 2 ** 20 + ++this.#starts;
    const offsetMs = () => this.clockOffsets.get(id) ?? 0;
    const parts = { id, members, machines, clock, offsetMs, logger, seed };
    let process: TestProcess;
    if (members.includes(id)) {
      const disk = this.disks.get(id) ?? new MemoryDisk();
      this.disks.set(id, disk);
      const closingTogether = () => this.#closing?.arrive(id);
      process = await TestProcess.member({ ...parts, ...member, disk, network, closingTogether });
    } else process = TestProcess.worker({ ...parts, ...member, endpointOf: this.#endpointOf });
    this.running.set(id, process);
    // A test may also close the `Cluster` itself, and a member may stop after a fault.
    const forget = () => this.#forget(process);
    process.cluster.signal.addEventListener('abort', () => void process.stop().then(forget));
    return process;
  }

  async stop(id: string): Promise<void> {
    const process = this.running.get(id);
    await process?.stop();
    if (process !== undefined) this.#forget(process);
  }

  /** The process can be started again at once. */
  crash(id: string): void {
    const process = this.running.get(id);
    if (process === undefined) return;
    this.#forget(process);
    const closed: Promise<void> = process.crash().then(() => void this.#crashed.delete(closed));
    this.#crashed.add(closed);
  }

  isIsolated(id: string): boolean {
    return this.#isolated.has(id);
  }

  isolate(id: string): void {
    this.#isolated.add(id);
    for (const other of this.memberIds) if (other !== id) this.network.cut(id, other);
  }

  heal(id?: string): void {
    if (id === undefined) this.#isolated.clear();
    else this.#isolated.delete(id);
    this.network.heal(id);
    for (const still of this.#isolated) this.isolate(still);
  }

  /** The member that leads in the highest term, among those that are not isolated. */
  leader(): TestProcess | undefined {
    const leaders = [...this.running.values()].flatMap((process) => {
      const { role, running, term = 0 } = process.backend?.node?.status() ?? {};
      return role === 'leader' && running && !this.isIsolated(process.id)
        ? [{ process, term }]
        : [];
    });
    return leaders.sort((one, other) => other.term - one.term)[0]?.process;
  }

  /** The workers go first, while they can still release their locks. */
  async close(): Promise<void> {
    this.heal();
    await Promise.all(this.workerIds.map((id) => this.stop(id)));
    // A member that left early would make the others wait for a leader or for a majority.
    this.#closing ??= new Barrier(this.memberIds);
    const closing = this.#closing;
    // A member that does not run arrives here.
    const stop = (id: string) => this.stop(id).finally(() => void closing.arrive(id));
    await Promise.all(this.memberIds.map(stop));
    this.#closing = undefined;
    await Promise.all(this.#crashed);
  }

  #forget(process: TestProcess): void {
    if (this.running.get(process.id) === process) this.running.delete(process.id);
  }

  readonly #endpointOf = (url: URL, worker: TestProcess): MemoryEndpoint => {
    const { clock } = worker;
    const id = url.hostname;
    const carry = (arrive: () => void) => {
      const [min, max] = this.network.delayMs;
      const deliver = () => {
        if (!this.isIsolated(id) && !this.isIsolated(worker.id) && !worker.ended.aborted) arrive();
      };
      if (max === 0) clock.soon(deliver);
      else clock.after(min + clock.random() * (max - min), deliver);
    };
    return new MemoryEndpoint(url, { clock, carry, member: () => this.running.get(id) });
  };
}
