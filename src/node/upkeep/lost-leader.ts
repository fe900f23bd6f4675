// Campaigns soon after the process of the leader has ended.
//
// Followers wait for a random time before they campaign, up to `electionMaxMs`: a silent leader may
// come back, and most of them must not campaign at once. But a connection that was closed and
// cannot be made again says that the process is gone. What remains is the promise to vote for
// nobody else within `electionMinMs`, on which leases rely, and a short random time, so that one of
// the followers is first.
import type { Transport } from '../../contracts/index.ts';
import { createPrng, nextFloat, type Prng } from '../../lib/prng.ts';
import type { RaftState } from '../../raft/index.ts';
import type { EventQueue } from '../event-queue.ts';

export interface LostLeaderParts {
  readonly state: RaftState;
  readonly transport: Pick<Transport, 'reachability'>;
  readonly queue: Pick<EventQueue, 'push'>;
  readonly options: { readonly seed: number };
}

/**
 * The shortest and the longest wait after `electionMinMs`, in heartbeats. The shortest one leaves
 * time for the others, which may have heard from the leader a moment later.
 */
const MIN_HEARTBEATS = 0.25;
const MAX_HEARTBEATS = 1.25;

export class LostLeader {
  readonly #parts: LostLeaderParts;
  readonly #prng: Prng;
  /** The last contact after which the leader was looked for. */
  #judgedMs = Number.NEGATIVE_INFINITY;
  #heartbeats: number;

  constructor(parts: LostLeaderParts) {
    this.#parts = parts;
    this.#prng = createPrng(parts.options.seed);
    this.#heartbeats = this.#draw();
  }

  nextExpiry(): number {
    const { state, transport } = this.#parts;
    const { following, leader, options, role } = state;
    if (role !== 'follower' || leader === undefined || transport.reachability === undefined) {
      return Number.POSITIVE_INFINITY;
    }
    if (following.contactMs === this.#judgedMs) return Number.POSITIVE_INFINITY;
    return following.contactMs + options.electionMinMs + this.#heartbeats * options.heartbeatMs;
  }

  expire(nowMs: number): void {
    const { queue, state, transport } = this.#parts;
    const silentMs = nowMs - state.following.contactMs;
    if (silentMs < state.options.electionMinMs || nowMs < this.nextExpiry()) return;
    this.#judgedMs = state.following.contactMs;
    this.#heartbeats = this.#draw();
    const peers = transport.reachability?.() ?? [];
    const isGone = peers.some(({ connected, id }) => id === state.leader && !connected);
    // A sick member leaves the first election to the others.
    const isSick = state.stalling.stalled || state.stalling.impairment !== undefined;
    if (isGone && !isSick) queue.push({ type: 'campaign' });
  }

  #draw(): number {
    return MIN_HEARTBEATS + nextFloat(this.#prng) * (MAX_HEARTBEATS - MIN_HEARTBEATS);
  }
}
