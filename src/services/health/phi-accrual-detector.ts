// Finds out from heartbeats which nodes have failed, without asking them.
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
import type { Judge, NodeInfo, NodeStatus } from '../registry/node-info.ts';
import type { HealthEvents } from './health-checker.ts';
import { type HeartbeatSettings, Heartbeats } from './heartbeats.ts';
import { OwnTime } from './own-time.ts';

export interface PhiAccrualOptions {
  /**
   * How sure the detector must be that a node has failed: with 8, one in 100 million silences of a
   * living node is a false alarm. The node is `suspect` at half of it. Default 8.
   */
  readonly threshold?: number;
  /** The number of timely heartbeats after which a failed node is `healthy` again. Default 3. */
  readonly recoverAfter?: number;
  /**
   * The number of recent intervals from which it learns how regular heartbeats are. Default 200.
   */
  readonly maxSamples?: number;
  /** Heartbeats are taken to vary by this much at least, in ms. Default 100. */
  readonly minDeviationMs?: number;
  /** How much later than usual a heartbeat may always be, in ms. Default 1000. */
  readonly pauseMs?: number;
  /** Default: the system clock. */
  readonly clock?: Pick<Clock, 'now' | 'after'>;
}

interface Heard {
  readonly beats: Heartbeats;
  status: NodeStatus;
  /** When it became suspect. */
  suspectMs: number;
  /** After a failure: the heartbeats since then, without a long silence between them. */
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
/** How long a node is only suspect because most others are silent as well. */
const MAX_DOUBT_MS = 60_000;
/** Two readings of one moment differ a little. */
const ROUNDING_MS = 1;
/** The silence after which a failed node is forgotten. */
const FORGOTTEN_MS = 24 * 3600_000;

/**
 * Tells from the rhythm of heartbeats which nodes have failed. Call `heartbeat` whenever something
 * arrives from a node.
 *
 * When more than half of the nodes fall silent together, it is more likely that this process is cut
 * off. For a minute they are only `suspect`.
 */
export class PhiAccrualDetector extends HostEmitter<HealthEvents> implements Judge {
  readonly #background: Pick<Clock, 'after'>;
  readonly #heard = new Map<string, Heard>();
  readonly #recoverAfter: number;
  readonly #settings: HeartbeatSettings;
  readonly #threshold: number;
  readonly #time: OwnTime;
  #cancel: Cancel | undefined;
  /** When most nodes were silent for the last time. */
  #deafMs: number = Number.NEGATIVE_INFINITY;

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
    this.#time = new OwnTime(() => clock.now(), 2 * TICK_MS);
  }

  /**
   * Call it when something has arrived from the node. For sources that only tell how long a node
   * has been silent, pass that time as `agoMs`, as often as you like: each heartbeat counts once.
   */
  heartbeat(id: string, agoMs = 0): void {
    checkArgument('heartbeat: id', id, TEXT);
    checkArgument('heartbeat: agoMs', agoMs, AGO);
    if (this.#cancel === undefined) this.#tick();
    const atMs = this.#time.now() - agoMs;
    const heard = this.#heard.get(id);
    if (heard !== undefined) return this.#hear(id, heard, atMs);
    const beats = new Heartbeats(this.#settings, atMs);
    const fresh: Heard = { beats, status: 'unknown', suspectMs: 0, recovered: 0 };
    this.#heard.set(id, fresh);
    if (this.phi(id) < this.#threshold / 2) this.#change(id, fresh, 'healthy');
  }

  /** How suspicious the silence of a node is: 0 for one from which nothing has arrived. */
  phi(id: string): number {
    return this.#heard.get(id)?.beats.phi(this.#time.now()) ?? 0;
  }

  /** Call it for a node that has left. One that is silent for a day is forgotten by itself. */
  forget(id: string): void {
    this.#heard.delete(id);
  }

  statusOf(node: NodeInfo): NodeStatus {
    if (node.state === 'draining') return 'shuttingDown';
    return this.#heard.get(node.id)?.status ?? 'unknown';
  }

  /** Forgets all nodes. The next heartbeat starts the detector again. */
  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
    this.#heard.clear();
  }

  #hear(id: string, heard: Heard, atMs: number): void {
    const { beats } = heard;
    if (atMs <= beats.lastMs + ROUNDING_MS) return;
    const isLate = beats.phi(atMs) >= this.#threshold;
    const hasFailed = heard.status === 'failed';
    // The silence of a failure is not usual. But when each heartbeat is late, the rhythm has
    // changed.
    beats.beat(atMs, !isLate || (hasFailed && heard.recovered > 0));
    heard.recovered = isLate ? 1 : heard.recovered + 1;
    if (!hasFailed || heard.recovered >= this.#recoverAfter) this.#change(id, heard, 'healthy');
  }

  #tick(): void {
    this.#cancel = this.#background.after(TICK_MS, () => this.#tick());
    this.#time.tick();
    const now = this.#time.now();
    const silent: [string, Heard][] = [];
    for (const [id, heard] of this.#heard) {
      if (heard.beats.phi(now) >= this.#threshold / 2) silent.push([id, heard]);
    }
    const suspects = silent.filter(([, { status }]) => status !== 'failed').length;
    const times = suspects === 0 ? [] : this.#livingMs();
    if (times.length > 1 && suspects * 2 > times.length) this.#deafMs = now;
    // Since when half of the other living nodes have been heard.
    const othersMs = times[Math.ceil((times.length - 1) / 2) - 1] ?? Number.POSITIVE_INFINITY;
    for (const [id, heard] of silent) this.#doubt(id, heard, now, othersMs);
  }

  #doubt(id: string, heard: Heard, now: number, othersMs: number): void {
    const { beats, status } = heard;
    if (status === 'failed') {
      if (now - beats.lastMs < FORGOTTEN_MS) return;
      this.#change(id, heard, 'unknown');
      this.#heard.delete(id);
      return;
    }
    if (status !== 'suspect') {
      heard.suspectMs = now;
      this.#change(id, heard, 'suspect');
    }
    const isOver = now - heard.suspectMs >= MAX_DOUBT_MS;
    // We may be cut off ourselves until half of the others were heard since this node is suspect.
    // After that, the node has the usual time to be heard as well.
    const isProven = othersMs >= heard.suspectMs && beats.phi(now, this.#deafMs) >= this.#threshold;
    if (!isOver && !isProven) return;
    heard.recovered = 0;
    this.#change(id, heard, 'failed');
  }

  /** When each node that has not failed was heard last, the latest first. */
  #livingMs(): readonly number[] {
    const living = [...this.#heard.values()].filter(({ status }) => status !== 'failed');
    return living.map(({ beats }) => beats.lastMs).sort((a, b) => b - a);
  }

  #change(id: string, heard: Heard, to: NodeStatus): void {
    const from = heard.status;
    heard.status = to;
    if (to !== from) this.emit('status', { node: id, from, to });
  }
}
