// One run of a story, such as the wallet or the shop, in the world of the swarm. A story brings its
// own machines and judge. It has no planned events, but chooses each fault while it runs.
import { whenAborted } from '../../../../src/host/index.ts';
import { loadChecksum } from '../../../../src/lib/checksum.ts';
import { Random } from '../../../../src/testkit/simulator/plan/random.ts';
import type { StoryReport } from '../../story-command.ts';
import type { Build } from '../application/shop.ts';
import { closeEnds } from '../checks/availability.ts';
import { DAMAGE_HANDLERS } from '../events/damage.ts';
import { FAULT_HANDLERS } from '../events/faults.ts';
import { REQUEST_HANDLERS } from '../events/requests.ts';
import type { Handlers, Strike } from '../events/strike.ts';
import { failureOf, type Stop } from '../history.ts';
import { type Kind, type PlannedEvent, VARIANTS } from '../plans/plan.ts';
import { describeEvent } from '../plans/plan-text.ts';
import type { LogLine, WorldSetup } from '../world/environment.ts';
import type { Application, Host } from '../world/host.ts';
import type { HostProcess, OwnParts } from '../world/host-process.ts';
import { withoutLeftovers } from '../world/leftovers.ts';
import { withSeededEntropy } from '../world/seeded-entropy.ts';
import { World } from '../world/world.ts';

const HANDLERS = { ...FAULT_HANDLERS, ...DAMAGE_HANDLERS, ...REQUEST_HANDLERS };
const DATA_LOSSES = ['lost-disk', 'lost-disk', 'flip-stopped', 'delete-stopped'] as const;
const LIMIT_MS = 300_000;

type HandledKind = keyof typeof HANDLERS;

/** `data-loss` is one of the faults that lose the data of a stopped member. */
export type StoryFault = HandledKind | 'data-loss' | 'snapshot';

export type OpenProcess = HostProcess & { readonly cluster: NonNullable<HostProcess['cluster']> };

interface StorySetup extends Pick<WorldSetup, 'clock' | 'member' | 'workerIds'> {
  readonly seed: number;
  readonly size: number;
  readonly delayMs: readonly [min: number, max: number];
}

export abstract class StoryRun {
  readonly world: World;
  readonly counts: Record<string, number> = {};
  readonly alarms: string[] = [];
  /** The hosts that a restart is working on. */
  readonly restarting = new Set<Host>();
  onStart: (process: OpenProcess) => void = () => undefined;
  readonly #random: Random;
  readonly #pending = new Set<Promise<unknown>>();

  constructor({ delayMs, seed, size, ...setup }: StorySetup) {
    const [minMs, maxMs] = delayMs;
    this.#random = new Random(seed, 'story');
    // Only a sync that takes time leaves a power cut something to lose.
    const features = this.#random.chance(0.5) ? (['latency'] as const) : [];
    this.world = new World(
      { seed, size, ending: 'calm', features, events: [] },
      {
        machinesOf: (process) => this.machinesOf(process),
        partsOf: (process) => this.partsOf(process),
        start: (process) => this.onStart(process as OpenProcess),
      },
      {
        ...setup,
        workerDelayMs: () => minMs + (maxMs - minMs) * this.random(),
        onLog: (line) => this.logged(line),
      },
    );
    this.world.network.delayMs = delayMs;
  }

  protected abstract machinesOf(process: HostProcess): ReturnType<Application['machinesOf']>;

  protected abstract logged(line: LogLine): void;

  protected partsOf(_: HostProcess): OwnParts {
    return {};
  }

  /** Whether the story has given a process a reason to stop by itself. */
  protected expects(_: Stop): boolean {
    return false;
  }

  get running(): OpenProcess[] {
    return this.world.everyone.map(({ process }) => process).filter(isUp);
  }

  get isBroken(): boolean {
    return this.#verdict() !== undefined;
  }

  processOn(id: string): OpenProcess | undefined {
    return this.running.find(({ host }) => host.id === id);
  }

  /** Moves the clock until `play` has ended, and reports the first alarm. Runs must not overlap. */
  async report(play: () => Promise<void>): Promise<StoryReport> {
    await loadChecksum();
    const { world } = this;
    const finish = () => {
      const report = { broken: this.#verdict(), counts: this.counts, trace: world.trace };
      for (const host of world.everyone) host.process?.end();
      return structuredClone(report);
    };
    const playToTheEnd = async () => {
      const limit = world.wait(LIMIT_MS).then(() => this.alarm('the run does not end'));
      await Promise.race([play().catch(this.#escaped), limit]);
      return finish();
    };
    // The clock gives up when members answer each other without end.
    const gaveUp = (error: unknown) => {
      this.#escaped(error);
      return finish();
    };
    process.on('unhandledRejection', this.#escaped);
    return withoutLeftovers(() =>
      withSeededEntropy(world.plan.seed, () => world.run(playToTheEnd()).catch(gaveUp)),
    ).finally(() => process.off('unhandledRejection', this.#escaped));
  }

  /** Two members with lost data may be a majority, which only a backup survives. */
  mayLoseData(host: Host): boolean {
    const { members } = this.world;
    return host.isMember && members.length > 2 && !members.some(({ isDamaged }) => isDamaged);
  }

  /** Resolves when the fault is over. */
  async inflict(fault: StoryFault, host: Host, forMs: number): Promise<void> {
    if (fault === 'data-loss') return this.inflict(this.pick(DATA_LOSSES), host, forMs);
    this.count(`faults: ${fault}`);
    if (fault === 'snapshot') return this.#takeSnapshot(host);
    const { world } = this;
    const variants: readonly (number | string)[] = VARIANTS[fault];
    // That power cut may wait for longer than a story lasts.
    const variant = this.pick(variants.filter((each) => each !== 'power-cut-at-rename'));
    const timing = { atMs: world.now, forMs: Math.ceil(forMs), waits: false };
    const event = { kind: fault, variant, target: 'any', seed: 0, ...timing };
    const planned = event as PlannedEvent<HandledKind>;
    world.disturb(`EVENT ${describeEvent(planned, host.id)}`);
    await handle(HANDLERS, { world, event: planned, host, isFirst: true, random: this.#random });
  }

  /** Ends the process with this fault, and resolves when the next one has opened its cluster. */
  async restart(fault: StoryFault, host: Host, downMs: number, change: Partial<Build>) {
    while (this.restarting.has(host)) await this.wait(20);
    this.restarting.add(host);
    host.build = { ...host.build, ...change };
    await this.inflict(fault, host, downMs);
    await this.until(`${host.id} has started`, () => isUp(host.process));
    this.restarting.delete(host);
  }

  /** Lets `work` run in the background. Its failure is an alarm. */
  track(work: Promise<unknown>): void {
    const tracked = work.catch(this.#escaped).finally(() => this.#pending.delete(tracked));
    this.#pending.add(tracked);
  }

  async finishTracked(): Promise<void> {
    while (this.#pending.size > 0) await Promise.all(this.#pending);
  }

  wait(ms: number): Promise<void> {
    return this.world.wait(ms);
  }

  /** Throws if the condition is still false after `limitMs`. */
  async until(what: string, isTrue: () => unknown, limitMs = 20_000, stepMs = 20): Promise<void> {
    for (const dueMs = this.world.now + limitMs; !(await isTrue()); await this.wait(stepMs)) {
      if (this.world.now > dueMs) throw new Error(`waited in vain until ${what}`);
    }
  }

  /**
   * Calls `isTrue` after each step of time. Resolves with false after `limitMs`, or as soon as a
   * rule is broken.
   */
  async watch(isTrue: () => boolean, limitMs: number, stepMs: number): Promise<boolean> {
    for (const dueMs = this.world.now + limitMs; this.world.now < dueMs && !this.isBroken;) {
      await this.wait(stepMs);
      if (isTrue()) return !this.isBroken;
    }
    return false;
  }

  random(): number {
    return this.#random.unit();
  }

  /** Returns undefined for an empty list. */
  pick<T>(items: readonly T[]): T {
    return items[Math.floor(this.random() * items.length)] as T;
  }

  shuffle<T>(items: readonly T[]): T[] {
    return this.#random.shuffle(items);
  }

  count(what: string, amount = 1): void {
    this.counts[what] = (this.counts[what] ?? 0) + amount;
  }

  /** Counts an event, and adds it to the trace. */
  say(what: string, subject = ''): void {
    this.count(what);
    this.world.note(`EVENT ${what}${subject && ` (${subject})`}`);
  }

  alarm(text: string): void {
    if (this.alarms.includes(text)) return;
    this.alarms.push(text);
    this.world.note(`ALARM ${text}`);
  }

  async #takeSnapshot({ id, node, process }: Host): Promise<void> {
    if (node === undefined || process === undefined) return;
    this.world.note(`EVENT snapshot (${id})`);
    await unlessKilled(process, node.takeSnapshot()).catch(() => undefined);
  }

  #verdict(): string | undefined {
    const { history } = this.world;
    const stop = history.stops.find((each) => !this.expects(each));
    if (stop !== undefined) return `${stop.host} has stopped: ${stop.code}: ${stop.message}`;
    const [slowClose] = closeEnds(history);
    return slowClose?.[1] ?? this.alarms[0];
  }

  readonly #escaped = (error: unknown): void => this.alarm(failureOf(error).message);
}

export function isUp(process: HostProcess | undefined): process is OpenProcess {
  return process?.cluster?.signal.aborted === false && !process.ended.aborted;
}

/**
 * Resolves with undefined if the process is killed first, since its calls then never end. A process
 * that closes must end its calls itself.
 */
export function unlessKilled<T>(process: HostProcess, call: Promise<T>): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const leave = whenAborted(process.ended, () => process.isClosing || resolve(undefined));
    void call.then(resolve, reject).finally(leave);
  });
}

function handle<K extends Kind>(handlers: Pick<Handlers, K>, strike: Strike<K>): Promise<unknown> {
  return handlers[strike.event.kind](strike);
}
