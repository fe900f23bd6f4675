// A host has a disk, a wall clock, and a supervisor that keeps one process running.

import type { OwnMachines } from '../../../../src/cluster/index.ts';
import type { MemberNode } from '../../../../src/cluster/member/member-proposer.ts';
import { whenAborted } from '../../../../src/host/index.ts';
import { Random } from '../../../../src/testkit/simulator/plan/random.ts';
import type { Build } from '../application/shop.ts';
import { failureOf } from '../history.ts';
import type { Fault } from '../plans/plan.ts';
import { HostDisk, type Image } from './host-disk.ts';
import { HostProcess, type OwnParts, type ProcessWorld } from './host-process.ts';

/** The code that every process runs. */
export interface Application {
  machinesOf(process: HostProcess): OwnMachines;
  partsOf?(process: HostProcess): OwnParts;
  /** Is called once the process has opened its cluster. */
  start(process: HostProcess): void;
}

interface HostWorld extends ProcessWorld {
  readonly application: Application;
}

const RESTART_MS = 3000;
/** The supervisor sends SIGKILL this long after SIGTERM. */
const GRACE_MS = 100_000;
const SYNC_MS = 2;

export class Host {
  readonly id: string;
  readonly isMember: boolean;
  /** The faults that the host has now. */
  readonly faults: Fault[] = [];
  disk = new HostDisk();
  process: HostProcess | undefined;
  /** The next process runs this build. */
  build: Build;
  highestVersion = 0;
  /** How far the present faults have set the wall clock ahead. */
  clockErrorMs = 0;
  standing: 'joining' | 'settled' | 'leaving' | 'removed' = 'settled';
  /** Damage under the running process, and since when scrubbing could work on that damage. */
  latentDamage: { readonly what: readonly string[]; scrubbedSinceMs: number } | undefined;
  hasLostData = false;
  readonly #world: HostWorld;
  #starts = 0;
  #holds = 0;
  /** The offset of the wall clock when the last node ended. */
  #seenOffsetMs = 0;

  constructor(world: HostWorld, id: string, isMember: boolean) {
    this.#world = world;
    this.id = id;
    this.isMember = isMember;
    this.build = world.deployment.build;
    this.replaceDisk();
  }

  get node(): MemberNode | undefined {
    return this.process?.backend?.node;
  }

  /** Why the process is not ready. */
  get obstacle(): string | undefined {
    if (this.process?.cluster === undefined) return 'the process is down';
    return this.process.isClosing ? 'the process is closing' : this.process.backend?.obstacle;
  }

  /** How far the wall clock is ahead of the true time. */
  get offsetMs(): number {
    return this.clockErrorMs + this.#world.lastingOffsetMs;
  }

  get isReady(): boolean {
    return this.obstacle === undefined;
  }

  get isDamaged(): boolean {
    return this.hasLostData || this.latentDamage !== undefined;
  }

  replaceDisk(image?: Image): void {
    this.kill();
    this.disk = new HostDisk(image);
    if (this.#world.has('latency')) this.disk.delays.add(() => this.#world.wait(SYNC_MS));
  }

  start(): void {
    if (this.process !== undefined || this.standing === 'removed' || this.#holds > 0) return;
    const world = this.#world;
    const { application, history, plan } = world;
    const { build, clockErrorMs, id } = this;
    const process = new HostProcess(world, this, new Random(plan.seed, `${id} ${++this.#starts}`));
    this.process = process;
    this.highestVersion = Math.max(this.highestVersion, build.version);
    world.note(`${id} starts with ${JSON.stringify(build)}`);
    const hasMissedStep = this.offsetMs !== this.#seenOffsetMs;
    history.starts.push({ host: id, atMs: world.now, clockErrorMs, hasMissedStep });
    // A member that stops may need seconds to close, and by then the cause may have ended.
    let faultsAtStop: readonly Fault[] | undefined;
    const failed = (error: unknown) => this.#failed(process, error, faultsAtStop);
    const own = application.partsOf?.(process);
    void process.open(application.machinesOf(process), own).then((cluster) => {
      whenAborted(cluster.signal, () => (faultsAtStop = [...this.faults]));
      cluster.closed.catch(failed);
      if (!process.ended.aborted) application.start(process);
    }, failed);
  }

  /** Starts no process during `work`, and starts one afterwards. */
  async keepDown(work: () => Promise<void>): Promise<void> {
    this.#holds++;
    await work();
    this.#holds--;
    this.start();
  }

  kill(): void {
    if (this.process === undefined) return;
    if (this.node !== undefined || !this.isMember) this.#seenOffsetMs = this.offsetMs;
    this.process.end();
    this.process = undefined;
    this.disk.unmount();
    // Only the process had the state from which to repair that damage.
    this.hasLostData = this.isDamaged;
    this.latentDamage = undefined;
    this.#world.disturb(`${this.id} is down`);
  }

  cutPower(random: Random): void {
    this.kill();
    this.disk.cutPower(random);
  }

  async stop(): Promise<void> {
    const { id, process } = this;
    const world = this.#world;
    if (process === undefined) return;
    process.isClosing = true;
    world.disturb(`${id} closes`);
    // A blocked process handles no signal.
    await world.wait(process.loop.blockedMs, process.ended);
    if (process.ended.aborted) return;
    const atMs = world.now;
    await Promise.race([process.cluster?.close(), world.wait(GRACE_MS, process.ended)]);
    world.history.closes.push({ host: id, atMs, tookMs: world.now - atMs });
    if (this.process === process) this.kill();
  }

  #failed(process: HostProcess, error: unknown, faultsAtStop: readonly Fault[] = []): void {
    if (process.ended.aborted) return;
    const world = this.#world;
    const { faults, id, isDamaged, standing } = this;
    const failure = failureOf(error);
    world.note(`${id} stops with ${failure.code}: ${failure.message}`);
    if (standing !== 'leaving' && standing !== 'removed') {
      world.history.stops.push({
        ...failure,
        outcome: Object(error).outcome,
        host: id,
        atMs: world.now,
        faults: [...new Set([...faultsAtStop, ...faults])],
        isDamaged,
      });
    }
    this.kill();
    world.clock.after(RESTART_MS, () => this.start());
  }
}
