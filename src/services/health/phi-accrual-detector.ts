// Passive failure detection: infers from heartbeats which nodes have failed, without probing them.
import type { Cancel, Clock } from '../../contracts/index.ts';
import { backgroundClock, HostEmitter, systemClock } from '../../host/index.ts';
import {
  above,
  checkArgument,
  checkOptions,
  MAX_TIMER_MS,
  MILLISECONDS,
  type Rule,
  type Rules,
  TEXT,
  TIMER_CLOCK,
  wholeNumber,
} from '../../lib/check-arguments.ts';
import type { HealthStatus, Judge, NodeInfo } from '../registry/node-info.ts';
import { ActiveTime } from './active-time.ts';
import type { HealthEvents } from './health-checker.ts';
import { type HeartbeatSettings, Heartbeats } from './heartbeats.ts';

/** The options of `PhiAccrualDetector`. */
export interface PhiAccrualOptions {
  /**
   * The phi at which a node is `failed`: with 8, one in 100 million silences of a live node is a
   * false alarm. The node is `suspect` at half this value. Default 8.
   */
  readonly threshold?: number;
  /** The number of timely heartbeats after which a failed node is `healthy` again. Default 3. */
  readonly recoverAfter?: number;
  /**
   * The number of recent intervals from which it learns how regular heartbeats are. Default 200.
   */
  readonly maxSamples?: number;
  /** The lower bound for the standard deviation of heartbeat intervals, in ms. Default 100. */
  readonly minDeviationMs?: number;
  /** How much later than usual a heartbeat may always be, in ms. Default 1000. */
  readonly pauseMs?: number;
  /** Default: the system clock. */
  readonly clock?: Pick<Clock, 'now' | 'after'> & Partial<Pick<Clock, 'wallMs'>>;
}

interface TrackedNode {
  readonly beats: Heartbeats;
  /** The last heartbeat, in ms since 1970. */
  heardAt: number;
  status: HealthStatus;
  /** When it became suspect. */
  suspectMs: number;
  /** The number of timely heartbeats in a row since a failure. */
  recovered: number;
}

const RULES: Rules = {
  threshold: above(0, 1000),
  recoverAfter: wholeNumber(1, 1000),
  maxSamples: wholeNumber(3, 10_000),
  minDeviationMs: MILLISECONDS,
  pauseMs: wholeNumber(0, MAX_TIMER_MS),
  clock: TIMER_CLOCK,
};
const AGO: Rule = {
  accepted: 'a number from 0',
  accepts: (value) => typeof value === 'number' && value >= 0,
};
const TICK_MS = 100;
/** How long a node stays merely suspect while most other nodes are silent too. */
const MAX_SUSPECT_MS = 60_000;
/** Two readings of the same instant differ slightly. */
const ROUNDING_MS = 1;
/** The silence after which a failed node is forgotten. */
const FORGOTTEN_MS = 24 * 3600_000;

/**
 * A phi accrual failure detector: it infers from the timing of heartbeats which nodes have failed.
 * Call `heartbeat` whenever a message arrives from a node.
 *
 * If more than half of the nodes fall silent together, this process is more likely to be
 * partitioned itself. For a minute, those nodes are only `suspect`.
 */
export class PhiAccrualDetector extends HostEmitter<HealthEvents> implements Judge {
  readonly #background: Pick<Clock, 'after'>;
  readonly #tracked = new Map<string, TrackedNode>();
  readonly #recoverAfter: number;
  readonly #settings: HeartbeatSettings;
  readonly #threshold: number;
  readonly #time: ActiveTime;
  readonly #wallMs: () => number;
  #cancel: Cancel | undefined;
  /** The last time at which most nodes were silent. */
  #isolatedMs: number = Number.NEGATIVE_INFINITY;

  /** Throws ERR_INVALID_OPTION. */
  constructor(options: PhiAccrualOptions = {}) {
    super();
    checkOptions('PhiAccrualDetector', options, RULES);
    const { clock = systemClock, recoverAfter = 3, threshold = 8 } = options;
    const { maxSamples = 200, minDeviationMs = 100, pauseMs = 1000 } = options;
    this.#background = options.clock ?? backgroundClock;
    this.#recoverAfter = recoverAfter;
    this.#settings = { maxSamples, minDeviationMs, pauseMs };
    this.#threshold = threshold;
    this.#wallMs = () => clock.wallMs?.() ?? systemClock.wallMs();
    this.#time = new ActiveTime(() => clock.now(), 2 * TICK_MS);
  }

  /**
   * Records that a message has arrived from the node. If your source only reports how long a node
   * has been silent, pass that time as `agoMs`, as often as you like: each heartbeat counts once.
   */
  heartbeat(id: string, agoMs = 0): void {
    checkArgument('heartbeat: id', id, TEXT);
    checkArgument('heartbeat: agoMs', agoMs, AGO);
    if (this.#cancel === undefined) this.#tick();
    const atMs = this.#time.now() - agoMs;
    const tracked = this.#tracked.get(id);
    const heardAt = Math.round(this.#wallMs() - agoMs);
    if (tracked !== undefined) return this.#record(id, tracked, atMs, heardAt);
    const beats = new Heartbeats(this.#settings, atMs);
    const fresh: TrackedNode = { beats, heardAt, status: 'unknown', suspectMs: 0, recovered: 0 };
    this.#tracked.set(id, fresh);
    if (this.phi(id) < this.#threshold / 2) this.#change(id, fresh, 'healthy');
  }

  /** Returns the suspicion level of a node, or 0 if it has never sent a heartbeat. */
  phi(id: string): number {
    return this.#tracked.get(id)?.beats.phi(this.#time.now()) ?? 0;
  }

  /** Returns the time of a node's last heartbeat, in ms since 1970. */
  heardAt(id: string): number | undefined {
    return this.#tracked.get(id)?.heardAt;
  }

  /** Forgets a node that has left. A node that is silent for a day is forgotten automatically. */
  forget(id: string): void {
    this.#tracked.delete(id);
  }

  /** Returns the current health status of a node. */
  statusOf(node: NodeInfo): HealthStatus {
    if (node.state === 'draining') return 'shuttingDown';
    return this.#tracked.get(node.id)?.status ?? 'unknown';
  }

  /** Forgets all nodes. The next heartbeat starts the detector again. */
  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
    this.#tracked.clear();
  }

  #record(id: string, tracked: TrackedNode, atMs: number, heardAt: number): void {
    const { beats } = tracked;
    if (atMs <= beats.lastMs + ROUNDING_MS) return;
    tracked.heardAt = heardAt;
    const isLate = beats.phi(atMs) >= this.#threshold;
    const hasFailed = tracked.status === 'failed';
    // The interval of an outage is not a valid sample. But if every heartbeat is late, the interval
    // has changed.
    beats.beat(atMs, !isLate || (hasFailed && tracked.recovered > 0));
    tracked.recovered = isLate ? 1 : tracked.recovered + 1;
    if (!hasFailed || tracked.recovered >= this.#recoverAfter) this.#change(id, tracked, 'healthy');
  }

  #tick(): void {
    this.#cancel = this.#background.after(TICK_MS, () => this.#tick());
    this.#time.tick();
    const now = this.#time.now();
    const silent: [string, TrackedNode][] = [];
    for (const [id, tracked] of this.#tracked) {
      if (tracked.beats.phi(now) >= this.#threshold / 2) silent.push([id, tracked]);
    }
    const suspects = silent.filter(([, { status }]) => status !== 'failed').length;
    const times = suspects === 0 ? [] : this.#livingMs();
    if (times.length > 1 && suspects * 2 > times.length) this.#isolatedMs = now;
    // Half of the other live nodes have sent a heartbeat since this time.
    const othersMs = times[Math.ceil((times.length - 1) / 2) - 1] ?? Number.POSITIVE_INFINITY;
    for (const [id, tracked] of silent) this.#suspect(id, tracked, now, othersMs);
  }

  #suspect(id: string, tracked: TrackedNode, now: number, othersMs: number): void {
    const { beats, status } = tracked;
    if (status === 'failed') {
      if (now - beats.lastMs < FORGOTTEN_MS) return;
      this.#change(id, tracked, 'unknown');
      this.#tracked.delete(id);
      return;
    }
    if (status !== 'suspect') {
      tracked.suspectMs = now;
      this.#change(id, tracked, 'suspect');
    }
    const isOver = now - tracked.suspectMs >= MAX_SUSPECT_MS;
    // This process may be partitioned itself, until half of the others have sent a heartbeat since
    // this node became suspect. After that, the node gets the usual time to send one too.
    const isProven =
      othersMs >= tracked.suspectMs && beats.phi(now, this.#isolatedMs) >= this.#threshold;
    if (!isOver && !isProven) return;
    tracked.recovered = 0;
    this.#change(id, tracked, 'failed');
  }

  /** Returns the last heartbeat time of each node that has not failed, latest first. */
  #livingMs(): readonly number[] {
    const living = [...this.#tracked.values()].filter(({ status }) => status !== 'failed');
    return living.map(({ beats }) => beats.lastMs).sort((a, b) => b - a);
  }

  #change(id: string, tracked: TrackedNode, to: HealthStatus): void {
    const from = tracked.status;
    tracked.status = to;
    if (to !== from) this.emit('status', { node: id, from, to });
  }
}
