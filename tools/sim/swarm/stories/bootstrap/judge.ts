// Checks what a list of members promises, from the logs and the status of all hosts. It knows
// nothing of the rules that decide, and nothing of their records.
//
// - One cluster: all leaders have one cluster id, a term has one leader, an index has one command.
// - No confirmed write is lost.
// - A voter that follows its leader is not removed.
// - A store that has lost its vote to another store under the same id never votes again,
//   unless its address is led back to it between a removal and the addition of another store.
import { isDeepStrictEqual } from 'node:util';
import type { LogWrite, MemberId } from '../../../../../src/contracts/index.ts';
import { decodeMembers } from '../../../../../src/formats/index.ts';
import type { NodeStatus } from '../../../../../src/node/index.ts';
import type { Configuration } from '../../../../../src/raft/index.ts';
import type { StoryRun } from '../story-run.ts';
import type { ListedHost } from './listed-host.ts';
import { ELECTION_MS, REPLACE_AFTER_MS } from './plan.ts';

/** A store that has followed for this long has surely been heard, and before a removal began. */
const HEALTHY_MS = 4 * ELECTION_MS;
/**
 * Stands for the store with which a member bootstrapped the cluster. The first entry has no
 * numbers.
 */
const FIRST_STORE = 0;

interface WrittenConfiguration {
  readonly config: Configuration;
  readonly atMs: number;
}

interface FollowingSpan {
  readonly id: MemberId;
  readonly store: number;
  readonly fromMs: number;
  untilMs: number;
}

export class ListJudge {
  /** The keys whose writes were confirmed. */
  readonly confirmed: string[] = [];
  /** The latest configuration that is seen committed. Undefined before the cluster begins. */
  config: Configuration | undefined;
  readonly #run: StoryRun;
  readonly #commands = new Map<number, unknown>();
  readonly #leaders = new Map<number, ListedHost>();
  /** By host and index: the configurations in its log. */
  readonly #written = new Map<ListedHost, Map<number, WrittenConfiguration>>();
  readonly #spans: FollowingSpan[] = [];
  readonly #openSpans = new Map<ListedHost, FollowingSpan>();
  /** By id: the stores that have voted under it, in order. */
  readonly #voted = new Map<MemberId, number[]>();
  /** The ids whose address has led to another process since their last removal. */
  readonly #rerouted = new Set<MemberId>();
  #configIndex = 0;
  #cluster: string | undefined;

  constructor(run: StoryRun) {
    this.#run = run;
  }

  rerouted(id: MemberId): void {
    this.#rerouted.add(id);
  }

  applied({ id }: ListedHost, index: number, command: unknown): void {
    if (!this.#commands.has(index)) this.#commands.set(index, structuredClone(command));
    else if (!isDeepStrictEqual(this.#commands.get(index), structuredClone(command))) {
      this.#run.alarm(`two clusters: ${id} applies another command at ${index} than the others`);
    }
  }

  wrote(host: ListedHost, { entries = [], reset, truncateFrom = Infinity }: LogWrite): void {
    const written = this.#written.get(host) ?? new Map<number, WrittenConfiguration>();
    this.#written.set(host, written);
    const from = reset === undefined ? Math.min(truncateFrom, entries[0]?.index ?? Infinity) : 0;
    for (const index of written.keys()) if (index >= from) written.delete(index);
    for (const { body, index, kind } of entries) {
      if (kind === 'members')
        written.set(index, { config: decodeMembers(body).config, atMs: this.#run.world.now });
    }
  }

  /** Called after every step of the clock. */
  look(statuses: ReadonlyMap<ListedHost, NodeStatus>): void {
    for (const [host, status] of statuses) if (status.role === 'leader') this.#leads(host, status);
    for (const [host, span] of this.#openSpans) {
      if (!statuses.has(host) || span.store !== storeOf(host.store)) this.#openSpans.delete(host);
    }
    const highest = Math.max(0, ...this.#leaders.keys());
    const leader = statuses.get(this.#leaders.get(highest) as ListedHost);
    for (const [host, status] of statuses) {
      const follows =
        status.role === 'follower' && status.term === highest && status.leader !== undefined;
      this.#follows(host, follows && status.admitted && leader?.role === 'leader');
      for (const [index, written] of this.#written.get(host) ?? []) {
        const isCommitted =
          this.#cluster !== undefined && index <= Math.min(status.commit, status.durable);
        if (isCommitted && index > this.#configIndex) this.#committed(index, written);
      }
    }
  }

  /** True if this host has the store with which its id votes. */
  votes({ member: id, store }: ListedHost): boolean {
    const { config } = this;
    if (config === undefined || store === undefined || !config.voters.includes(id)) return false;
    return storeOf(config.incarnations.get(id)) === storeOf(store);
  }

  #leads(host: ListedHost, { cluster, term }: NodeStatus): void {
    this.#cluster ??= cluster;
    const known = this.#leaders.get(term) ?? host;
    this.#leaders.set(term, known);
    if (cluster !== this.#cluster) this.#run.alarm(`two clusters: ${host.id} leads a second one`);
    if (known === host) return;
    this.#run.alarm(`two clusters: ${known.id} and ${host.id} both lead in term ${term}`);
  }

  #follows(host: ListedHost, isSo: boolean): void {
    const nowMs = this.#run.world.now;
    const open = this.#openSpans.get(host);
    if (!isSo) this.#openSpans.delete(host);
    else if (open !== undefined) open.untilMs = nowMs;
    else {
      const span = { id: host.member, store: storeOf(host.store), fromMs: nowMs, untilMs: nowMs };
      this.#openSpans.set(host, span);
      this.#spans.push(span);
    }
  }

  #committed(index: number, { atMs, config }: WrittenConfiguration): void {
    const before = this.config;
    this.config = config;
    this.#configIndex = index;
    for (const id of before?.voters ?? []) {
      if (!config.voters.includes(id))
        this.#removed(id, storeOf(before?.incarnations.get(id)), atMs);
    }
    for (const id of config.voters) {
      const store = storeOf(config.incarnations.get(id));
      const stores = this.#voted.get(id) ?? [];
      if (stores.at(-1) === store) continue;
      if (stores.includes(store) && !this.#rerouted.has(id)) {
        this.#run.alarm(`two stores take turns: a replaced ${id} votes again`);
      }
      if (before !== undefined) this.#run.say(stores.length === 0 ? 'added' : 'replaced', id);
      this.#voted.set(id, [...stores, store]);
    }
  }

  #removed(id: MemberId, store: number, atMs: number): void {
    this.#run.say('removed', id);
    this.#rerouted.delete(id);
    const sinceMs = atMs - REPLACE_AFTER_MS;
    const wasHealthy = this.#spans.some(
      (span) =>
        span.id === id &&
        span.store === store &&
        Math.min(span.untilMs, atMs) - Math.max(span.fromMs, sinceMs) >= HEALTHY_MS,
    );
    if (wasHealthy)
      this.#run.alarm(`a healthy voter is evicted: ${id} has just followed its leader`);
  }
}

/** The stores of first members have even numbers. */
function storeOf(incarnation: number | undefined): number {
  return incarnation === undefined || incarnation % 2 === 0 ? FIRST_STORE : incarnation;
}
