// Decides how long a claim is sent again after the machine has refused it for a reason that may
// pass: locks are not in force yet, or all leases are in use.
import type { Clock } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { HostMistakes } from '../../host/index.ts';
import { type KvProposer, type KvRefusal, refusalError } from '../../kv/index.ts';
import type { NodeStatus } from '../../node/index.ts';

/** Members need a moment to agree on a version, also when all of them support it. */
const UPGRADE_MS = 10_000;
/** A burst of calls may use up all leases for a moment. */
const FULL_MS = 3000;

/** `none`: the newest version of this member is in force. `unknown`: the proposer does not say. */
export type Upgrade = 'pending' | 'blocked' | 'none' | 'unknown';

const REMEDIES: Readonly<Record<Upgrade, string>> = {
  pending: 'it comes into force once every member is running',
  blocked: 'upgrade all members to this release first',
  none: 'add a row with that version to the versions of combineMachines',
  unknown: 'start every member; if some run an earlier release, upgrade all members first',
};

export interface PatienceParts {
  readonly clock: Pick<Clock, 'now'>;
  readonly mistakes: HostMistakes;
  /** When another claim of the same `Locks` last got a lease. */
  readonly joinedMs: () => number;
}

export class RefusalPatience {
  readonly #parts: PatienceParts;
  readonly #canWait: boolean;
  /** The refusal that has come in a row, and since when. */
  #streak: { readonly kind: string; readonly sinceMs: number } | undefined;

  constructor(parts: PatienceParts, canWait: boolean) {
    this.#parts = parts;
    this.#canWait = canWait;
  }

  /** The cluster did not answer, so the next refusal is the first in a row. */
  reset(): void {
    this.#streak = undefined;
  }

  /** `upgrade` is from before the claim was sent. */
  judge(refusal: KvRefusal, upgrade: Upgrade): { error: CoxswainError; isFinal: boolean } {
    const { clock, joinedMs, mistakes } = this.#parts;
    const nowMs = clock.now();
    const kind = refusal.reason === 'invalid' ? upgrade : refusal.reason;
    if (this.#streak?.kind !== kind) this.#streak = { kind, sinceMs: nowMs };
    const { sinceMs } = this.#streak;
    if (refusal.reason !== 'invalid') {
      const mayPass = kind === 'full' && nowMs - Math.max(sinceMs, joinedMs()) < FULL_MS;
      return { error: refusalError(refusal), isFinal: !(mayPass && this.#canWait) };
    }
    // The options were checked before, so the machine does not know the command.
    const error = versionError('locks need', 4, upgrade);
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
