// Replaces damaged files of a running member. The state machine has the effect of every applied
// entry, so a new snapshot replaces a damaged one, and makes the log before it unnecessary.
import type { Logger } from '../../contracts/index.ts';
import type { RaftState } from '../../raft/index.ts';
import type { EventQueue } from '../event-queue.ts';
import type { Meter } from '../metrics/meter.ts';
import { firstPartOf, LogReplacement } from './log-replacement.ts';

export interface DamageRepairParts {
  readonly state: Pick<RaftState, 'applied' | 'log' | 'options' | 'snapshots'>;
  readonly queue: Pick<EventQueue, 'push' | 'wake'>;
  readonly meter: Pick<Meter, 'counting'>;
  readonly logger: Pick<Logger, 'info' | 'warn'>;
  readonly startup: { readonly damage: string | undefined };
}

const ADVICE = 'Check the disk of this member';

export class DamageRepair {
  readonly #parts: DamageRepairParts;
  #log: LogReplacement | undefined;
  /** The first part of the damaged snapshot. */
  #snapshot: string | undefined;

  constructor(parts: DamageRepairParts) {
    this.#parts = parts;
    if (parts.startup.damage !== undefined) this.logIsDamaged(parts.startup.damage);
  }

  get isRepairing(): boolean {
    return this.#log !== undefined || this.#snapshot !== undefined;
  }

  get isReplacingLog(): boolean {
    return this.#log !== undefined;
  }

  fileWasReplaced(problem: string): void {
    this.#report(problem, 'a file was damaged, so this member has written it again');
  }

  /** The log is replaced once its present entries are applied. */
  logIsDamaged(problem: string): void {
    if (this.#log !== undefined) return;
    this.#log = new LogReplacement(this.#parts);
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
      logger.info({ recovered: true }, 'the damaged snapshot has been replaced');
    }
    if (this.#log !== undefined) this.#replaceLog(this.#log);
  }

  #replaceLog(replacement: LogReplacement): void {
    if (!replacement.isTrimmed) return replacement.advance();
    this.#log = undefined;
    const { upTo: index } = replacement;
    this.#parts.logger.info(
      { index, recovered: true },
      'the damaged part of the log has been replaced',
    );
  }

  #report(problem: string, consequence: string): void {
    const { logger, meter, queue } = this.#parts;
    meter.counting.storeDamages++;
    logger.warn({ problem }, `${consequence}. No data is lost. ${ADVICE}`);
    queue.wake();
  }
}
