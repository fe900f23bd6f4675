// What a member does while its disk has less free space than `minFreeBytes`. It logs a warning, and
// counts as impaired, so a leader offers its leadership to the others (raft/impairments.ts). A
// leader that nobody relieves refuses the commands that would fill its disk. So does a leader
// whose followers report low disks, unless a majority of the voters answers and has room.
import type { Logger, MemberId } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { RaftState } from '../../raft/index.ts';
import { bytesOf } from '../../raft/index.ts';
import { type Disk, type DiskOptions, diskOf } from '../log/disk.ts';
import { lowMajority } from '../peers/voter-faults.ts';
import type { Proposals } from '../requests/proposals.ts';
import { commandOf, type LeaseCommandOptions, MALFORMED } from '../requests/queued-commands.ts';
import type { Ticket } from '../requests/ticket.ts';
import type { Stalls } from './stalls.ts';

export interface LowDiskParts {
  readonly state: RaftState;
  readonly options: DiskOptions & LeaseCommandOptions & { readonly id: MemberId };
  readonly logger: Logger;
  readonly proposals: Pick<Proposals, 'queued'>;
  readonly stalls: Pick<Stalls, 'isSlow' | 'setDiskLow' | 'setImpaired'>;
}

/** The least time between two looks at the free space, each of which starts a system call. */
const LOOK_MS = 200;
/**
 * A roomy disk gets a look after this time, or once the log has grown by `QUIET_BYTES`. A store
 * answers with its previous measurement, so a change takes two looks to show.
 */
const QUIET_LOOK_MS = 2000;
const QUIET_BYTES = 128 * 1024;
const ROOMY_BYTES = 1024 ** 3;
/** A disk counts as low for this long after it last was: free space may hover at the limit. */
const RECOVERY_MS = 10_000;

export class LowDisk {
  readonly #parts: LowDiskParts;
  #lookedAtMs = Number.NEGATIVE_INFINITY;
  /** The last index of the log at the last look, if the disk was roomy. */
  #roomyAt: number | undefined;
  /** When the disk was last low. Undefined while the member is not impaired by it. */
  #lowAtMs: number | undefined;
  /** When this leader last found no room on its followers. */
  #refusedAtMs = Number.NEGATIVE_INFINITY;

  constructor(parts: LowDiskParts) {
    this.#parts = parts;
  }

  endTurn(): void {
    const { log, now } = this.#parts.state;
    if (now < this.#lookedAtMs + LOOK_MS) return;
    const roomyAt = this.#roomyAt;
    const isQuiet = roomyAt !== undefined && bytesOf(log, roomyAt + 1, log.last + 1) < QUIET_BYTES;
    if (!isQuiet || now >= this.#lookedAtMs + QUIET_LOOK_MS) this.#look();
  }

  /**
   * Refuses the leader's queued proposals for which there is no room, including those of other
   * members. Returns false if the disk has just become low: the proposals then wait for the next
   * turn, in which the leader offers its leadership.
   */
  screenProposals(): boolean {
    const { options, proposals } = this.#parts;
    const { id, minFreeBytes } = options;
    const wasImpaired = this.#lowAtMs !== undefined;
    const { freeBytes, isLow } = this.#look();
    if (isLow && !wasImpaired) return false;
    const message = isLow
      ? `${freeBytes} bytes are left on the disk of the leader, ${id}; ` +
        `its minFreeBytes is ${minFreeBytes}`
      : this.#lackOfFollowers();
    if (message === undefined) return true;
    const details = { outcome: 'not-applied', retryable: true } as const;
    const refused = proposals.queued().filter((ticket) => this.#needsRoom(ticket));
    for (const ticket of refused) ticket.fail(new CoxswainError('ERR_DISK_FULL', message, details));
    return true;
  }

  /** Says which followers are low or silent, if the others are no majority. */
  #lackOfFollowers(): string | undefined {
    const { logger, state } = this.#parts;
    const lack = lowMajority(state);
    if (lack === undefined) return undefined;
    const { low: members, silent } = lack;
    const silence = silent.length === 0 ? '' : `, and there is no answer from ${silent.join(', ')}`;
    const message =
      `no majority of the voters has room for more commands: ${members.join(', ')} ` +
      `${members.length === 1 ? 'has' : 'have'} less free space than minFreeBytes${silence}`;
    if (state.now >= this.#refusedAtMs + RECOVERY_MS) {
      const advice = silent.length === 0 ? ' there' : ', or start the voters that are down';
      logger.warn({ members }, `${message}. Free some space${advice}`);
    }
    this.#refusedAtMs = state.now;
    return message;
  }

  /** All entries but commands are small. A session is needed to delete a key or release a lock. */
  #needsRoom(ticket: Ticket): boolean {
    const { codec, stateMachine } = this.#parts.options;
    if (ticket.kind !== 'command' && ticket.kind !== 'session-command') return false;
    try {
      const command = commandOf(codec.command, ticket);
      return command === MALFORMED || !stateMachine.isAllowedOnLowDisk(command);
    } catch {
      // Nobody has validated the command yet. A malformed one must not stop the leader.
      return true;
    }
  }

  #look(): Disk {
    const { options, stalls, state } = this.#parts;
    const { log } = state;
    // While a write hangs, the entries behind it add up, and no measurement shows them.
    const disk = diskOf(options, stalls.isSlow ? bytesOf(log, log.durable + 1, log.last + 1) : 0);
    const isRoomy = (disk.freeBytes ?? 0) - options.minFreeBytes > ROOMY_BYTES;
    this.#lookedAtMs = state.now;
    this.#roomyAt = isRoomy ? log.last : undefined;
    if (disk.isLow) {
      if (this.#lowAtMs === undefined) this.#report(disk);
      this.#lowAtMs = state.now;
    } else if (this.#lowAtMs !== undefined && state.now >= this.#lowAtMs + RECOVERY_MS) {
      this.#lowAtMs = undefined;
      this.#report(disk);
    }
    stalls.setDiskLow(disk.isLow);
    return disk;
  }

  #report({ freeBytes, isLow }: Disk): void {
    const { logger, options, stalls } = this.#parts;
    const fields = { freeBytes, minFreeBytes: options.minFreeBytes };
    stalls.setImpaired('low-disk', isLow);
    if (!isLow)
      return logger.info({ ...fields, recovered: true }, 'the disk has enough free space again');
    logger.warn(
      fields,
      'the disk has less free space than minFreeBytes, so this member avoids leading, and ' +
        'refuses commands if it has to lead. Free some space',
    );
  }
}
