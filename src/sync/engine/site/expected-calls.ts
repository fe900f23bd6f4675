// Decides how long a peer that only calls this site may be silent before it counts as lost.
import type { Contact } from '../../line/index.ts';
import type { SyncPeer } from './engine-options.ts';
import type { OwnSite } from './own-site.ts';
import type { Peer } from './peer.ts';

/** More than a long poll and the longest backoff together. */
const SILENCE_MS = 60_000;
/** A peer that has used long polling so recently will call again at once. */
const POLLING_MS = 30_000;

export interface ExpectedCallsParts {
  readonly site: OwnSite;
  readonly peer: Peer;
  readonly contact: Contact;
  /** The number of members of this site. */
  readonly members: () => number;
  readonly onLost: () => void;
}

export class ExpectedCalls {
  readonly #parts: ExpectedCallsParts;
  readonly #silenceMs: number | undefined;
  #calledMs: number | undefined;
  /** The longest pause between two calls, for a peer that calls at intervals. */
  #intervalMs = 0;

  constructor({ silenceMs }: SyncPeer, parts: ExpectedCallsParts) {
    this.#parts = parts;
    this.#silenceMs = silenceMs;
    // In a cluster, the peer may never call this member, and be well.
    if (parts.members() === 1) this.#expect();
  }

  called(): void {
    const { peer, site } = this.#parts;
    const [lastMs, nowMs] = [this.#calledMs, site.clock.now()];
    // The pause of a peer that uses long polling was an outage, and says nothing about its habits.
    const isHabit = lastMs !== undefined && lastMs - peer.longPolledMs > POLLING_MS;
    this.#intervalMs = isHabit ? Math.max(this.#intervalMs, nowMs - lastMs) : 0;
    this.#calledMs = nowMs;
    this.#expect();
  }

  #expect(): void {
    const { contact, onLost, peer } = this.#parts;
    // A load balancer gives each member only some of the calls.
    const members = this.#parts.members();
    const ms = this.#silenceMs ?? members * Math.max(SILENCE_MS, 2 * this.#intervalMs);
    const silence = `for ${Math.round(ms / 1000)} s`;
    const reason =
      members === 1
        ? `${peer.site} has not called ${silence}`
        : `${peer.site} has not called this member ${silence}; it may be calling another one`;
    contact.expect(ms, reason, onLost);
  }
}
