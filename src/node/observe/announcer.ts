// Tells the host at the end of a turn what has changed in it: listeners of the node's events, and
// subscribers of the diagnostics channels.
import type { EventEmitter } from 'eventemitter3';
import type { Logger } from '../../contracts/index.ts';
import { originOf, type StoreIdentity } from '../../formats/index.ts';
import type { RaftState, SnapshotHead } from '../../raft/index.ts';
import type { Roster } from '../peers/roster.ts';
import { type MessageOrigin, publishEvent } from './channels.ts';
import type { DivergenceEvent, NodeEvents, StallEvent } from './events.ts';
import { membershipOf } from './known-members.ts';

export type Emit = <E extends keyof NodeEvents>(
  event: E,
  ...args: EventEmitter.EventArgs<NodeEvents, E>
) => void;

export interface AnnouncerParts {
  readonly state: RaftState;
  readonly emit: Emit;
  readonly logger: Logger;
  readonly roster: Roster;
  /** The names of snapshots that this run takes contain it. */
  readonly identity: StoreIdentity;
  readonly origin: MessageOrigin;
}

export class Announcer {
  readonly #parts: AnnouncerParts;
  readonly #state: RaftState;
  #membersChanged = false;
  #stalls: StallEvent[] = [];
  #divergences: DivergenceEvent[] = [];
  #told: Pick<RaftState, 'role' | 'term' | 'leader' | 'commit'>;
  #snapshot: SnapshotHead | undefined;
  /** When a leader was last heard, as of the turn before. */
  #heardMs = Number.NEGATIVE_INFINITY;

  constructor(parts: AnnouncerParts) {
    this.#parts = parts;
    this.#state = parts.state;
    const { commit, leader, role, snapshots, term } = parts.state;
    this.#told = { commit, leader, role, term };
    this.#snapshot = snapshots.latest;
  }

  membersChanged(): void {
    this.#membersChanged = true;
  }

  stall(event: StallEvent): void {
    this.#stalls.push(event);
  }

  divergence(event: DivergenceEvent): void {
    this.#divergences.push(event);
  }

  endTurn(): void {
    if (this.#stalls.length + this.#divergences.length > 0) this.#announceKept();
    if (this.#membersChanged) {
      this.#membersChanged = false;
      this.announce('members', membershipOf(this.#state, this.#parts.roster));
    }
    if (this.#state.snapshots.latest !== this.#snapshot) this.#announceSnapshot();
    const heardMs = this.#heardMs;
    const told = this.#told;
    const { commit, following, leader, now, role, term } = this.#state;
    // A campaign forgets when the old leader was heard, so the time is kept here.
    this.#heardMs = Math.max(heardMs, role === 'leader' ? now : following.contactMs);
    const changedRole = role !== told.role || term !== told.term;
    const changedLeader = leader !== told.leader;
    const changedCommit = commit !== told.commit;
    if (!changedRole && !changedLeader && !changedCommit) return;
    this.#told = { commit, leader, role, term };
    if (changedRole) this.announce('role', { role, term });
    if (changedLeader) {
      const silentMs = heardMs === Number.NEGATIVE_INFINITY ? undefined : this.#state.now - heardMs;
      this.announce('leader', { leader, term, silentMs });
    }
    if (changedCommit) this.announce('committed', { index: commit });
  }

  #announceKept(): void {
    if (this.#stalls.length > 0) {
      const stalls = this.#stalls;
      this.#stalls = [];
      for (const event of stalls) this.announce('stall', event);
    }
    if (this.#divergences.length === 0) return;
    const divergences = this.#divergences;
    this.#divergences = [];
    for (const event of divergences) this.announce('divergence', event);
  }

  #announceSnapshot(): void {
    const { latest } = this.#state.snapshots;
    if (latest === undefined) return;
    this.#snapshot = latest;
    const { identity, logger } = this.#parts;
    const { bytes, id, index, term } = latest;
    const origin = id.includes(originOf(identity)) ? 'taken' : 'received';
    logger.info({ id, index, term, bytes, origin }, 'a snapshot is durable');
    this.announce('snapshot', { index, term, bytes, origin });
  }

  announce<E extends keyof NodeEvents>(
    event: E,
    ...args: EventEmitter.EventArgs<NodeEvents, E>
  ): void {
    this.#parts.emit(event, ...args);
    publishEvent(this.#parts.origin, event, args[0]);
  }
}
