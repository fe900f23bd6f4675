// Hands the core the proposals that wait, as one event a turn.
import type { Clock } from '../../contracts/index.ts';
import type { Propose, RaftState } from '../../raft/index.ts';
import { RepeatedCommands, type RepeatedCommandsParts } from '../sessions/repeated-commands.ts';
import { SessionOrder, type SessionOrderParts } from '../sessions/session-order.ts';
import type { LowDisk } from '../upkeep/low-disk.ts';
import type { MachineUpkeep } from '../upkeep/machine-upkeep.ts';
import type { Admission } from './admission.ts';
import { bodyOf, Evaluation, type EvaluationParts } from './evaluation.ts';
import type { Proposals } from './proposals.ts';
import type { VersionFloor } from './version-floor.ts';

export type NextProposalsParts<C> = EvaluationParts<C> & RepeatedCommandsParts & QueueParts;

interface QueueParts {
  readonly state: RaftState;
  readonly options: { readonly clock: Pick<Clock, 'wallMs'> };
  readonly lowDisk: Pick<LowDisk, 'screenProposals'>;
  readonly proposals: Proposals;
  readonly admission: Pick<Admission<unknown>, 'admit'>;
  readonly floor: Pick<VersionFloor, 'admit' | 'isReached'>;
  readonly sessions: SessionOrderParts['sessions'];
  readonly upkeep: Pick<MachineUpkeep, 'proposing'>;
}

/** Proposals handed to the core in one step: a count. */
const MAX_STEP_PROPOSALS = 8192;

export class NextProposals<C> {
  readonly #parts: NextProposalsParts<C>;
  readonly #evaluation: Evaluation<C>;
  readonly #repeats: RepeatedCommands;
  readonly #order: SessionOrder;

  constructor(parts: NextProposalsParts<C>) {
    this.#parts = parts;
    this.#evaluation = new Evaluation(parts);
    this.#repeats = new RepeatedCommands(parts);
    this.#order = new SessionOrder(parts);
  }

  /** Undefined when nothing waits, or this member may not append. */
  take(): Propose | undefined {
    const { admission, floor, options, proposals, state, upkeep } = this.#parts;
    const { leading, snapshots } = state;
    if (leading === undefined || leading.handover !== undefined) return undefined;
    // A state machine that differs from the others would give results that are of no use.
    if (snapshots.repairFrom > 0) return undefined;
    if (proposals.queued().length > 0) {
      this.#repeats.removeFromQueue();
      if (!this.#parts.lowDisk.screenProposals()) return undefined;
    }
    upkeep.proposing();
    if (proposals.waiting === 0) return undefined;
    this.#evaluation.postponeHeld();
    const count = Math.min((floor.isReached ? admission : floor).admit(), MAX_STEP_PROPOSALS);
    const queued = proposals.queued();
    const admitted = queued.length > count ? queued.slice(0, count) : queued;
    const some = this.#order.admit(admitted);
    // The core's entries are matched with the head of the queue, so the refused must leave it.
    if (some !== admitted) proposals.queued();
    if (some.length === 0) return some === admitted ? undefined : this.take();
    const evaluated = this.#evaluation.run(some);
    if (evaluated === 0) return undefined;
    const ready = evaluated < some.length ? some.slice(0, evaluated) : some;
    this.#repeats.proposed(ready);
    const bodies = ready.map(bodyOf);
    return { type: 'propose', bodies, wallMs: Math.max(0, Math.floor(options.clock.wallMs())) };
  }
}
