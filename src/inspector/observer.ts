// Samples the nodes of this process, twice a second while a page is open, and keeps the last
// minutes for pages that are opened later. Everything that it keeps is bounded.

import type { Cancel, Clock } from '../contracts/index.ts';
import { HostMistakes, silentLogger } from '../host/index.ts';
import {
  type Happened,
  type MemberSample,
  type Messages,
  momentOf,
  type Occurrence,
  type PackedPoint,
  packMoment,
} from './messages.ts';
import { listenTo } from './node-events.ts';
import { NodeSampler } from './node-sample.ts';
import type { InspectedNode, LeaderSample } from './options.ts';

const SAMPLE_MS = 500;
/** The time between history points. While no page is open, no other samples are taken. */
const KEPT_MS = 2000;
/** The history points kept for each member: 15 minutes. */
const MAX_MOMENTS = 450;
const MAX_EVENTS = 400;
/** The maximum number of members with a history, even if members are replaced over and over. */
const MAX_MEMBERS = 100;

export type Publish = <E extends keyof Messages>(event: E, message: Messages[E]) => void;

interface Followed {
  readonly sampler: NodeSampler;
  readonly leave: () => void;
}

export class Observer {
  readonly #clock: Clock;
  readonly #nodes: () => readonly InspectedNode[];
  readonly #publish: Publish;
  readonly #followed = new Map<InspectedNode, Followed>();
  readonly #history = new Map<string, PackedPoint[]>();
  readonly #happened: Happened[] = [];
  readonly #mistakes = new HostMistakes(silentLogger);
  readonly #isWatched: () => boolean;
  readonly #leaderSample: LeaderSample | undefined;
  #keptMs = Number.NEGATIVE_INFINITY;
  #isSlow = false;
  #cancel: Cancel;

  constructor(
    nodes: () => readonly InspectedNode[],
    clock: Clock,
    publish: Publish,
    isWatched: () => boolean,
    leaderSample?: LeaderSample | undefined,
  ) {
    this.#leaderSample = leaderSample;
    this.#isWatched = isWatched;
    this.#nodes = nodes;
    this.#clock = clock;
    this.#publish = publish;
    this.#cancel = () => undefined;
    this.#poll();
  }

  /** The members in this process, and those that ran here before, which a page shows as missing. */
  get members(): readonly string[] {
    const ids = [...this.#followed.keys()].map(({ id }) => id);
    return [...new Set([...this.#history.keys(), ...ids])];
  }

  get happened(): readonly Happened[] {
    return this.#happened;
  }

  history(): Readonly<Record<string, readonly PackedPoint[]>> {
    return Object.fromEntries(this.#history);
  }

  record(member: string, occurrence: Occurrence): void {
    const event: Happened = { atMs: this.#clock.wallMs(), member, ...occurrence };
    this.#happened.push(event);
    if (this.#happened.length > MAX_EVENTS) this.#happened.shift();
    this.#publish('happened', event);
  }

  /** A page was opened. */
  watched(): void {
    if (!this.#isSlow) return;
    this.#cancel();
    this.#pollLater();
  }

  close(): void {
    this.#cancel();
    for (const { leave } of this.#followed.values()) leave();
    this.#followed.clear();
  }

  #poll(): void {
    try {
      this.#follow(this.#nodes());
      this.#sample();
    } catch (error) {
      // Thrown in a timer, the error would crash the host's process.
      this.#mistakes.tell('the inspector could not read its nodes', error);
    }
    this.#pollLater();
  }

  #pollLater(): void {
    this.#isSlow = this.#followed.size > 0 && !this.#isWatched();
    this.#cancel = this.#clock.after(this.#isSlow ? KEPT_MS : SAMPLE_MS, () => this.#poll());
  }

  #sample(): void {
    const atMs = this.#clock.wallMs();
    const nowMs = this.#clock.now();
    const isKept = nowMs - this.#keptMs > KEPT_MS - SAMPLE_MS / 2;
    if (isKept) this.#keptMs = nowMs;
    for (const { sampler } of this.#followed.values()) {
      const sample =
        (this.#isSlow && sampler.repeatIfIdle(atMs, nowMs)) || sampler.take(atMs, nowMs);
      if (isKept) this.#keep(sample);
      const relayed = this.#isWatched() ? this.#leaderSample?.(sample) : undefined;
      this.#publish('sample', relayed === undefined ? sample : { ...sample, relayed });
    }
  }

  /** A restarted member is a new node object with the same id. */
  #follow(nodes: readonly InspectedNode[]): void {
    for (const [node, { leave }] of this.#followed) {
      if (nodes.includes(node)) continue;
      leave();
      this.#followed.delete(node);
    }
    for (const node of nodes) {
      if (this.#followed.has(node)) continue;
      const leave = listenTo(node, (event) => this.record(node.id, event));
      this.#followed.set(node, { sampler: new NodeSampler(node), leave });
      if (Number.isFinite(this.#keptMs)) this.record(node.id, { what: 'opened' });
    }
  }

  #keep(sample: MemberSample): void {
    const moments = this.#history.get(sample.member) ?? [];
    moments.push(packMoment(momentOf(sample)));
    if (moments.length > MAX_MOMENTS) moments.shift();
    this.#history.set(sample.member, moments);
    if (this.#history.size <= MAX_MEMBERS) return;
    const [oldest = ''] = this.#history.keys();
    this.#history.delete(oldest);
  }
}
