// What the hosts of one run share: the true time, the network, the backup store, and the records.
import type { ClusterOptions } from '../../../../src/cluster/index.ts';
import type { Logger } from '../../../../src/contracts/index.ts';
import { pause } from '../../../../src/host/index.ts';
import { MemoryNetwork } from '../../../../src/memory/index.ts';
import { ManualClock } from '../../../../src/testkit/manual-clock.ts';
import type { Build } from '../application/shop.ts';
import { History } from '../history.ts';
import { type Feature, hasFeature, type Plan } from '../plans/plan.ts';
import { FaultyStore } from './faulty-store.ts';

/** What the operator has configured. A process reads this only at its start. */
interface Deployment {
  name: string;
  memberIds: readonly string[];
  build: Build;
  hasBackups: boolean;
  hasArchive: boolean;
}

export interface LogLine {
  readonly host: string;
  readonly level: keyof Logger;
  readonly fields: { readonly err?: unknown; readonly machine?: string; readonly role?: string };
  readonly message: string;
}

/** What a story decides itself, instead of leaving the decision to the features of a plan. */
export interface WorldSetup {
  readonly clock?: ManualClock;
  readonly workerIds?: readonly string[];
  /** Replaces all tuning of the members. */
  readonly member?: Pick<
    ClusterOptions,
    'holdVersions' | 'node' | 'readLeaseMs' | 'replaceAfterMs' | 'snapshotParts'
  >;
  /** How long the next request or response of a worker is under way. */
  readonly workerDelayMs?: () => number;
  readonly onLog?: (line: LogLine) => void;
}

const POLL_MS = 250;
const STEP_MS = 1000;
const LIMIT_MS = 3_600_000;
/** A line is unusual if no line like it was logged for this long. Backups are more frequent. */
const UNUSUAL_MS = 21_000;

export class Environment {
  readonly plan: Plan;
  readonly setup: WorldSetup;
  readonly clock: ManualClock;
  readonly network: MemoryNetwork;
  /** Faults overlap, so a link works again only when no fault has it here. */
  readonly cutLinks = new Set<readonly [from: string, to: string]>();
  readonly store = new FaultyStore();
  /** The first members, and those that the plan may add. */
  readonly possibleMemberIds: readonly string[];
  readonly deployment: Deployment;
  readonly history: History;
  readonly trace: string[] = [];
  /** While this is above 0, the application makes no calls. */
  idleness = 0;
  /** Until then, the application reads and writes often enough to hold read leases. */
  rushUntilMs = 0;
  /** How far all wall clocks have been set ahead for good. */
  lastingOffsetMs = 0;
  readonly #listeners = new Set<(host: string) => void>();
  readonly #loggedAtMs = new Map<string, number>();

  constructor(plan: Plan, setup: WorldSetup) {
    const { events, seed, size } = plan;
    const additions = events.filter(
      ({ kind }) => kind === 'add-member' || kind === 'replace-member',
    ).length;
    this.plan = plan;
    this.setup = setup;
    this.clock = setup.clock ?? new ManualClock();
    this.history = new History(plan);
    this.network = new MemoryNetwork({ clock: this.clock, seed, maxFrameBytes: 2 ** 30 });
    if (this.has('latency')) this.network.delayMs = [1, 6];
    this.possibleMemberIds = [...'abcdefg'].slice(0, size + Math.min(additions, 2));
    this.deployment = {
      name: 'shop',
      memberIds: this.possibleMemberIds.slice(0, size),
      build: { version: 1, edit: 0, hasEmail: false },
      hasBackups: this.has('backups'),
      hasArchive: this.has('archive'),
    };
  }

  get now(): number {
    return this.clock.now();
  }

  has(feature: Feature): boolean {
    return hasFeature(this.plan, feature);
  }

  /** Moves the clock until `work` has settled. `look` is called each second, and may throw. */
  async run<T>(work: Promise<T>, look?: () => void): Promise<T> {
    let isSettled = false;
    void Promise.allSettled([work]).then(() => {
      isSettled = true;
    });
    const isDone = () => {
      look?.();
      return isSettled;
    };
    await this.clock.until(isDone, LIMIT_MS, STEP_MS);
    return work;
  }

  wait(ms: number, signal?: AbortSignal): Promise<void> {
    return pause(this.clock, ms, signal);
  }

  /** Resolves with false if the condition is still false after `limitMs`. */
  async until(isTrue: () => boolean, limitMs: number): Promise<boolean> {
    for (const dueMs = this.now + limitMs; !isTrue(); await this.wait(POLL_MS)) {
      if (this.now >= dueMs) return false;
    }
    return true;
  }

  /** Resolves with the next host that logs an unusual line. Each line wakes only one caller. */
  nextUnusualLine(limitMs: number): Promise<string | undefined> {
    return new Promise((resolve) => {
      const wake = (host?: string) => {
        this.#listeners.delete(wake);
        resolve(host);
      };
      this.#listeners.add(wake);
      this.clock.after(limitMs, wake);
    });
  }

  note(line: string): void {
    this.trace.push(`${(this.now / 1000).toFixed(3).padStart(8)} ${line}`);
  }

  /** Notes something that may cause an outage. */
  disturb(line: string): void {
    this.history.disturbances.push(this.now);
    this.note(line);
  }

  logged(host: string, level: keyof Logger, fields: object, message: string): void {
    const { err, problem, role } = fields as { err?: Error; problem?: string; role?: string };
    const detail = problem ?? err?.message ?? role;
    this.note(`  ${host} ${level}: ${message}${detail === undefined ? '' : ` (${detail})`}`);
    if (level !== 'info') this.history.warnings.push({ host, atMs: this.now, message });
    if (role === 'leader') this.history.elections.push({ host, atMs: this.now });
    this.setup.onLog?.({ host, level, fields, message });
    const pattern = message.replace(/\d+/g, '').slice(0, 40);
    const lastMs = this.#loggedAtMs.get(pattern);
    this.#loggedAtMs.set(pattern, this.now);
    const [wake] = this.#listeners;
    if (lastMs === undefined || this.now - lastMs > UNUSUAL_MS) wake?.(host);
  }
}
