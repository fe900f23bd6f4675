// Runs the clusters that are compared, each as three new processes on empty folders, and leaves
// nothing behind. A cluster goes on until `endAll`, so that it can be measured several times.
import { mkdirSync, mkdtempSync, rmSync, statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { BenchProcess } from './bench-process.ts';
import type { Contender } from './contenders.ts';
import type { ProcessLoad, ProcessResult } from './messages.ts';
import { ProcessGroup } from './process-group.ts';

export interface ClusterResult extends ProcessResult {
  /** The processor time for each command, of all members together, but not of a client. */
  readonly cpuUs: number;
}

interface Running {
  readonly group: ProcessGroup;
  readonly folder: string;
  /** It is warm. */
  readonly driver: Promise<BenchProcess>;
}

const TMPFS = 0x01021994;
/** A single client runs through other code than many, and less often. */
const WARM_CLIENTS = [256, 1];
/** The longest wait, as a multiple of the processor time. */
const MAX_WAITED = 3;

export class ClusterRunner {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'coxswain-cluster-'));
  /** In processor time. */
  readonly #warmMs: number;
  readonly #running = new Map<Contender, Running>();
  #count = 0;
  #isClosed = false;

  constructor(warmMs: number) {
    this.#warmMs = warmMs;
  }

  /** Does this folder survive a power cut? */
  get isOnDisk(): boolean {
    return statfsSync(this.folder).type !== TMPFS;
  }

  /** Starts the cluster if it does not run. Resolves when it is warm. */
  async start(contender: Contender): Promise<void> {
    await this.#use(contender, async () => undefined);
  }

  measure(contender: Contender, load: ProcessLoad): Promise<ClusterResult> {
    return this.#use(contender, async (driver, group) => {
      const client = contender.door === 'socket' ? driver : undefined;
      const before = group.cpuUs(client);
      const result = await driver.measure(load);
      group.check();
      return { ...result, cpuUs: (group.cpuUs(client) - before) / result.answered };
    });
  }

  async endAll(): Promise<void> {
    for (const each of this.#running) await this.#end(...each);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.endAll();
    rmSync(this.folder, { recursive: true, force: true });
  }

  /** Ends a cluster that fails, so that the next call starts it again. */
  async #use<T>(
    contender: Contender,
    work: (driver: BenchProcess, group: ProcessGroup) => Promise<T>,
  ): Promise<T> {
    const running = this.#running.get(contender) ?? this.#start(contender);
    try {
      return await work(await running.driver, running.group);
    } catch (error) {
      await this.#end(contender, running);
      throw error;
    }
  }

  #start(contender: Contender): Running {
    if (this.#isClosed) throw new Error('the bench was stopped');
    const folder = join(this.folder, String(this.#count++));
    mkdirSync(folder);
    const group = new ProcessGroup();
    const driver = contender.start(group, folder).then((each) => this.#warmUp(each, group));
    const running = { group, folder, driver };
    this.#running.set(contender, running);
    return running;
  }

  /** On a busy machine, a fixed time could be too short to have the code optimised. */
  async #warmUp(driver: BenchProcess, group: ProcessGroup): Promise<BenchProcess> {
    const before = group.cpuUs();
    const endMs = performance.now() + MAX_WAITED * this.#warmMs;
    const times = { settleMs: 0, windowMs: this.#warmMs / 8 };
    do {
      for (const clients of WARM_CLIENTS) await driver.measure({ clients, ...times });
    } while (!(group.cpuUs() - before >= this.#warmMs * 1000) && performance.now() < endMs);
    return driver;
  }

  async #end(contender: Contender, { folder, group }: Running): Promise<void> {
    this.#running.delete(contender);
    await group.end();
    rmSync(folder, { recursive: true, force: true });
  }
}
