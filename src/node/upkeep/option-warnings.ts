// Logs that the start options of this member's state machine disagree with the replicated state.
import type { Logger } from '../../contracts/index.ts';
import type { WarningMachine } from '../../machines/abilities/index.ts';
import { membersOf, type RaftState } from '../../raft/index.ts';
import type { AppliedPoint } from '../machine/applied-point.ts';

export interface OptionWarningsParts {
  readonly state: RaftState;
  readonly options: { readonly stateMachine: WarningMachine; readonly logger: Logger };
  readonly applied: Pick<AppliedPoint, 'index' | 'machineVersion'>;
}

export class OptionWarnings {
  readonly #parts: OptionWarningsParts;
  /** The states before this entry are replayed, and so outdated. */
  readonly #fromIndex: number;
  #logged: string | undefined;

  constructor(parts: OptionWarningsParts) {
    this.#parts = parts;
    this.#fromIndex = parts.state.log.last;
  }

  /** Logs each warning once. */
  check(): void {
    const { applied, options, state } = this.#parts;
    if (applied.index < Math.max(this.#fromIndex, state.commit)) return;
    const members = membersOf(state.config).length;
    const { machineVersion } = applied;
    const warning = options.stateMachine.warningOfOptions({ machineVersion, members });
    if (warning !== undefined && warning !== this.#logged) options.logger.warn({}, warning);
    this.#logged = warning;
  }
}
