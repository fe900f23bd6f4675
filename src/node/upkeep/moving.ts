// A member whose address is not the one in the membership tells the leader its new address. The
// leader changes the membership only if the host has confirmed the address by naming it in
// `bootstrap` as well: some hosts pass the address to listen on, such as 0.0.0.0, which peers
// cannot use. Without that confirmation all members just try the new address, too, which does no
// harm.
import type { Clock, Member, MemberId } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { AddressReport } from '../../formats/index.ts';
import type { RaftState } from '../../raft/index.ts';
import { incarnationOf, isPassive, otherMembers, planChange, versionOf } from '../../raft/index.ts';
import type { EventQueue } from '../event-queue.ts';
import type { Roster } from '../peers/roster.ts';
import type { Peers } from '../peers/transport-peers.ts';
import type { ReportSender } from './report-sender.ts';

export interface MovingParts {
  readonly state: RaftState;
  readonly roster: Roster;
  readonly peers: Pick<Peers, 'learn'>;
  readonly reports: Pick<ReportSender, 'send'>;
  readonly queue: Pick<EventQueue, 'push'>;
  readonly options: {
    readonly clock: Pick<Clock, 'wallMs'>;
    readonly address: string;
    readonly bootstrap: readonly Member[] | undefined;
  };
}

/** An unconfirmed address is repeated after this many maximal election timeouts. */
const PAUSE_TIMEOUTS = 15;

export class Moving {
  readonly #parts: MovingParts;
  readonly #localReport: AddressReport;
  /** When the address is reported again: the report may be lost, or the leader busy. */
  #dueMs = 0;
  /** The latest membership that was found to have the right address for this member. */
  #agreed: readonly Member[] | undefined;

  constructor(parts: MovingParts) {
    const { options, state } = parts;
    const { address, bootstrap } = options;
    const { id } = state;
    const isSure = bootstrap?.find((member) => member.id === id)?.address === address;
    this.#parts = parts;
    this.#localReport = { type: 'address-report', isSure, id, address };
  }

  leaderChanged(): void {
    this.#dueMs = 0;
  }

  expire(nowMs: number): void {
    if (nowMs < this.nextExpiry()) return;
    const { reports, state } = this.#parts;
    const { id, leader, options } = state;
    this.#dueMs = nowMs + (this.#localReport.isSure ? 1 : PAUSE_TIMEOUTS) * options.electionMaxMs;
    if (leader === id) this.#take(this.#localReport);
    else if (leader !== undefined) reports.send(leader, this.#localReport);
  }

  /** Infinity while the membership has the right address. */
  nextExpiry(): number {
    const { roster, state } = this.#parts;
    const members = roster.membersAt(versionOf(state));
    if (members === this.#agreed) return Number.POSITIVE_INFINITY;
    if (!this.#isElsewhere(this.#localReport)) this.#agreed = members;
    const isIdle = state.leader === undefined || members === this.#agreed || isPassive(state);
    return isIdle ? Number.POSITIVE_INFINITY : this.#dueMs;
  }

  receive(from: MemberId, incarnation: number, report: AddressReport): void {
    const { peers, state } = this.#parts;
    // Another store with the same id is another member.
    if (incarnationOf(state, from) !== incarnation || !this.#isElsewhere(report)) return;
    if (state.role === 'leader' && report.id === from) this.#take(report);
    else if (state.leader === from) peers.learn(report);
  }

  /** The leader makes the address known. */
  #take(report: AddressReport): void {
    const { peers, reports, state } = this.#parts;
    if (report.isSure) return this.#change(report);
    peers.learn(report);
    for (const id of otherMembers(state.config, state.id)) {
      if (id !== report.id) reports.send(id, report);
    }
  }

  /** True for a member that has another address in the membership. */
  #isElsewhere({ address, id }: Member): boolean {
    const { roster, state } = this.#parts;
    const listed = roster.membersAt(versionOf(state)).find((member) => member.id === id);
    return listed !== undefined && listed.address !== address;
  }

  #change({ address, id }: Member): void {
    const { options, queue, roster, state } = this.#parts;
    try {
      const config = planChange(state, { move: [id] });
      roster.expect(config, [{ id, address }]);
      const wallMs = Math.max(0, Math.floor(options.clock.wallMs()));
      queue.push({ type: 'change', config, version: versionOf(state), wallMs });
    } catch (error) {
      // This member no longer leads, or another change is under way. There will be another report.
      if (!(error instanceof CoxswainError)) throw error;
    }
  }
}
