// Transfers leadership away from a member that should not answer the calls of its machines.
//
// A leader answers all commands, so it must trust its machines. One that has withheld a result
// transfers leadership even after its repair, since only another member can still give that result.
import type { NodeStatus } from '../../../node/index.ts';
import type { SupervisedMachine } from '../core/supervised-machine.ts';
import type { Comparisons } from './comparisons.ts';
import { NEVER, type SupervisionDeps } from './dependencies.ts';

const TRANSFER_MS = 1000;
const LOOK_MS = 500;

export class LeaderTransfers {
  /** A leader that closes chooses its successor by itself. */
  isClosing = false;
  readonly #deps: SupervisionDeps;
  readonly #comparisons: Pick<Comparisons, 'isUnequal' | 'soundPeers'>;
  /** By machine: how many results it had withheld when this member last did not lead. */
  readonly #withheld = new Map<string, number>();
  #notBeforeMs = 0;

  constructor(deps: SupervisionDeps, comparisons: Pick<Comparisons, 'isUnequal' | 'soundPeers'>) {
    this.#deps = deps;
    this.#comparisons = comparisons;
  }

  /** `better` is a voter that can log calls which this member cannot. Returns the next time. */
  step(status: NodeStatus, better: string | undefined): number {
    const { clock, machine, node } = this.#deps;
    if (status.role !== 'leader') {
      for (const { name, withheld } of machine.inForce) this.#withheld.set(name, withheld);
      return NEVER;
    }
    const unfit = machine.inForce.filter(this.#isUnfit);
    if (this.isClosing || (unfit.length === 0 && better === undefined)) return NEVER;
    if (clock.now() < this.#notBeforeMs) return this.#notBeforeMs;
    const target = better ?? this.#soundVoter(status, unfit);
    if (target === undefined) return clock.now() + LOOK_MS;
    this.#notBeforeMs = clock.now() + TRANSFER_MS;
    // If it fails, a later step tries again. Reports of soundness can be stale, so a transfer that
    // rests on them keeps its pause, in case leadership comes back.
    node.owner.stepAside(target, TRANSFER_MS).catch(() => undefined);
    return this.#notBeforeMs;
  }

  readonly #isUnfit = ({ may, name, withheld }: SupervisedMachine): boolean =>
    !may.answer || withheld > (this.#withheld.get(name) ?? 0);

  #soundVoter(
    { electionTimeoutMs, followers, voters }: NodeStatus,
    unfit: readonly SupervisedMachine[],
  ): string | undefined {
    const isSoundOn = (id: string) => (supervised: SupervisedMachine) =>
      this.#comparisons.soundPeers(supervised.name).includes(id) ||
      (!unfit.includes(supervised) && !this.#comparisons.isUnequal(supervised.name));
    return followers.find(({ id, silentMs }) => {
      const isLive = voters.includes(id) && silentMs < electionTimeoutMs[0];
      return isLive && this.#deps.machine.inForce.every(isSoundOn(id));
    })?.id;
  }
}
