// The silence timeout for a peer without addresses. This site cannot probe such a peer, so it
// considers the peer lost when its requests stop arriving. In a cluster, those requests may be
// reaching another member. So a member first stores the silence, which that other member then ends.
import type { Cancel } from '../../contracts/index.ts';
import type { FailureDetector } from '../connection/index.ts';
import type { PeerSession } from '../peers/peer-session.ts';
import { beginSilence, hasSilenceEnded } from '../peers/silences.ts';
import type { SyncPeer } from '../site/engine-options.ts';
import type { LocalSite } from '../site/local-site.ts';

/** More than a long poll and the longest backoff together. */
const SILENCE_MS = 60_000;
/** A peer that has used long polling this recently will send its next request at once. */
const POLLING_MS = 30_000;
/** Behind round robin, a member often misses a peer by chance, which costs two log entries. */
const PATIENCE_AFTER_MOVE = 3;

export interface SilenceTimeoutParts {
  readonly site: LocalSite;
  readonly peer: PeerSession;
  readonly failureDetector: FailureDetector;
  /** The number of members of this site. */
  readonly members: () => number;
  readonly onChange: () => void;
}

export class SilenceTimeout {
  readonly #parts: SilenceTimeoutParts;
  readonly #silenceMs: number | undefined;
  #lastRequestMs: number | undefined;
  /** The longest gap between two requests, for a peer that polls at an interval. */
  #intervalMs = 0;
  #patience = 1;
  /** The revision of this site when this member began to miss the peer. */
  #missedAt: number | undefined;
  #isElsewhere = false;
  #cancelDeadline: Cancel | undefined;
  #cancelRetry: Cancel | undefined;

  constructor({ silenceMs }: SyncPeer, parts: SilenceTimeoutParts) {
    this.#parts = parts;
    this.#silenceMs = silenceMs;
    // In a cluster, a healthy peer may never connect to this member.
    if (parts.members() === 1) this.#expect();
  }

  /** The peer has turned to another member, so what this member knows about the peer is old. */
  get isElsewhere(): boolean {
    return this.#isElsewhere;
  }

  recordRequest(): void {
    const { peer, site } = this.#parts;
    const lastMs = this.#lastRequestMs;
    const nowMs = site.clock.now();
    // For a peer that uses long polling, a gap is an outage and not its polling interval.
    const isInterval = lastMs !== undefined && lastMs - peer.longPolledMs > POLLING_MS;
    this.#intervalMs = isInterval ? Math.max(this.#intervalMs, nowMs - lastMs) : 0;
    this.#lastRequestMs = nowMs;
    this.#isElsewhere = false;
    this.#expect();
  }

  /** The member that has ended the silence watches the peer from now on. */
  followRecords(): void {
    const { failureDetector, onChange, peer, site } = this.#parts;
    if (this.#missedAt === undefined || !hasSilenceEnded(site, peer, this.#missedAt)) return;
    this.close();
    this.#isElsewhere = true;
    this.#patience = PATIENCE_AFTER_MOVE;
    failureDetector.recordContact();
    onChange();
  }

  close(): void {
    this.#cancelDeadline?.();
    this.#cancelRetry?.();
    this.#missedAt = undefined;
  }

  #expect(): void {
    const { failureDetector, onChange, peer, site } = this.#parts;
    this.close();
    // A load balancer gives each member only some of the requests.
    const members = this.#parts.members();
    const gapMs = Math.max(SILENCE_MS, 2 * this.#intervalMs);
    const ms = this.#silenceMs ?? members * this.#patience * gapMs;
    const lose = (where: string) => {
      failureDetector.lose(
        `${peer.site} has sent no request ${where}for ${Math.round(ms / 1000)} s`,
      );
      onChange();
    };
    const graceMs = this.#silenceMs === undefined ? gapMs : 0;
    const miss = () => {
      this.#missedAt = site.log.revision;
      this.#cancelDeadline = site.clock.after(graceMs, () => lose('to this member '));
      this.#storeSilence();
    };
    this.#cancelDeadline =
      members === 1 ? site.clock.after(ms, () => lose('')) : site.clock.after(ms - graceMs, miss);
  }

  #storeSilence(): void {
    const { peer, site } = this.#parts;
    beginSilence(site, peer).catch((err: unknown) => {
      site.logger.debug({ err, peer: peer.site }, 'the silence of a peer was not stored');
      if (this.#missedAt === undefined) return;
      this.#cancelRetry?.();
      this.#cancelRetry = site.clock.after(SILENCE_MS, () => this.#storeSilence());
    });
  }
}
