// What a member does about the active machines that its build lacks, and about names in its build
// that the cluster has removed.
//
// A leader without the code holds the calls, and transfers leadership to a voter that lacks fewer
// machines. Since that number falls with each transfer, no two members hand over in turn.
import { CoxswainError } from '../../../errors.ts';
import type { NodeStatus } from '../../../node/index.ts';
import type { MissingCalls } from '../core/cluster-observer.ts';
import { wasRemoved } from '../core/require-machine.ts';
import type { Comparisons } from './comparisons.ts';
import type { SupervisionDeps } from './dependencies.ts';
import { type PeerVersions, SILENT_MS } from './peer-versions.ts';

export interface MissingDeps extends SupervisionDeps {
  readonly comparisons: Pick<Comparisons, 'isUnequal' | 'soundPeers'>;
  readonly peers: PeerVersions;
}

export class MissingMachines implements MissingCalls {
  readonly #deps: MissingDeps;
  readonly #startMs: number;

  constructor(deps: MissingDeps) {
    this.#deps = deps;
    this.#startMs = deps.clock.now();
  }

  get awaited(): readonly string[] {
    const { clock, machine, node, peers, self } = this.#deps;
    const status = node.status();
    const isUnheard = (id: string) => id !== self && !peers.heard.has(id);
    const isNew = clock.now() < this.#startMs + SILENT_MS;
    if (isNew && status.voters.some(isUnheard)) return machine.missing;
    const better = this.#betterVoters(status);
    return machine.missing.filter((name) => better.some((id) => peers.codeOf(id, name)));
  }

  betterLeader(status: NodeStatus): string | undefined {
    if (this.#deps.machine.missing.length === 0) return undefined;
    const { electionTimeoutMs, followers } = status;
    const isLive = (id: string) =>
      followers.some((each) => each.id === id && each.silentMs < electionTimeoutMs[0]);
    return this.#betterVoters(status).find(isLive);
  }

  /** Why this leader does not log a call. A patch never waits, since it may be logged as it is. */
  refusalOfCall(name: string, isPatch: boolean): CoxswainError | undefined {
    const { missing, removed } = this.#deps.machine;
    if (removed.includes(name)) return wasRemoved(name);
    if (!missing.includes(name) || (!isPatch && this.awaited.includes(name))) return undefined;
    return this.#lack(name, 'ERR_VERSION_UNSUPPORTED');
  }

  /** A client takes ERR_NOT_LEADER as the advice to ask another member. */
  refusalOfQuery(name: string): CoxswainError | undefined {
    const { machine, peers } = this.#deps;
    if (!machine.missing.includes(name)) return undefined;
    const hasCode = (id: string) => peers.codeOf(id, name) && peers.silentMs(id) <= SILENT_MS;
    return this.#lack(
      name,
      peers.members.some(hasCode) ? 'ERR_NOT_LEADER' : 'ERR_VERSION_UNSUPPORTED',
    );
  }

  /** Call it once this member has caught up. It logs each finding once. */
  step(): void {
    const { machine: cluster, notices } = this.#deps;
    const { missing, release, removed, supported } = cluster;
    for (const machine of missing) {
      const step = release.retired.includes(machine)
        ? 'To drop the data, run coxswain machine remove'
        : 'Deploy a build that has the machine, or declare it as null and remove it';
      const message =
        `this build lacks the machine '${machine}'. Its data is kept, but this member runs none ` +
        `of its calls, timers or messages. ${step}`;
      notices.once('warn', { machine }, message);
    }
    for (const [machine] of removed.length === 0 ? [] : supported) {
      if (removed.includes(machine))
        notices.once('error', { machine }, wasRemoved(machine).message);
    }
    const { suspicion } = release;
    if (suspicion !== undefined) notices.once('error', {}, suspicion.message);
  }

  /** The running voters with sound states that lack fewer machines than this member. */
  #betterVoters({ voters }: NodeStatus): readonly string[] {
    const { comparisons, machine, peers } = this.#deps;
    const names = machine.inForce.map(({ name }) => name);
    const lackedBy = (id: string) => names.filter((name) => !peers.codeOf(id, name)).length;
    const isSound = (id: string) =>
      names.every(
        (name) => !comparisons.isUnequal(name) || comparisons.soundPeers(name).includes(id),
      );
    return voters.filter(
      (id) =>
        peers.silentMs(id) <= SILENT_MS && lackedBy(id) < machine.missing.length && isSound(id),
    );
  }

  #lack(name: string, code: 'ERR_NOT_LEADER' | 'ERR_VERSION_UNSUPPORTED'): CoxswainError {
    const message =
      `the build of the member ${this.#deps.self} lacks the machine '${name}'. Its data is kept, ` +
      'but its calls need a member that has it in the option machines';
    return new CoxswainError(code, message, {
      outcome: 'not-applied',
      retryable: code === 'ERR_NOT_LEADER',
    });
  }
}
