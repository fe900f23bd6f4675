// Replaces damaged files of a running member. The state machine has the effect of every applied
// entry, so a new snapshot replaces a damaged one, and makes the log before it unnecessary.
import type { Logger } from '../../contracts/index.ts';
import type { RaftState } from '../../raft/index.ts';
import { baseOf } from '../../raft/internal.ts';
import type { EventQueue } from '../event-queue.ts';
import type { Meter } from '../metrics/meter.ts';

export interface DamageRepairParts {
  readonly state: Pick<RaftState, 'applied' | 'log' | 'options' | 'snapshots'>;
  readonly queue: Pick<EventQueue, 'push' | 'wake'>;
  readonly meter: Pick<Meter, 'counting'>;
  readonly logger: Pick<Logger, 'info' | 'warn'>;
  readonly startup: { readonly damage: string | undefined };
}

interface DamagedLog {
  /** The last entry when the damage was found. A store writes later ones to other files. */
  upTo: number;
  hasAsked: boolean;
  /** The snapshot up to which the log was last trimmed. */
  trimmedTo?: string;
}

const ADVICE = 'Check the disk of this member';

export class DamageRepair {
  readonly #parts: DamageRepairParts;
  #log: DamagedLog | undefined;
  /** The first part of the damaged snapshot. */
  #snapshot: string | undefined;

  constructor(parts: DamageRepairParts) {
    this.#parts = parts;
    if (parts.startup.damage !== undefined) this.logIsDamaged(parts.startup.damage);
  }

  /** The damaged entries must be committed. */
  logIsDamaged(problem: string): void {
    if (this.#log !== undefined) return;
    this.#log = { upTo: this.#parts.state.log.last, hasAsked: false };
    this.#report(problem, 'the log is damaged, so this member replaces it with a snapshot');
  }

  /** `id` names the first part, whichever part is damaged. */
  snapshotIsDamaged(id: string, problem: string): void {
    if (this.#snapshot === id) return;
    this.#snapshot = id;
    this.#parts.queue.push({ type: 'take-snapshot', index: 0, distrusts: id });
    this.#report(problem, 'a snapshot is damaged, so this member takes a new one');
  }

  endTurn(): void {
    const { logger, state } = this.#parts;
    if (this.#snapshot !== undefined && firstPartOf(state)?.id !== this.#snapshot) {
      this.#snapshot = undefined;
      logger.info({}, 'the damaged snapshot has been replaced');
    }
    if (this.#log !== undefined) this.#replaceLog(this.#log);
  }

  #replaceLog(damaged: DamagedLog): void {
    const { logger, queue, state } = this.#parts;
    const { applied, log, options } = state;
    // A new leader may have removed uncommitted entries.
    damaged.upTo = Math.min(damaged.upTo, log.last);
    const index = damaged.upTo;
    if (log.base.index >= index) {
      this.#log = undefined;
      return logger.info({ index }, 'the damaged part of the log has been replaced');
    }
    if (Math.min(applied, log.durable) < index) return;
    const snapshot = firstPartOf(state);
    if (snapshot !== undefined && snapshot.index >= index) {
      if (damaged.trimmedTo !== snapshot.id) queue.push({ type: 'trim-log', isLow: true });
      damaged.trimmedTo = snapshot.id;
    } else if (!damaged.hasAsked) {
      damaged.hasAsked = true;
      // An incremental snapshot would build on files from the same disk.
      queue.push({ type: 'take-snapshot', index, isWhole: options.snapshot.isShallow !== true });
    }
  }

  #report(problem: string, consequence: string): void {
    const { logger, meter, queue } = this.#parts;
    meter.counting.storeDamages++;
    logger.warn({ problem }, `${consequence}. No data is lost. ${ADVICE}`);
    queue.wake();
  }
}

/** The latest snapshot, or the one on which it builds if it is incremental. */
export function firstPartOf({
  snapshots: { latest },
}: Pick<RaftState, 'snapshots'>): { readonly id: string; readonly index: number } | undefined {
  return baseOf(latest) ?? latest;
}
