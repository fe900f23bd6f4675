// Keeps a stand-in (`../../rules/provenance.ts`) from giving results.
//
// The problem: a release without `previous` runs its commands on the state of the earlier version,
// until every member has it. Nobody can tell whether that code is right.
//
// The rules:
// - A stand-in that leads hands over to a member with the code of the active version, and logs no
//   call meanwhile.
// - While no such member runs, it answers, so that a correct program does not wait.
// - Once a stand-in has differed, it never answers, and the machine's timers are held.
import { CoxswainError } from '../../../errors.ts';
import { MIGRATE } from '../../../machines/defined/index.ts';
import type { NodeStatus } from '../../../node/index.ts';
import { findBetterLeader, needsItsCode } from '../../rules/index.ts';
import type { ClusterCommand } from '../core/commands.ts';
import type { SupervisedMachine } from '../core/supervised-machine.ts';
import { NEVER, type SupervisionDeps } from '../supervision/dependencies.ts';
import type { PeerVersions } from '../supervision/peer-versions.ts';
import type { VersionTrials } from '../supervision/version-trials.ts';

const RESEND_MS = 100;
/** Calls wait at most this long for a version that is about to be active, besides its trial. */
const RISING_MS = 2000;
/** A member that is gone looks so before its successor is elected. In election timeouts. */
const ASK_SHARE = 0.25;
const SILENT_SHARE = 0.75;

export class StandIns {
  /** False before this member has caught up, and once it closes. */
  isServing = false;
  readonly #deps: SupervisionDeps;
  readonly #peers: PeerVersions;
  readonly #trials: VersionTrials;
  /** By machine: since when all members have had a later version. */
  readonly #risingMs = new Map<string, number>();
  /** The machines whose calls this process has answered as a stand-in. */
  readonly #answered = new Set<string>();
  #announced = '';
  #askedMs = Number.NEGATIVE_INFINITY;
  #isProposing = false;

  constructor(deps: SupervisionDeps, peers: PeerVersions, trials: VersionTrials) {
    this.#deps = deps;
    this.#peers = peers;
    this.#trials = trials;
  }

  /** The machines whose calls this member could answer with the code of their version. */
  served(): readonly string[] {
    const all = this.isServing ? this.#deps.machine.inForce : [];
    return all.flatMap(({ may, name }) => (may.lead === 'yes' ? name : []));
  }

  /** Why this leader logs no call of a machine for which it is a stand-in. */
  refusalOf(supervised: SupervisedMachine): CoxswainError | undefined {
    const { condition, name, version } = supervised;
    if (needsItsCode(condition)) return supervised.distrust();
    const better = this.#betterLeader(this.#deps.node.status());
    const failure = this.#trials.failureOf(name);
    const why = better?.serves.includes(name)
      ? `${better.id} has that definition, and is about to lead`
      : (failure ?? (this.defers(supervised) ? 'the next version is about to be activated' : ''));
    if (why === '') return void this.#answered.add(name);
    const message =
      `the leader's build cannot run the active version ${version} of the machine '${name}', ` +
      `because its definition has no previous: ${why}`;
    return new CoxswainError('ERR_DIVERGED', message, { outcome: 'not-applied', retryable: true });
  }

  /**
   * True while the version is about to rise, as after the restart of a single member. A stand-in
   * that has answered already goes on.
   */
  defers(supervised: SupervisedMachine): boolean {
    const { name } = supervised;
    if (this.#answered.has(name)) return false;
    const { clock, node } = this.#deps;
    if (!this.#peers.haveLaterVersion(supervised, node.status().electionTimeoutMs[0])) {
      this.#risingMs.delete(name);
      return false;
    }
    const sinceMs = this.#risingMs.get(name) ?? clock.now();
    this.#risingMs.set(name, sinceMs);
    return clock.now() < sinceMs + RISING_MS || this.#trials.isRunning(name);
  }

  /** After a failed trial, ticks go on as soon as the timers of this machine are held. */
  readonly defersTicks = (standIn: SupervisedMachine): boolean => {
    if (!standIn.condition.isStandIn) return false;
    if (standIn.condition.timerTerm !== undefined || standIn.machine.pendingTimers === 0)
      return false;
    return this.#trials.failureOf(standIn.name) !== undefined || this.defers(standIn);
  };

  /** True if a query on this stand-in has to be answered by the leader. */
  mustAsk(supervised: SupervisedMachine): boolean {
    const { condition } = supervised;
    if (!condition.isStandIn || condition.dispute !== undefined) return false;
    const status = this.#deps.node.status();
    const { leader = this.#deps.self, role } = status;
    const isUnknown = leader !== this.#deps.self && this.#peers.silentMs(leader) === NEVER;
    const isServed = this.#voters(status).some(({ serves }) => serves.includes(supervised.name));
    const isRising = role === 'leader' && (this.#hasFailed(supervised) || this.defers(supervised));
    return needsItsCode(condition) || isUnknown || isServed || isRising;
  }

  /** Returns when the next step is due. */
  step(status: NodeStatus): number {
    const { clock, machine } = this.#deps;
    const served = JSON.stringify(this.served());
    const isStandIn = machine.inForce.some(({ condition }) => condition.isStandIn);
    const askMs = isStandIn ? this.#askedMs + ASK_SHARE * status.electionTimeoutMs[0] : NEVER;
    if (served !== this.#announced || clock.now() >= askMs) {
      this.#announced = served;
      this.#askedMs = clock.now();
      this.#peers.announce();
    }
    const nextMs = isStandIn ? this.#askedMs + ASK_SHARE * status.electionTimeoutMs[0] : NEVER;
    if (isStandIn && this.isServing) this.#warn();
    if (status.role !== 'leader') return nextMs;
    return Math.min(nextMs, this.#tendTimers(status));
  }

  /** The voter to which this leader should give way, because it is a stand-in. */
  betterLeader(status: NodeStatus): string | undefined {
    const isStandIn = this.#deps.machine.inForce.some(({ condition }) => condition.isStandIn);
    const mustYield = status.role === 'leader' && isStandIn && this.isServing;
    return mustYield ? this.#betterLeader(status)?.id : undefined;
  }

  /** The voter to which a leader that closes should hand over, if it matters. */
  successor(): string | undefined {
    const { machine, node } = this.#deps;
    const voters = this.#voters(node.status());
    const areAlike = voters.every(({ serves }) => serves.length === machine.inForce.length);
    return areAlike ? undefined : findBetterLeader([], voters, this.#stopped())?.id;
  }

  /** A version that rises at once, as after the restart of a single member, needs no warning. */
  #warn(): void {
    for (const { condition, name: machine, version } of this.#deps.machine.inForce) {
      const waits = this.#peers.whoLacks(machine, version + 1) !== '';
      if (!condition.isStandIn || (!waits && condition.isProven)) continue;
      const message =
        `version ${version} of the machine '${machine}' is active, and this build has no ` +
        'definition for it. While no member with the earlier build runs, the new commands run on ' +
        'the unmigrated state, and a mistake there can lose confirmed writes. Give defineMachine ' +
        "the earlier definition as previous, or previous: 'self' if this build is written for both";
      this.#deps.notices.once('warn', { machine, version }, message);
    }
  }

  #hasFailed({ condition, name }: SupervisedMachine): boolean {
    return condition.isStandIn && this.#trials.failureOf(name) !== undefined;
  }

  #betterLeader(status: NodeStatus) {
    return findBetterLeader(this.served(), this.#voters(status), this.#stopped());
  }

  #stopped(): readonly string[] {
    return this.#deps.machine.inForce.flatMap(({ condition, name }) =>
      needsItsCode(condition) ? name : [],
    );
  }

  /** The other voters that run. */
  #voters({ electionTimeoutMs, followers, voters }: NodeStatus) {
    const mostMs = SILENT_SHARE * electionTimeoutMs[0];
    const isRunning = (id: string) => {
      const { isMatchKnown, silentMs = 0, stranger } = followers.find((one) => one.id === id) ?? {};
      return (
        !stranger && (this.#peers.silentMs(id) < mostMs || (isMatchKnown && silentMs < mostMs))
      );
    };
    return voters
      .filter((id) => id !== this.#deps.self && isRunning(id))
      .map((id) => ({ id, serves: this.#peers.servedBy(id) }));
  }

  /** Holds timers and lets them go (`../../rules/machine-status.ts`). */
  #tendTimers({ term }: NodeStatus): number {
    const { clock, machine, node, signal, wake } = this.#deps;
    const served = this.served();
    const [command] = machine.inForce.flatMap((supervised): ClusterCommand[] => {
      const { condition, name: machine } = supervised;
      const { dispute, timerTerm } = condition;
      const isHeld =
        needsItsCode(condition) || dispute !== undefined || this.#hasFailed(supervised);
      if (isHeld !== (timerTerm !== undefined)) return [{ type: 'hold-timers', machine, isHeld }];
      const isDue = isHeld && timerTerm !== term && served.includes(machine);
      return isDue ? [{ type: 'machine', machine, call: MIGRATE }] : [];
    });
    if (command === undefined) return NEVER;
    if (!this.#isProposing) {
      this.#isProposing = true;
      // If it fails, a later step tries again.
      void node
        .propose(command, { signal })
        .then(wake, () => undefined)
        .then(() => (this.#isProposing = false));
    }
    return clock.now() + RESEND_MS;
  }
}
