// Looks at the nodes of this process twice a second, and keeps the last minutes for pages that are
// opened later. Everything it keeps is bounded.
import type { Cancel, Clock } from '../contracts/index.ts';
import { HostMistakes, silentLogger } from '../host/index.ts';
import {
  type Happened,
  type MemberSample,
  type Messages,
  momentOf,
  type Occurrence,
  type PackedMoment,
  packMoment,
} from './messages.ts';
import { listenTo } from './node-events.ts';
import { NodeSampler } from './node-sample.ts';
import type { InspectedNode } from './options.ts';

const SAMPLE_MS = 500;
/** A moment is kept for every so many samples. */
const KEPT_EVERY = 4;
/** Moments kept of each member: a quarter of an hour. */
const MAX_MOMENTS = 450;
const MAX_EVENTS = 400;
/** Members whose moments are kept, also when they are replaced over and over: a count. */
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
  readonly #history = new Map<string, PackedMoment[]>();
  readonly #happened: Happened[] = [];
  readonly #mistakes = new HostMistakes(silentLogger);
  #samples = 0;
  #cancel: Cancel;

  constructor(nodes: () => readonly InspectedNode[], clock: Clock, publish: Publish) {
    this.#nodes = nodes;
    this.#clock = clock;
    this.#publish = publish;
    this.#cancel = () => undefined;
    this.#look();
  }

  /** The members in this process, and those that have run here before: a page should miss them. */
  get members(): readonly string[] {
    const ids = [...this.#followed.keys()].map(({ id }) => id);
    return [...new Set([...this.#history.keys(), ...ids])];
  }

  get happened(): readonly Happened[] {
    return this.#happened;
  }

  history(): Readonly<Record<string, readonly PackedMoment[]>> {
    return Object.fromEntries(this.#history);
  }

  tell(member: string, occurrence: Occurrence): void {
    const event: Happened = { atMs: this.#clock.wallMs(), member, ...occurrence };
    this.#happened.push(event);
    if (this.#happened.length > MAX_EVENTS) this.#happened.shift();
    this.#publish('happened', event);
  }

  close(): void {
    this.#cancel();
    for (const { leave } of this.#followed.values()) leave();
    this.#followed.clear();
  }

  #look(): void {
    this.#cancel = this.#clock.after(SAMPLE_MS, () => this.#look());
    try {
      this.#follow(this.#nodes());
      this.#sample();
    } catch (error) {
      // In a timer, the error would end the host's process.
      this.#mistakes.tell('the inspector could not read its nodes', error);
    }
  }

  #sample(): void {
    const atMs = this.#clock.wallMs();
    const isKept = this.#samples++ % KEPT_EVERY === 0;
    for (const { sampler } of this.#followed.values()) {
      const sample = sampler.take(atMs);
      if (isKept) this.#keep(sample);
      this.#publish('sample', sample);
    }
  }

  /** A member that was started again is another node with the same id. */
  #follow(nodes: readonly InspectedNode[]): void {
    for (const [node, { leave }] of this.#followed) {
      if (nodes.includes(node)) continue;
      leave();
      this.#followed.delete(node);
    }
    for (const node of nodes) {
      if (this.#followed.has(node)) continue;
      const leave = listenTo(node, (event) => this.tell(node.id, event));
      this.#followed.set(node, { sampler: new NodeSampler(node), leave });
      if (this.#samples > 0) this.tell(node.id, { what: 'opened' });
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
