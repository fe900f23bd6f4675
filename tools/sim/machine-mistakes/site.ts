// The members of a run, with their disks and their network.
import { MemoryNetwork } from '../../../src/memory/index.ts';
import { MemoryDisk } from '../../../src/testkit/cluster/memory-disk.ts';
import { SimulatedDisk } from '../../../src/testkit/disk/index.ts';
import { ManualClock } from '../../../src/testkit/manual-clock.ts';
import { Random } from '../../../src/testkit/simulator/index.ts';
import type { BrokenRule, NodesLine } from '../disk/nodes/index.ts';
import type { AuthorsPlan } from './plan.ts';
import { MemberProcess, type ProcessSite } from './process.ts';
import type { Release } from './releases.ts';

export class AuthorsSite implements ProcessSite {
  readonly plan: AuthorsPlan;
  readonly ids: readonly string[];
  readonly clock: ManualClock = new ManualClock();
  readonly network: MemoryNetwork;
  readonly draw: Random;
  readonly processes: Map<string, MemberProcess> = new Map();
  broken: BrokenRule | undefined;
  /** When a member was last down, closing, starting or cut off. */
  disturbedMs = 0;
  readonly #disks = new Map<string, SimulatedDisk>();
  readonly #sideFiles = new Map<string, MemoryDisk>();
  readonly #said: (line: NodesLine) => void;
  readonly #away = new Set<string>();
  #starts = 0;

  constructor(plan: AuthorsPlan, said: (line: NodesLine) => void) {
    const { clock } = this;
    const { seed } = plan;
    this.plan = plan;
    this.#said = said;
    this.ids = [...'abcde'.slice(0, plan.size)];
    this.draw = new Random(seed, 'authors');
    this.network = new MemoryNetwork({ clock, seed });
    this.network.delayMs = [0, plan.delayMs];
    for (const id of this.ids) this.#disks.set(id, new SimulatedDisk({ clock, seed }));
    for (const id of this.ids) this.#sideFiles.set(id, new MemoryDisk());
  }

  get running(): readonly MemberProcess[] {
    return [...this.processes.values()].filter(({ isOver }) => !isOver);
  }

  /** True if all members run, are ready, and can reach each other. */
  get isWhole(): boolean {
    const ready = this.running.filter(({ isPrepared }) => isPrepared);
    return this.#away.size === 0 && ready.length === this.ids.length;
  }

  say(what: string, member: string, detail?: string): void {
    this.#said({ atMs: this.clock.now(), what, member, detail });
  }

  fail(message: string): void {
    this.broken ??= { atMs: this.clock.now(), message };
  }

  start(id: string, release: Release): void {
    const seed = (this.plan.seed % 1e9) * 1000 + ++this.#starts;
    const process = new MemberProcess(this, id, release, seed);
    this.processes.set(id, process);
    this.#away.delete(id);
    this.say('starts', id, release);
    const sideFiles = this.#sideFiles.get(id) as MemoryDisk;
    process.start(this.#disks.get(id) as SimulatedDisk, sideFiles).catch((error: Error) => {
      if (!process.isOver) this.fail(`${id} does not start: ${error.message}`);
    });
  }

  kill(id: string): void {
    this.#leave(id, 'ends');
    this.processes.get(id)?.kill();
    this.#disks.get(id)?.kill();
  }

  async close(id: string): Promise<void> {
    this.#leave(id, 'closes');
    await this.processes.get(id)?.close();
  }

  cutOff(id: string): void {
    this.#leave(id, 'is cut off');
    this.network.isolate(id);
  }

  heal(id: string): void {
    this.#away.delete(id);
    this.network.heal();
  }

  #leave(id: string, how: string): void {
    this.say(how, id);
    this.#away.add(id);
    this.disturbedMs = this.clock.now();
  }
}
