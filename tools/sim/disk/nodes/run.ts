// Runs a cluster of whole nodes on simulated disks: faults for a while, and then everything is
// healed. What is left must be everything that was promised.
import type { CoxswainError } from '../../../../src/errors.ts';
import { jsonValues } from '../../../../src/kv/index.ts';
import { NAMESPACE } from './chronicle.ts';
import { Clients } from './clients.ts';
import { Cluster } from './cluster.ts';
import { Lockers } from './lockers.ts';
import type { Member } from './member.ts';
import { Operator } from './operator.ts';
import type { NodesPlan } from './plan.ts';
import type { NodesLine } from './referee.ts';
import { Trouble } from './trouble.ts';
import { Watchers } from './watchers.ts';

/** Limits of simulated time, in ms. */
const FORMATION_MS = 30_000;
const HEALING_MS = 120_000;
const STEP_MS = 50;

export class Run {
  readonly cluster: Cluster;
  readonly watchers: Watchers;
  readonly #clients: Clients;
  readonly #lockers: Lockers;
  readonly #operator: Operator;
  readonly #trouble: Trouble;

  constructor(plan: NodesPlan, said: (line: NodesLine) => void) {
    this.cluster = new Cluster(plan, {
      called: (member, call, when) => this.#trouble.look(member, call, when),
      stopped: (member, error) => this.#stopped(member, error),
      said,
    });
    this.watchers = new Watchers(this.cluster);
    this.#clients = new Clients(this.cluster);
    this.#lockers = new Lockers(this.cluster);
    this.#operator = new Operator(this.cluster);
    this.#trouble = new Trouble(this.cluster);
  }

  async toTheEnd(): Promise<void> {
    const { clock, members, network, plan, referee } = this.cluster;
    for (const member of members) void member.start();
    await this.#until(
      'no leader at the start',
      () => this.cluster.leader !== undefined,
      FORMATION_MS,
    );
    Object.assign(network, {
      drop: plan.network.drop,
      duplicate: plan.network.duplicate,
      delayMs: [0, plan.network.delayMs],
    });
    this.cluster.isCalm = false;
    this.#clients.start();
    this.#lockers.start();
    this.watchers.start();
    this.#trouble.start();
    const endMs = clock.now() + plan.durationMs;
    while (clock.now() < endMs && referee.broken === undefined) await clock.advance(STEP_MS);
    if (referee.broken === undefined) await this.#heal();
    for (const member of members) member.end(false);
  }

  async #heal(): Promise<void> {
    const { cluster } = this;
    const { members, network, referee } = cluster;
    cluster.isCalm = true;
    cluster.say('calm', '');
    Object.assign(network, { drop: 0, duplicate: 0, delayMs: [0, 0] });
    network.heal();
    const areAllUp = () => cluster.nodes.length === members.length;
    const isWhole = () => {
      if (!areAllUp() || members.some(({ isReplaced }) => isReplaced)) return false;
      return cluster.leader?.members().committed.voters.length === members.length;
    };
    await this.#until('not all members are back', isWhole, HEALING_MS);
    await this.#until('clients still wait for answers', () => this.#clients.areDone, HEALING_MS);
    await this.#until('somebody still waits for a lock', () => this.#lockers.areDone, HEALING_MS);
    let isLast = false;
    void this.#proposeLast().then(() => {
      isLast = true;
    });
    const isDone = () => {
      const { last } = cluster.leader?.status() ?? {};
      return isLast && areAllUp() && cluster.nodes.every((node) => node.status().applied === last);
    };
    await this.#until('no progress after healing', isDone, HEALING_MS);
    await this.#until(
      'watchers did not receive everything',
      () => this.watchers.areDone,
      HEALING_MS,
    );
    if (referee.broken !== undefined) return;
    this.#lockers.judge();
    referee.judge(members.flatMap(({ machine }) => machine ?? []));
  }

  /** Writes something for every watcher. After that, nobody proposes anything. */
  async #proposeLast(): Promise<void> {
    for (let turn = 0; ; turn++) {
      const reason = `last/${turn}`;
      const content = jsonValues<string>().encode(reason);
      const writes = ['a1', 'b1'].map((key) => ({ namespace: NAMESPACE, key, content }));
      const proposed = this.cluster.leader?.propose({ type: 'write', writes, reason });
      const isDone = await proposed?.then(
        () => true,
        () => false,
      );
      if (isDone === true) return;
      await this.cluster.sleep(STEP_MS);
    }
  }

  async #until(complaint: string, isSo: () => boolean, limitMs: number): Promise<void> {
    const { clock, referee } = this.cluster;
    const endMs = clock.now() + limitMs;
    while (!isSo() && referee.broken === undefined) {
      if (clock.now() >= endMs) referee.fail(complaint);
      await clock.advance(STEP_MS);
    }
  }

  /** A member did not start, or stopped by itself. */
  #stopped(member: Member, { code, message }: CoxswainError): void {
    const { isCalm, referee } = this.cluster;
    member.end(false);
    // The names of snapshots contain random numbers.
    const detail = `${code}: ${message.replaceAll(/[0-9a-f]{14}/g, '*')}`;
    this.cluster.say('stops', member.id, detail);
    const isRefused = code === 'ERR_STORE_CORRUPT' || code === 'ERR_STORE_FORMAT';
    const isOfTheDisk = code === 'ERR_STORE_FAILED' || code === 'ERR_DISK_FULL';
    // A disk that cannot even be opened is given up if it fails without any more faults.
    const isGivenUp = isRefused || (isOfTheDisk && isCalm);
    if (member.isHurt && isGivenUp && !member.isReplaced) void this.#operator.replace(member);
    else if (isOfTheDisk) this.cluster.startLater(member);
    else referee.fail(`${member.id} stops: ${detail}`);
  }
}
