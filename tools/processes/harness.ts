// Runs a service in real processes, for the soak test and the upgrade. Each of those adds its own
// members, and what an operator does with them.
import { randomBytes } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import { findAddresses } from '../../bench/processes/addresses.ts';
import { compileScript } from '../../bench/processes/compile-script.ts';
import { type Named, ProcessEnded, ServiceProcess } from './service-process.ts';

interface HarnessPlan {
  /** What each process runs. */
  readonly script: URL;
  readonly members: readonly string[];
  /** How long `until` waits. */
  readonly waitMs: number;
}

const POLL_MS = 200;

export class Harness<Settings extends Named, Request extends { readonly type: string }> {
  /** Holds the journals, the logs and the data. */
  readonly folder: string;
  protected readonly secret = randomBytes(24).toString('hex');
  readonly #plan: HarnessPlan;
  readonly #all: ServiceProcess<Settings, Request>[] = [];
  #program = '';
  #addresses: readonly string[] = [];

  constructor(folder: string, plan: HarnessPlan) {
    this.folder = folder;
    this.#plan = plan;
  }

  /** `work` may start processes. None of them survives it, or this process. */
  async run<T>(work: () => Promise<T>): Promise<T> {
    this.#program = await compileScript(this.#plan.script, this.folder);
    this.#addresses = await findAddresses(2 * this.#plan.members.length);
    const kill = () => Promise.all(this.#all.map((each) => each.kill()));
    // A paused process cannot notice that its parent has ended.
    process.once('exit', kill);
    for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));
    try {
      return await work();
    } finally {
      await kill();
    }
  }

  /** Repeats `attempt` while it rejects, unless a process has ended. */
  async until<T>(failure: string, attempt: () => Promise<T>): Promise<T> {
    for (const endMs = performance.now() + this.#plan.waitMs; ; await setTimeout(POLL_MS)) {
      try {
        return await attempt();
      } catch (error) {
        if (error instanceof ProcessEnded) throw error;
        if (performance.now() > endMs) throw new Error(`${failure}: ${error}`);
      }
    }
  }

  /** A name for the next process. */
  protected nameFor(role: string): string {
    return `${role}-${this.#all.length + 1}`;
  }

  protected fork(own: Omit<Settings, 'journals'>, flags?: string[], env?: NodeJS.ProcessEnv) {
    const settings = { ...own, journals: this.folder } as Settings;
    const forked = new ServiceProcess<Settings, Request>(this.#program, settings, flags, env);
    this.#all.push(forked);
    return forked;
  }

  protected listOf(members: readonly string[]) {
    return members.map((id) => ({ id, address: this.#addressOf(id, 0) }));
  }

  protected httpOf(member: string): string {
    return this.#addressOf(member, 1);
  }

  protected urlsOf(members: readonly string[]): readonly string[] {
    return members.map((id) => `http://${this.httpOf(id)}`);
  }

  #addressOf(member: string, which: 0 | 1): string {
    return this.#addresses[2 * this.#plan.members.indexOf(member) + which] as string;
  }
}
