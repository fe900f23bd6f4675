// Keeps commands out of the log until the least version of the state machine is active.
//
// The problem: every log begins at version 1, and old data may be at any version. This build can
// replay those versions, but its callers rely on the features of a later one. The leader cannot
// simply log that version, because running members that lack it would stop.
//
// The rule: proposals wait in their queue, on the leader and on followers, while the members agree
// on the version. They are refused only while a running member lacks the version.
import { CoxswainError } from '../../errors.ts';
import type { AppliedPoint } from '../machine/applied-point.ts';
import { OwnTicket } from './own-ticket.ts';
import type { Proposals } from './proposals.ts';

export interface VersionFloorParts {
  readonly leastVersion: number;
  readonly applied: Pick<AppliedPoint, 'machineVersion'>;
  readonly proposals: Pick<Proposals, 'postpone' | 'queued'>;
  readonly upkeep: { readonly isHeldBack: boolean };
}

export class VersionFloor {
  readonly #parts: VersionFloorParts;

  constructor(parts: VersionFloorParts) {
    this.#parts = parts;
  }

  get isReached(): boolean {
    return this.#parts.applied.machineVersion >= this.#parts.leastVersion;
  }

  /** The error for a command, while a running member keeps the cluster below the floor. */
  refusal(): CoxswainError | undefined {
    const { applied, leastVersion, upkeep } = this.#parts;
    if (this.isReached || !upkeep.isHeldBack) return undefined;
    const message =
      `this release serves from version ${leastVersion} on, but a member with an older release ` +
      `keeps the cluster at version ${applied.machineVersion}. Stop all members, and start the ` +
      'new release on each';
    return new CoxswainError('ERR_VERSION_UNSUPPORTED', message, { outcome: 'not-applied' });
  }

  /** Below the floor, moves the entries that raise the version to the front, and counts them. */
  admit(): number {
    const { proposals } = this.#parts;
    proposals.postpone(({ kind }) => kind !== 'version');
    return proposals.queued().filter(({ kind }) => kind === 'version').length;
  }

  endTurn(): void {
    if (this.isReached) return;
    const held = this.#parts.proposals.queued().filter((each) => !(each instanceof OwnTicket));
    const refusal = held.length === 0 ? undefined : this.refusal();
    if (refusal !== undefined) for (const ticket of held) ticket.fail(refusal);
  }
}
