// Simulates a fleet of up to twelve devices with real engines, which go offline and return with a
// backlog. It checks the guarantees of the default merge that a user can observe, and that the
// sites stop writing once their users have stopped.
import { resolvers } from '../../../src/conflicts/index.ts';
import { drawPlan } from '../sites/draw-plan.ts';
import { readFinalState } from '../sites/final-state.ts';
import type { SitesReport } from '../sites/simulate-sites.ts';
import { World } from '../sites/world.ts';
import { Device } from './device.ts';
import { drawFleet, type FleetPlan } from './fleet-plan.ts';
import { KEYS, MAX_TTL_MS, type Workload, workloadOf } from './workloads.ts';

const YEAR_MS = 365 * 86_400_000;
const QUIET_MS = 3000;
/** The versions that a site may add to the keys after the last user, besides their backlog. */
const MAX_IDLE_VERSIONS = 100;

export async function simulateFleet(
  seed: number,
  trace?: (line: string) => void,
): Promise<SitesReport> {
  const world = new World({ ...drawPlan(seed), loss: 0 });
  const fleet = drawFleet(world, seed);
  world.trace = trace;
  trace?.(JSON.stringify(fleet));
  const devices = await Promise.all(fleet.names.map((name) => Device.create(world, fleet, name)));
  for (const device of devices) world.sites.set(device.name, device);
  const run = new FleetRun(world, fleet, devices);
  const broken = await run.run().catch((error: Error) => error.stack);
  for (const device of devices) device.stop();
  world.count(`fleets with ${fleet.workload}`);
  return { plan: world.plan, broken, events: world.events };
}

class FleetRun {
  readonly #world: World;
  readonly #fleet: FleetPlan;
  readonly #devices: readonly Device[];
  readonly #workload: Workload;

  constructor(world: World, fleet: FleetPlan, devices: readonly Device[]) {
    this.#world = world;
    this.#fleet = fleet;
    this.#devices = devices;
    this.#workload = workloadOf(world, fleet);
  }

  async run(): Promise<string | undefined> {
    const world = this.#world;
    world.isStormy = false;
    await this.#prepare();
    const wrongAt = this.#fleet.workload === 'wrong clock' ? world.below(10) : -1;
    for (let step = 0; step < this.#fleet.steps; step++) {
      const device = world.pick(this.#devices);
      if (step === wrongAt) this.#writeWithWrongClock(device);
      await this.#act(device);
      await this.#pass(1 + (world.random() < 0.1 ? world.below(2000) : world.below(30)));
    }
    for (const device of this.#devices) device.setOffline(false);
    for (const device of this.#devices) device.reconnect();
    // Last of all, each user writes at the same moment, so that all merges cross.
    for (const device of this.#devices) await this.#write(device, 'b');
    return (await this.#settle()) ?? this.#judge();
  }

  async #prepare(): Promise<void> {
    const { workload } = this.#fleet;
    const devices = this.#devices;
    const { defaultMerge, threeWayJson } = resolvers;
    const resolver =
      workload === 'lists' ? defaultMerge({ arrays: { '/items': 'set' } }) : undefined;
    const isUnmarked = workload === 'unmarked';
    for (const device of devices) await device.start(isUnmarked ? threeWayJson() : resolver);
    for (const device of devices.slice(0, isUnmarked ? 2 : 1)) {
      this.#workload.prepare(device);
      await this.#pass(3000);
    }
    if (isUnmarked) for (const device of devices) await device.start(resolver);
  }

  async #act(device: Device): Promise<void> {
    const world = this.#world;
    const luck = world.random();
    if (luck < 0.6) {
      const key = world.pick(KEYS);
      for (let left = world.below(this.#fleet.burst); left >= 0; left--) {
        await this.#write(device, key);
      }
    } else if (luck < 0.7) {
      for (let left = world.below(25); left >= 0; left--)
        device.write(`${device.name}/${left}`, '0');
    } else if (luck < 0.8) {
      world.note(device.name.slice(0, 4), 'goes offline');
      device.setOffline(true);
    } else if (luck < 0.92) {
      world.note(device.name.slice(0, 4), 'is online');
      device.setOffline(false);
      for (const each of this.#devices) each.reconnect();
    } else if (this.#fleet.hasEpochs) {
      world.count('epoch');
      device.beginEpoch();
    }
  }

  /** No two writes have the same time, so the order of writes is that of their clocks. */
  async #write(device: Device, key: string): Promise<void> {
    this.#world.count('user writes');
    this.#workload.write(device, key);
    await this.#pass(1);
  }

  /** The user corrects the clock, and writes each key again, as the guide says. */
  #writeWithWrongClock(device: Device): void {
    for (const aheadMs of [YEAR_MS, 0]) {
      device.aheadMs = aheadMs;
      for (const key of KEYS) this.#workload.write(device, key);
    }
  }

  async #pass(ms: number): Promise<void> {
    await this.#world.clock.advance(ms);
    for (const device of this.#devices) device.tick();
  }

  async #settle(): Promise<string | undefined> {
    const revisions = () => this.#devices.reduce((sum, { machine }) => sum + machine.revision, 0);
    const versions = () => Math.max(...this.#devices.map((device) => device.countVersions(KEYS)));
    const limit = versions() + 2 * (this.#world.events['user writes'] ?? 0) + MAX_IDLE_VERSIONS;
    const waitMs = QUIET_MS + (this.#fleet.workload === 'expiry' ? MAX_TTL_MS : 0);
    for (let quietMs = 0; quietMs < waitMs;) {
      const before = revisions();
      const stepMs = Math.max(200, quietMs);
      await this.#pass(stepMs);
      quietMs = revisions() === before ? quietMs + stepMs : 0;
      if (versions() > limit) return 'the sites keep writing although their users have stopped';
    }
    return undefined;
  }

  async #judge(): Promise<string | undefined> {
    const devices = this.#devices;
    const states = await Promise.all(
      devices.map((each) => readFinalState(each.name, each.machine)),
    );
    for (const key of KEYS) {
      const texts = [...new Set(devices.map((device) => device.textOf(key)))];
      if (texts.length > 1) return `the sites differ in ${key}: ${texts.join(' and ')}`;
      const fault = this.#workload.judge(key, texts[0], states);
      if (fault !== undefined) return `${this.#fleet.workload}: ${key} ${fault}`;
    }
    return undefined;
  }
}
