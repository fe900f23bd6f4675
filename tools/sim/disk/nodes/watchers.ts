// Watches keys on one member after another, each time from where it was. It must receive each
// transaction that touches these keys once, complete and in order.
import { isDeepStrictEqual } from 'node:util';
import { CoxswainError } from '../../../../src/errors.ts';
import { KvClient, type KvEvent, type KvMachine } from '../../../../src/kv/index.ts';
import { Random } from '../../../../src/testkit/simulator/index.ts';
import { NAMESPACE, type Text } from './chronicle.ts';
import type { Cluster } from './cluster.ts';
import type { Node } from './member.ts';

type Watched = { readonly key: string } | { readonly prefix: string };

const WATCHED: readonly Watched[] = [{ key: 'a1' }, { key: 'b1' }, { prefix: 'a' }, { prefix: '' }];
/**
 * How long a watcher watches, pauses, and is sometimes busy with an event, on average. During the
 * calm none is busy: each has to see the end.
 */
const STAY_MS = 3000;
const AWAY_MS = 200;
const BUSY_MS = 500;

export class Watchers {
  readonly #watchers: readonly Watcher[];

  constructor(cluster: Cluster) {
    this.#watchers = WATCHED.map((watched) => new Watcher(cluster, watched));
  }

  /** The number of events that they have received. */
  get events(): number {
    return this.#watchers.reduce((sum, { events }) => sum + events, 0);
  }

  /** Has each watcher seen everything? */
  get areDone(): boolean {
    return this.#watchers.every(({ isDone }) => isDone);
  }

  start(): void {
    for (const watcher of this.#watchers) void watcher.live();
  }
}

class Watcher {
  events = 0;
  readonly #cluster: Cluster;
  readonly #watched: Watched;
  readonly #draw: Random;
  /** The last revision that was seen. */
  #seen = 0;

  constructor(cluster: Cluster, watched: Watched) {
    this.#cluster = cluster;
    this.#watched = watched;
    this.#draw = new Random(cluster.plan.seed, `watcher of ${JSON.stringify(watched)}`);
  }

  get isDone(): boolean {
    return this.#seen > 0 && this.#next() === undefined;
  }

  async live(): Promise<void> {
    for (;;) {
      await this.#cluster.sleep(this.#draw.exponential(AWAY_MS));
      const { machine, node } = this.#draw.pick(this.#cluster.members);
      if (machine !== undefined && node !== undefined) await this.#watch(machine, node);
    }
  }

  async #watch(machine: KvMachine, proposer: Node): Promise<void> {
    const { clock, plan, referee } = this.#cluster;
    const keys = new KvClient<string>({ proposer, machine, namespace: NAMESPACE });
    const stay = new AbortController();
    clock.after(this.#draw.exponential(STAY_MS), () => stay.abort());
    const from = { after: this.#seen, signal: stay.signal };
    try {
      for await (const event of keys.watch(this.#watched, from)) {
        this.#take(event);
        const isBusy = this.#draw.chance(0.2) && !this.#cluster.isCalm;
        if (isBusy) await this.#cluster.sleep(this.#draw.exponential(BUSY_MS));
      }
    } catch (error) {
      const { revision } = machine;
      const isGone = error instanceof CoxswainError && error.code === 'ERR_COMPACTED';
      const isLate = this.#seen < revision - plan.keys.keepRevisions;
      if (!isGone || !isLate) referee.fail(`a watcher who has seen ${this.#seen}: ${error}`);
      const fault = referee.chronicle.findFaultAt(revision, machine);
      if (fault !== undefined) referee.fail(`a watcher reads anew: ${fault}`);
      this.#seen = revision;
    }
  }

  #take(event: KvEvent<string>): void {
    const next = this.#next();
    const isMark = event.versions.length === 0;
    const isRight = isMark
      ? event.revision >= this.#seen && (next === undefined || next.revision > event.revision)
      : isDeepStrictEqual(event, next);
    if (!isRight) {
      const told = `${JSON.stringify(event)}, and not of ${JSON.stringify(next)}`;
      this.#cluster.referee.fail(`a watcher who has seen ${this.#seen} is told of ${told}`);
    }
    this.#seen = event.revision;
    if (!isMark) this.events++;
  }

  #next(): KvEvent<string> | undefined {
    return this.#cluster.referee.chronicle.next(this.#seen, (text) => this.#isWatched(text));
  }

  #isWatched({ key }: Text): boolean {
    return 'key' in this.#watched
      ? key === this.#watched.key
      : key.startsWith(this.#watched.prefix);
  }
}
