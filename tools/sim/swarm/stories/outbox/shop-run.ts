// The cluster of the shop: a release forwards and back, and the moments of the faults meanwhile.
import type { OwnMachines } from 'coxswain/cluster';
import type { Stop } from '../../history.ts';
import type { LogLine } from '../../world/environment.ts';
import type { Host } from '../../world/host.ts';
import type { HostProcess } from '../../world/host-process.ts';
import { isUp, type StoryFault, StoryRun } from '../story-run.ts';
import type { ShopPlan } from './plan.ts';
import { shopOf, type ThrownEnds } from './shop.ts';

const ORDERLY: readonly StoryFault[] = ['snapshot', 'transfer-to'];
const ON_WORKERS: readonly StoryFault[] = ['crash', 'isolate'];
const COMMON: readonly StoryFault[] = [...ORDERLY, ...ON_WORKERS, 'data-loss'];
const ALL: readonly StoryFault[] = [...COMMON, ...COMMON, 'cut-link', 'hung-disk'];
const READY_MS = 8000;
const LONGEST_FAULT_MS = 4000;
const MEMBER = {
  replaceAfterMs: 1500,
  node: { snapshot: { keepEntries: 5, keepBytes: 1 }, requestTimeoutMs: 4000 },
};

export class ShopRun extends StoryRun {
  readonly thrown: ThrownEnds = new Map();
  readonly #plan: ShopPlan;
  /** The version that is being deployed. */
  #version = 1;

  constructor(plan: ShopPlan) {
    const { seed, size } = plan;
    super({ seed, size, delayMs: [1, 6], workerIds: ['w1', 'w2'], member: MEMBER });
    this.#plan = plan;
  }

  async start(): Promise<void> {
    for (const host of this.world.everyone) host.start();
    await this.untilReady(this.world.everyone);
  }

  async release(): Promise<void> {
    const { everyone, members } = this.world;
    await this.wait(500 * this.random());
    if (this.random() < 0.3) {
      const some = this.shuffle(everyone).slice(0, 1 + Math.floor(this.random() * members.length));
      await this.#roll(some, 2);
      await this.#roll(some.reverse(), 1);
    }
    await this.#roll(this.shuffle(everyone), 2);
    await this.wait(1500 * this.random());
  }

  /** Gives up after a while, since a fault may keep a host from becoming ready. */
  async untilReady(hosts: readonly Host[]): Promise<void> {
    await this.world.until(() => hosts.every(({ isReady }) => isReady), READY_MS);
  }

  /** If the way back is refused, the operator starts the new release again. */
  protected machinesOf({ build, host: { id } }: HostProcess): OwnMachines {
    const wasRefused = this.world.history.stops.some(({ host }) => host === id);
    return { shop: shopOf(wasRefused ? 1 : build.version - 1, this.thrown) };
  }

  protected logged({ level, message }: LogLine): void {
    if (level !== 'info' && /differs|diverged/.test(message)) this.alarm(message);
  }

  /** Only the first release can be refused, and no host starts that release after a refusal. */
  protected override expects(stop: Stop): boolean {
    const first = this.world.history.stops.find(({ host }) => host === stop.host);
    return stop === first && stop.code === 'ERR_VERSION_UNSUPPORTED';
  }

  async #roll(hosts: readonly Host[], version: number): Promise<void> {
    this.#version = version;
    for (const host of hosts) {
      for (let left = this.#plan.faultsPerRelease / this.world.hosts.size; left > 0; left--) {
        if (this.random() < left) this.track(this.#strike());
      }
      await this.restart('restart', host, 2500 * this.random() ** 4, { version });
      await this.untilReady([host]);
      await this.wait(900 * this.random());
    }
  }

  async #strike(): Promise<void> {
    await this.wait(2000 * this.random());
    const { everyone, leader, members } = this.world;
    const fault = this.pick(this.#plan.isOrderly ? ORDERLY : ALL);
    const hosts = ON_WORKERS.includes(fault) ? everyone : members;
    const host = leader !== undefined && this.random() < 0.3 ? leader : this.pick(hosts);
    const forMs = LONGEST_FAULT_MS * this.random();
    if (this.restarting.has(host) || !isUp(host.process)) return;
    if (fault === 'data-loss' && !this.mayLoseData(host)) return;
    if (fault !== 'crash' && fault !== 'data-loss') return this.inflict(fault, host, forMs);
    // A platform starts whatever is being deployed.
    await this.restart(fault, host, forMs, this.random() < 0.3 ? { version: this.#version } : {});
  }
}
