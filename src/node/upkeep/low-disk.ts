// What a member does while its disk has less free space than `minFreeBytes`. It logs a warning, and
// counts as impaired, so a leader offers its leadership to the others (raft/impairments.ts). A
// leader that nobody relieves refuses the commands that would fill its disk.
import type { Logger, MemberId } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { RaftState } from '../../raft/index.ts';
import { type Disk, type DiskOptions, diskOf } from '../log/disk.ts';
import type { Proposals } from '../requests/proposals.ts';
import { type LeaseCommandOptions, leaseActionIn } from '../requests/queued-commands.ts';
import type { Ticket, TicketKind } from '../requests/ticket.ts';
import type { Stalls } from './stalls.ts';

export interface LowDiskParts {
  readonly state: Pick<RaftState, 'now'>;
  readonly options: DiskOptions & LeaseCommandOptions & { readonly id: MemberId };
  readonly logger: Logger;
  readonly proposals: Pick<Proposals, 'queued'>;
  readonly stalls: Pick<Stalls, 'setImpaired'>;
}

/** The least time between two looks at the free space, each of which starts a system call. */
const LOOK_MS = 200;
const ROOMY_LOOK_MS = 2000;
const ROOMY_BYTES = 1024 ** 3;
/** A disk counts as low for this long after it last was: free space may hover at the limit. */
const RECOVERY_MS = 10_000;

/** All other entries are small, and each of them ends something: a doubt, a session, a lease. */
const GROWING: readonly TicketKind[] = ['command', 'session-command', 'session-open'];

export class LowDisk {
  readonly #parts: LowDiskParts;
  #lookAtMs = Number.NEGATIVE_INFINITY;
  /** When the disk was last low. Undefined while the member is not impaired by it. */
  #lowAtMs: number | undefined;

  constructor(parts: LowDiskParts) {
    this.#parts = parts;
  }

  endTurn(): void {
    if (this.#parts.state.now >= this.#lookAtMs) this.#look();
  }

  /**
   * Refuses the leader's queued proposals for which there is no room, including those of other
   * members. Returns false if the disk has just become low: the proposals then wait for the next
   * turn, in which the leader offers its leadership.
   */
  screenProposals(): boolean {
    const { options, proposals } = this.#parts;
    const wasImpaired = this.#lowAtMs !== undefined;
    const { freeBytes, isLow } = this.#look();
    if (!isLow) return true;
    if (!wasImpaired) return false;
    const { id, minFreeBytes } = options;
    const left = `${freeBytes} bytes are left on the disk of the leader, ${id}`;
    const message = `${left}; its minFreeBytes is ${minFreeBytes}`;
    const details = { outcome: 'not-applied', retryable: true } as const;
    const refused = proposals.queued().filter((ticket) => this.#needsRoom(ticket));
    for (const ticket of refused) ticket.fail(new CoxswainError('ERR_DISK_FULL', message, details));
    return true;
  }

  #needsRoom(ticket: Ticket): boolean {
    if (!GROWING.includes(ticket.kind)) return false;
    const action = leaseActionIn(this.#parts.options, ticket);
    return action !== 'renew' && action !== 'end';
  }

  #look(): Disk {
    const { options, state } = this.#parts;
    const disk = diskOf(options);
    const isRoomy = (disk.freeBytes ?? 0) - options.minFreeBytes > ROOMY_BYTES;
    this.#lookAtMs = state.now + (isRoomy ? ROOMY_LOOK_MS : LOOK_MS);
    if (disk.isLow) {
      if (this.#lowAtMs === undefined) this.#report(disk);
      this.#lowAtMs = state.now;
    } else if (this.#lowAtMs !== undefined && state.now >= this.#lowAtMs + RECOVERY_MS) {
      this.#lowAtMs = undefined;
      this.#report(disk);
    }
    return disk;
  }

  #report({ freeBytes, isLow }: Disk): void {
    const { logger, options, stalls } = this.#parts;
    const fields = { freeBytes, minFreeBytes: options.minFreeBytes };
    stalls.setImpaired('low-disk', isLow);
    if (!isLow) return logger.info(fields, 'the disk has enough free space again');
    logger.warn(
      fields,
      'the disk has less free space than minFreeBytes, so this member avoids leading, and ' +
        'refuses commands if it has to lead. Free some space',
    );
  }
}
