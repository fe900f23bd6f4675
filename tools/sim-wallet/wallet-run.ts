// The cluster of one seed: its clock, its processes and their code, and the alarms that it raises.
// Comparisons and repairs could hide a bug, so it is an alarm if they ever have something to do.
import type { Logger } from 'coxswain';
import { ManualClock } from 'coxswain/testkit';
import { pause } from '../../src/host/index.ts';
import { createPrng, nextFloat } from '../../src/lib/prng.ts';
import { ClusterWorld } from '../../src/testkit/cluster/cluster-world.ts';
import type { TestProcess } from '../../src/testkit/cluster/test-process.ts';
import type { WalletPlan } from './plan.ts';
import { type WalletCode, walletOf } from './wallet.ts';

/** What the log may say about the wallet. */
const HARMLESS = [
  /threw at entry \d+, and is not retried: \{/,
  /^the consumer of/,
  /^dead letters/,
  /^version \d of the machine 'wallet' (waits for|has not started)/,
  /the timer 'sooner' is due, but/,
];
const HEALTHY = ['sound', undefined];

/** A clock on which each turn of the event loop takes time. */
class SlowClock extends ManualClock {
  turnMs = 0;
  #due: (() => void)[] = [];

  override soon(callback: () => void): void {
    if (this.turnMs === 0) return super.soon(callback);
    if (this.#due.push(callback) > 1) return;
    this.after(this.turnMs, () => {
      for (const each of this.#due.splice(0)) each();
    });
  }
}

export class WalletRun {
  readonly plan: WalletPlan;
  readonly clock: ManualClock;
  readonly world: ClusterWorld;
  readonly random: () => number;
  readonly counts: Record<string, number> = {};
  readonly alarms: string[] = [];
  readonly trace: string[] = [];
  /** By process: the version and the edition of its last start. */
  readonly codes: Map<string, Pick<WalletCode, 'edition' | 'version'>> = new Map();
  onStart: (process: TestProcess) => void = () => undefined;
  /** Is called at the moments at which calls are most likely to meet a bug. */
  provoke: (id: string) => void = () => undefined;
  #activeVersion = 0;

  constructor(plan: WalletPlan) {
    const { maxCommandBytes, maxUncommittedBytes, seed, size, snapshotParts } = plan;
    const prng = createPrng(seed, 0x72756e);
    const line = (level: keyof Logger) => (fields: object, message: string) =>
      this.#logged(level, fields, message);
    const logger = { debug() {}, info: line('info'), warn: line('warn'), error: line('error') };
    const node = {
      heartbeatMs: 50,
      electionTimeoutMs: [200, 400] as const,
      sessions: { idleMs: plan.sessionIdleMs },
      limits: { maxCommandBytes, ...(maxUncommittedBytes && { maxUncommittedBytes }) },
      snapshot: plan.keepsLog ? {} : { keepEntries: 0 },
    };
    const clock = Object.assign(new SlowClock(), { turnMs: plan.turnMs });
    const member = { node, snapshotParts, replaceAfterMs: 1000 };
    this.plan = plan;
    this.clock = clock;
    this.random = () => nextFloat(prng);
    this.world = new ClusterWorld({ size, workers: 1, seed, logger, clock, member });
    this.world.network.delayMs = plan.delayMs;
  }

  get processIds(): readonly string[] {
    return [...this.world.memberIds, ...this.world.workerIds];
  }

  get running(): readonly TestProcess[] {
    return [...this.world.running.values()].filter((process) => this.isUp(process));
  }

  /** The highest version whose start a member has applied. It also looks for repairs. */
  look(): number {
    for (const { backend, id } of this.running) {
      const supervised = backend?.member.machine.find('wallet');
      const { fault, repairs = 0, status } = supervised ?? {};
      if (repairs > 0) this.alarm(`the machine of ${id} was repaired`);
      if (!HEALTHY.includes(status)) this.alarm(`the machine of ${id} is ${status}: ${fault}`);
      this.#activeVersion = Math.max(this.#activeVersion, supervised?.version ?? 0);
    }
    return this.#activeVersion;
  }

  isUp({ cluster, ended }: TestProcess): boolean {
    return !ended.aborted && !cluster.signal.aborted;
  }

  async start(id: string, given: Pick<WalletCode, 'edition' | 'version'>): Promise<void> {
    const { plan } = this;
    const active = this.look();
    const begun = this.random() < 0.5 ? active : 0;
    const mayDelete = begun === given.version && plan.versions[0] === 'transactional';
    const wantsToDelete = mayDelete && begun > 1 && this.random() < 0.5;
    // A member that has not seen the version yet would rightly refuse to start.
    const recorded = this.world.disks.get(id)?.files.get('machines.json')?.toString();
    const deletesPrevious = wantsToDelete && recorded?.includes(`"inForce":${begun - 1}`) !== true;
    const migrating = (isBroken: boolean) => {
      if (isBroken) this.alarm(`${id} runs migrate for a version that has begun`);
      this.count('runs of migrate');
    };
    const code = { ...given, begun, deletesPrevious, tag: this.random(), migrating };
    this.note(id, `starts with ${JSON.stringify({ ...given, begun, deletesPrevious })}`);
    this.codes.set(id, given);
    const process = await this.world.start(id, { wallet: walletOf(plan, code) });
    process.cluster.closed.catch((error) => {
      if (!process.ended.aborted) this.alarm(`${id} has stopped: ${error}`);
    });
    this.onStart(process);
  }

  wait(ms: number): Promise<void> {
    return pause(this.clock, ms, undefined);
  }

  /** Throws if the condition is still false after `limitMs`. */
  async until(what: string, isTrue: () => unknown, limitMs = 20_000, stepMs = 20): Promise<void> {
    for (const dueMs = this.clock.now() + limitMs; !(await isTrue()); await this.wait(stepMs)) {
      if (this.clock.now() > dueMs) throw new Error(`waited in vain until ${what}`);
    }
  }

  pick<T>(items: readonly T[]): T {
    return items[Math.floor(this.random() * items.length)] as T;
  }

  count(what: string, amount = 1): void {
    this.counts[what] = (this.counts[what] ?? 0) + amount;
  }

  note(process: string, text: string): void {
    this.trace.push(`${Math.round(this.clock.now())} ${process} ${text}`);
  }

  alarm(text: string): void {
    if (this.alarms.includes(text)) return;
    this.alarms.push(text);
    this.note('ALARM', text);
  }

  #logged(level: keyof Logger, fields: object, message: string): void {
    const { err, machine, process } = fields as { err?: Error; machine?: string; process: string };
    this.note(process, `${level}: ${message}${err === undefined ? '' : ` (${err.message})`}`);
    if (Reflect.get(fields, 'role') === 'leader') this.clock.soon(() => this.provoke(process));
    if (level === 'info' || (level === 'warn' && machine === undefined)) return;
    if (this.plan.story === 'careless' && message.includes('transactional: true')) return;
    if (!HARMLESS.some((words) => words.test(message))) this.alarm(`${process} logs: ${message}`);
  }
}
