// Lets a machine say that its member's start options disagree with the replicated state.
import type { OwnCommandContext } from '../../contracts/index.ts';

export interface WarningMachine {
  warningOfOptions(context: OwnCommandContext): string | undefined;
}
