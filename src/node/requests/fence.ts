// Lets the owner of a node stop it from serving, while the node goes on replicating. `openCluster`
// does that during a split brain, which the node cannot see: each half has a majority of its own.
import { CoxswainError } from '../../errors.ts';

/** @internal */
export interface FenceRule {
  /** The message with which calls are refused. */
  readonly reason: string;
  /** True for a command or a query that is served all the same. Nobody has validated it yet. */
  readonly allows: (request: unknown) => boolean;
}

/** While it has a rule, a leader logs no commands or ticks, and reads must be `local`. @internal */
export class Fence {
  rule: FenceRule | undefined;

  refusalOf(request: unknown): CoxswainError | undefined {
    const { rule } = this;
    if (rule === undefined || rule.allows(request)) return undefined;
    const details = { outcome: 'not-applied', retryable: true } as const;
    return new CoxswainError('ERR_NO_LEADER', rule.reason, details);
  }
}
