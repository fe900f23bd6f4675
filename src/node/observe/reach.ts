// Explains why this member cannot answer calls: no leader is known because members cannot be
// reached, or this member waits to be added. The explanation is part of errors, and is logged from
// time to time.
import type { Logger, MemberId, PeerReach, Transport } from '../../contracts/index.ts';
import type { RaftState } from '../../raft/index.ts';
import { isMember, isPassive, isVoter } from '../../raft/index.ts';

export interface ReachParts {
  readonly state: RaftState;
  readonly transport: Pick<Transport, 'reachability'>;
  readonly logger: Logger;
}

/** The first message is logged after this many maximal election timeouts without a leader. */
const PATIENCE_TIMEOUTS = 3;
/** The second message follows after a minute. Then each pause is twice as long, up to an hour. */
const FIRST_PAUSE_MS = 60_000;
const LONGEST_PAUSE_MS = 3_600_000;
/** Most members that one message names. */
const MAX_NAMED = 5;

export class Reach {
  readonly #parts: ReachParts;
  /** When the next message is due; Infinity while a leader is known. */
  #dueMs = Number.POSITIVE_INFINITY;
  #pauseMs = FIRST_PAUSE_MS;
  /** A configuration in which this member is known not to be passive. */
  #activeIn: object | undefined;

  constructor(parts: ReachParts) {
    this.#parts = parts;
  }

  /**
   * True when there is no connection to the member, or this leader has not heard from it lately.
   */
  isGone(id: MemberId): boolean {
    const { state, transport } = this.#parts;
    const known = transport.reachability?.().find((peer) => peer.id === id);
    if (known !== undefined) return !known.connected;
    const contactMs = state.leading?.progress.get(id)?.contactMs ?? state.now;
    return state.now - contactMs >= state.options.electionMinMs;
  }

  /** True if no leader is going to reach this member, unless it is added again. */
  get isRemoved(): boolean {
    const { state } = this.#parts;
    return state.leader === undefined && !isMember(state.config, state.id) && !isPassive(state);
  }

  /** Goes at the end of an error message: `: ` and the explanation, or nothing. */
  get trouble(): string {
    const reason = this.#reason();
    return reason === '' ? '' : `: ${reason}`;
  }

  expire(nowMs: number): void {
    const { logger, state } = this.#parts;
    if (state.leader !== undefined && (state.config === this.#activeIn || !isPassive(state))) {
      const hasWarned = this.#pauseMs > FIRST_PAUSE_MS;
      if (hasWarned) logger.info({ leader: state.leader, recovered: true }, 'a leader is known');
      this.#activeIn = state.config;
      this.#dueMs = Number.POSITIVE_INFINITY;
      this.#pauseMs = FIRST_PAUSE_MS;
    } else if (isReceiving(state)) {
      this.#dueMs = Number.POSITIVE_INFINITY;
    } else if (this.#dueMs === Number.POSITIVE_INFINITY) {
      this.#dueMs = nowMs + PATIENCE_TIMEOUTS * state.options.electionMaxMs;
    } else if (nowMs >= this.#dueMs) {
      this.#dueMs = nowMs + this.#pauseMs;
      this.#pauseMs = Math.min(2 * this.#pauseMs, LONGEST_PAUSE_MS);
      const reason = this.#reason() || undefined;
      const fields = isPassive(state) ? { reason, waitsToBeAdded: true } : { reason };
      logger.warn(fields, 'this member follows no leader');
    }
  }

  nextExpiry(): number {
    return this.#dueMs;
  }

  #reason(): string {
    const { state, transport } = this.#parts;
    if (isReceiving(state)) return 'this member is receiving a snapshot from the leader';
    if (isPassive(state)) {
      const call = `changeMembers({ add: [{ id: '${state.id}', … }] })`;
      const first = isVoter(state.config, state.id) ? `remove the old ${state.id}, then ` : '';
      return (
        'this store is new and waits to be added. With openCluster, the leader adds each member ' +
        `on its list. With a bare RaftNode: on the leader, ${first}call ${call}`
      );
    }
    if (state.leader !== undefined) return '';
    if (this.isRemoved) return 'this member was removed from the cluster';
    const lost = (transport.reachability?.() ?? []).filter(({ connected }) => !connected);
    const named = lost.slice(0, MAX_NAMED).map(describe);
    if (lost.length > named.length)
      named.push(`${lost.length - named.length} more are not connected`);
    if (!state.recognition.admitted) {
      named.unshift('the first members of a new cluster have to meet before it begins');
    }
    return named.join('; ');
  }
}

function describe({ address, fault, id }: PeerReach): string {
  const place = address === undefined ? '' : ` at ${address}`;
  return `${id} cannot be reached${place} (${fault ?? 'not connected yet'})`;
}

/** A new member learns only from the complete snapshot that it has been added. */
function isReceiving({ commit, leader, snapshots }: RaftState): boolean {
  return leader !== undefined && (snapshots.incoming?.head.index ?? 0) > commit;
}
