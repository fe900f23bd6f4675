// Decides how long a claim is retried after the state machine has refused it for a transient
// reason: the machine version with locks is not active yet, or all leases are in use.
import type { Clock } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { HostMistakes } from '../../host/index.ts';
import { type KvProposer, type KvRefusal, refusalError } from '../../kv/index.ts';
import { KV_SINCE } from '../../kv/internal.ts';
import type { NodeStatus } from '../../node/index.ts';

/** Members need a moment to agree on a version, even if all of them support it. */
const UPGRADE_MS = 10_000;
/** A burst of calls may use up all leases for a moment. */
const FULL_MS = 3000;

/** `none`: this member's newest version is active. `unknown`: the proposer does not report it. */
export type Upgrade = 'pending' | 'blocked' | 'none' | 'unknown';

const REMEDIES: Readonly<Record<Upgrade, string>> = {
  pending: 'it becomes active once every member is running',
  blocked: 'upgrade all members to this release first',
  none: 'add a row with that version to the versions of combineMachines',
  unknown: 'start every member; if some run an earlier release, upgrade all members first',
};

export interface RefusalPolicyParts {
  readonly clock: Pick<Clock, 'now'>;
  readonly mistakes: HostMistakes;
  /** When another claim of the same `Locks` last got a lease. */
  readonly joinedMs: () => number;
}

export class RefusalPolicy {
  readonly #parts: RefusalPolicyParts;
  readonly #canWait: boolean;
  /** The kind of the consecutive refusals, and when they started. */
  #streak: { readonly kind: string; readonly sinceMs: number } | undefined;

  constructor(parts: RefusalPolicyParts, canWait: boolean) {
    this.#parts = parts;
    this.#canWait = canWait;
  }

  /** Ends the streak of refusals, because the cluster did not respond. */
  reset(): void {
    this.#streak = undefined;
  }

  /** `upgrade` was read before the claim was sent. */
  judge(refusal: KvRefusal, upgrade: Upgrade): { error: CoxswainError; isFinal: boolean } {
    const { clock, joinedMs, mistakes } = this.#parts;
    const nowMs = clock.now();
    const kind = refusal.reason === 'invalid' ? upgrade : refusal.reason;
    if (this.#streak?.kind !== kind) this.#streak = { kind, sinceMs: nowMs };
    const { sinceMs } = this.#streak;
    if (refusal.reason !== 'invalid') {
      const isTransient = kind === 'full' && nowMs - Math.max(sinceMs, joinedMs()) < FULL_MS;
      return { error: refusalError(refusal), isFinal: !(isTransient && this.#canWait) };
    }
    // The options were already validated, so the machine must be too old for the command.
    const error = versionError('locks need', KV_SINCE.locks, upgrade);
    const isLate = nowMs - sinceMs >= UPGRADE_MS;
    if (upgrade !== 'pending' || !this.#canWait) {
      return { error, isFinal: isLate || upgrade === 'none' };
    }
    if (isLate) mistakes.warn('pending', error.message);
    return { error, isFinal: false };
  }
}

export function upgradeOf(proposer: KvProposer): Upgrade {
  const status = (proposer as { status?(): Partial<NodeStatus> }).status?.();
  if (status?.machineVersion === undefined) return 'unknown';
  return status.machineUpgrade ?? 'none';
}

export function versionError(what: string, version: number, upgrade: Upgrade): CoxswainError {
  const message = `${what} machine version ${version}: ${REMEDIES[upgrade]}`;
  const details = { outcome: 'not-applied', retryable: upgrade === 'pending' } as const;
  return new CoxswainError('ERR_INVALID_OPTION', message, details);
}
