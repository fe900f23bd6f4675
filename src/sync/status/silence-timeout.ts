// The silence timeout for a peer without addresses. This site cannot probe such a peer, so it
// considers the peer lost when its requests stop arriving.
import type { FailureDetector } from '../connection/index.ts';
import type { PeerSession } from '../peers/peer-session.ts';
import type { SyncPeer } from '../site/engine-options.ts';
import type { LocalSite } from '../site/local-site.ts';

/** More than a long poll and the longest backoff together. */
const SILENCE_MS = 60_000;
/** A peer that has used long polling this recently will send its next request at once. */
const POLLING_MS = 30_000;

export interface SilenceTimeoutParts {
  readonly site: LocalSite;
  readonly peer: PeerSession;
  readonly failureDetector: FailureDetector;
  /** The number of members of this site. */
  readonly members: () => number;
  readonly onLost: () => void;
}

export class SilenceTimeout {
  readonly #parts: SilenceTimeoutParts;
  readonly #silenceMs: number | undefined;
  #lastRequestMs: number | undefined;
  /** The longest gap between two requests, for a peer that polls at an interval. */
  #intervalMs = 0;

  constructor({ silenceMs }: SyncPeer, parts: SilenceTimeoutParts) {
    this.#parts = parts;
    this.#silenceMs = silenceMs;
    // In a cluster, a healthy peer may never connect to this member.
    if (parts.members() === 1) this.#expect();
  }

  recordRequest(): void {
    const { peer, site } = this.#parts;
    const lastMs = this.#lastRequestMs;
    const nowMs = site.clock.now();
    // For a peer that uses long polling, a gap is an outage and not its polling interval.
    const isInterval = lastMs !== undefined && lastMs - peer.longPolledMs > POLLING_MS;
    this.#intervalMs = isInterval ? Math.max(this.#intervalMs, nowMs - lastMs) : 0;
    this.#lastRequestMs = nowMs;
    this.#expect();
  }

  #expect(): void {
    const { failureDetector, onLost, peer } = this.#parts;
    // A load balancer gives each member only some of the requests.
    const members = this.#parts.members();
    const ms = this.#silenceMs ?? members * Math.max(SILENCE_MS, 2 * this.#intervalMs);
    const silence = `for ${Math.round(ms / 1000)} s`;
    const reason =
      members === 1
        ? `${peer.site} has sent no request ${silence}`
        : `${peer.site} has sent no request to this member ${silence}; it may use another one`;
    failureDetector.expect(ms, reason, onLost);
  }
}
