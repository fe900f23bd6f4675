// Keeps the first members of a cluster from bootstrapping it while another cluster of its name
// exists.
//
// The problem: a runs a cluster of one. To grow it, somebody starts b, c, d and e with all five in
// `bootstrap`. The core admits a first member once a majority of the others knows its store, so the
// four admit each other and begin a second, empty cluster. That a refuses their calls changes
// nothing, and its refusals may even arrive after the four have met.
//
// The rule: the replies that would admit this member are deferred until every other first member
// has replied, or until an election timeout has passed. If the transport has found one of them in
// another cluster of this name by then, this member takes no part until that one is heard as a
// member of this cluster.
import type { MemberId, Transport } from '../../contracts/index.ts';
import type { RaftEvent, RaftState } from '../../raft/index.ts';
import type { EventQueue } from '../event-queue.ts';

type ReceiveEvent = RaftEvent & { readonly type: 'receive' };

export interface BootstrapGateParts {
  readonly state: RaftState;
  readonly queue: Pick<EventQueue, 'push'>;
  readonly transport: Pick<Transport, 'reachability'>;
}

/** With up to this many first members, the core itself waits for every one of them. */
const UNANIMOUS_VOTERS = 3;

export class BootstrapGate {
  readonly #parts: BootstrapGateParts;
  /** The latest deferred reply from each member. */
  readonly #replies = new Map<MemberId, ReceiveEvent>();
  /** The first members that were found in another cluster of this name. */
  readonly #elsewhere = new Set<MemberId>();
  #dueMs = Number.POSITIVE_INFINITY;

  constructor(parts: BootstrapGateParts) {
    this.#parts = parts;
  }

  /** Passes a message on to the core: now, later, or never. */
  receive(event: ReceiveEvent): void {
    const { queue, state } = this.#parts;
    const { config, options, recognition } = state;
    if (recognition.admitted || config.voters.length <= UNANIMOUS_VOTERS) return queue.push(event);
    const { from, message } = event;
    const isBlocked = this.#isBlocked(from);
    if (message.type !== 'greeting-reply' || !message.known) {
      // A reply to this greeting would help its sender to bootstrap the cluster.
      if (!isBlocked || message.type !== 'greeting') queue.push(event);
      return;
    }
    this.#replies.set(from, event);
    this.#dueMs = Math.min(this.#dueMs, state.now + options.electionMinMs);
    if (this.#replies.size + recognition.greeted.size >= config.voters.length - 1) this.#release();
  }

  expire(nowMs: number): void {
    if (nowMs >= this.#dueMs) this.#release();
  }

  nextExpiry(): number {
    return this.#dueMs;
  }

  /** Replies that are dropped here come again, because the core repeats its greetings. */
  #release(): void {
    if (!this.#isBlocked())
      for (const reply of this.#replies.values()) this.#parts.queue.push(reply);
    this.#replies.clear();
    this.#dueMs = Number.POSITIVE_INFINITY;
  }

  /** A member that stops answering has not left its cluster, so only a frame from it clears it. */
  #isBlocked(heard?: MemberId): boolean {
    for (const { id, isInOtherCluster } of this.#parts.transport.reachability?.() ?? []) {
      if (isInOtherCluster === true) this.#elsewhere.add(id);
    }
    if (heard !== undefined) this.#elsewhere.delete(heard);
    return this.#elsewhere.size > 0;
  }
}
