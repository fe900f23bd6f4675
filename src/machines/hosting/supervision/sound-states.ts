// Tells from the latest comparisons which members have a sound state: whether this member is ready,
// and whether a membership change would remove the last sound copy of a machine's state.
import type { Departure } from '../../abilities/index.ts';
import type { SupervisedMachine } from '../core/supervised-machine.ts';
import type { Comparisons } from './comparisons.ts';
import type { SupervisionDeps } from './dependencies.ts';

/** A member that has started waits this long to be compared. Too few members may be running. */
const FIRST_COMPARISON_MS = 5000;

export class SoundStates {
  readonly #deps: SupervisionDeps;
  readonly #comparisons: Pick<Comparisons, 'soundPeers' | 'verdictOn'>;
  /** The machines that have not been compared since this member caught up. */
  #uncompared: readonly string[] = [];
  #patienceEndMs = 0;

  constructor(deps: SupervisionDeps, comparisons: Pick<Comparisons, 'soundPeers' | 'verdictOn'>) {
    this.#deps = deps;
    this.#comparisons = comparisons;
  }

  /** Call it when this member has caught up. Its replay of the log may have given a wrong state. */
  caughtUp(): void {
    const { clock, machine } = this.#deps;
    if (this.#deps.node.status().voters.length === 1) return;
    this.#uncompared = machine.inForce.map(({ name }) => name);
    this.#patienceEndMs = clock.now() + FIRST_COMPARISON_MS;
  }

  /** Why this member is not ready, as far as its machines are concerned. */
  get obstacle(): string | undefined {
    const { clock, machine } = this.#deps;
    const waiting = machine.inForce.find((supervised) => this.#waitsForRepair(supervised));
    if (waiting !== undefined) {
      return `the machine '${waiting.name}' has diverged on this member, and waits for its repair`;
    }
    const isPatient = clock.now() < this.#patienceEndMs;
    this.#uncompared = this.#uncompared.filter((name) => isPatient && !this.#wasCompared(name));
    const [name] = this.#uncompared;
    return name && `the machine '${name}' has not been compared with the other members yet`;
  }

  /** Why these members must not leave now. */
  removalObstacle(departure: Departure): string | undefined {
    for (const supervised of this.#deps.machine.inForce) {
      const holders = this.#lastHolders(supervised, departure);
      if (holders === undefined) continue;
      return (
        `the state of the machine '${supervised.name}' could be lost with ${holders.join(', ')}, ` +
        'because no remaining voter that is running is known to have that state. Wait until the ' +
        'remaining members are ready'
      );
    }
    return undefined;
  }

  /**
   * Why a damaged member must not give up its store. It was absent from the latest comparison,
   * so its state may be the sound one if the others are in doubt.
   */
  healingObstacle(departure: Departure): string | undefined {
    const doubtful = this.#deps.machine.inForce.find(({ may, name }) => {
      const { isUnequal, winners = [] } = this.#comparisons.verdictOn(name)?.verdict ?? {};
      return !may.answer || (isUnequal === true && winners.length === 0);
    });
    if (doubtful === undefined) return this.removalObstacle(departure);
    return (
      `the machine '${doubtful.name}' is suspended or has diverged on the other members, and the ` +
      'damaged directory may have its last sound state. Repair that machine first'
    );
  }

  /** The departing members that have a sound state, if no remaining voter has that state too. */
  #lastHolders(
    { may, name }: SupervisedMachine,
    { leaving, replaced, staying }: Departure,
  ): readonly string[] | undefined {
    const {
      isUnequal,
      sides = [],
      winners = [],
    } = this.#comparisons.verdictOn(name)?.verdict ?? {};
    // Until a comparison has a winner, any of the states may be the sound one.
    const undecided = sides.length > 0 || !may.answer ? sides : [[this.#deps.self]];
    // A replacement begins with the leader's snapshot, so it can take over from a lone voter.
    const gone = isUnequal === true ? [...leaving, ...replaced] : leaving;
    const isLost = (ids: readonly string[]) =>
      ids.some((id) => gone.includes(id)) && !ids.some((id) => staying.includes(id));
    const lost = (winners.length > 0 ? [winners] : undecided).find(isLost);
    return lost?.filter((id) => gone.includes(id));
  }

  /**
   * A fault that no other member can repair does not count. Otherwise one machine would take every
   * member out of service, and stop the rollout of the release that corrects the fault.
   */
  #waitsForRepair(supervised: SupervisedMachine): boolean {
    const { condition, may, name } = supervised;
    if (may.answer) return false;
    return condition.hasLost || this.#comparisons.soundPeers(name).length > 0;
  }

  #wasCompared(name: string): boolean {
    const { isHistory, self } = this.#deps;
    const latest = this.#comparisons.verdictOn(name);
    if (latest === undefined || isHistory(latest.index)) return false;
    const { isWhole, losers, winners } = latest.verdict;
    return latest.reports.has(self) && (isWhole || [...winners, ...losers].includes(self));
  }
}
