// Three servers of one store on empty folders, and the process of its client.
import { readFileSync } from 'node:fs';
import type { BenchProcess } from '../processes/bench-process.ts';
import { foldersIn } from '../processes/contenders.ts';
import type { ProcessResult } from '../processes/messages.ts';
import { ProcessGroup } from '../processes/process-group.ts';
import { median } from '../report/statistics.ts';
import type { ClientLoad } from './client.ts';
import type { Store } from './stores.ts';

export interface StoreResult extends ProcessResult {
  /** The processor time of the servers and the client together. */
  readonly cpuUs: number;
}

export class RunningStore {
  readonly name: string;
  readonly #store: Store;
  readonly #group = new ProcessGroup();
  #servers: readonly BenchProcess[] = [];
  #client: BenchProcess | undefined;

  constructor(store: Store) {
    this.name = store.name;
    this.#store = store;
  }

  /** The client is loaded before the servers start, so that it does not delay the first write. */
  async start(clientScript: string, root: string): Promise<void> {
    const { clientFolder, kind, program } = this.#store;
    const servers = await this.#store.servers(foldersIn(root));
    const args = [clientScript, kind, clientFolder, ...servers.map(({ address }) => address)];
    this.#client = this.#group.start(process.execPath, args);
    await this.#client.ready();
    this.#servers = servers.map((server) => this.#group.startGuarded(program, server.args));
  }

  async measure(load: ClientLoad): Promise<StoreResult> {
    if (this.#client === undefined) throw new Error(`${this.name} was not started`);
    const beforeUs = this.#group.cpuUs();
    try {
      const result = await this.#client.measure(load);
      this.#group.check();
      return { ...result, cpuUs: this.#group.cpuUs() - beforeUs };
    } catch (cause) {
      const logs = this.#servers.map(({ log }) => log).join('\n\n');
      throw new Error(`${this.name} failed at '${load.operation}'. Its logs:\n${logs}`, { cause });
    }
  }

  /** The processor time of all servers since they started. */
  serversCpuUs(): number {
    this.#group.check();
    return this.#group.cpuUs(this.#client);
  }

  /** The median of the servers; NaN where there is no /proc. */
  residentMb(): number {
    if (process.platform !== 'linux') return Number.NaN;
    const statuses = this.#servers.map(({ pid }) => readFileSync(`/proc/${pid}/status`, 'utf8'));
    const kibs = statuses.map((status) => Number(/VmRSS:\s*(\d+)/.exec(status)?.[1]));
    return (median(kibs) * 1024) / 1e6;
  }

  end(): Promise<void> {
    return this.#group.end();
  }
}
