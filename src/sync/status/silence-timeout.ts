// The silence timeout for a peer without addresses. This site cannot probe such a peer, so it
// considers the peer lost when its requests stop arriving. In a cluster, those requests may be
// reaching another member. So a member first stores the silence, which that other member then ends.
import type { Cancel } from '../../contracts/index.ts';
import type { FailureDetector } from '../connection/index.ts';
import type { PeerSession } from '../peers/peer-session.ts';
import { askForPeer, hasSilenceEnded } from '../peers/silences.ts';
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
  readonly onChange: () => void;
}

/** This member has asked the others whether the peer calls one of them. */
interface OpenQuestion {
  /** The revision of this site at that time. */
  readonly revision: number;
  /** A running peer has sent its next request by this time. */
  readonly dueMs: number;
}

export class SilenceTimeout {
  readonly #parts: SilenceTimeoutParts;
  readonly #silenceMs: number | undefined;
  #lastRequestMs: number | undefined;
  /** The longest gap between two requests, for a peer that polls at an interval. */
  #intervalMs = 0;
  #patience = 1;
  #question: OpenQuestion | undefined;
  /** Set once another member has answered: in time, or after an outage or a long interval. */
  #answer: 'in-time' | 'late' | undefined;
  #cancelLoss: Cancel | undefined;
  #cancelQuestion: Cancel | undefined;

  constructor({ silenceMs }: SyncPeer, parts: SilenceTimeoutParts) {
    this.#parts = parts;
    this.#silenceMs = silenceMs;
    // In a cluster, a healthy peer may never connect to this member.
    if (parts.site.members === 1) this.#expect();
  }

  /** The peer has turned to another member, so what this member knows about the peer is old. */
  get isElsewhere(): boolean {
    return this.#answer !== undefined;
  }

  recordRequest(): void {
    const { peer, site } = this.#parts;
    const lastMs = this.#lastRequestMs;
    const nowMs = site.clock.now();
    // For a peer that uses long polling, a gap is an outage and not its polling interval.
    const isInterval = lastMs !== undefined && lastMs - peer.longPolledMs > POLLING_MS;
    if (!isInterval) this.#intervalMs = 0;
    else if (this.#answer !== 'in-time')
      this.#intervalMs = Math.max(this.#intervalMs, nowMs - lastMs);
    this.#lastRequestMs = nowMs;
    this.#endQuestion();
    this.#answer = undefined;
    this.#expect();
  }

  /** The member that has ended the silence watches the peer from now on. */
  followRecords(): void {
    const { failureDetector, onChange, peer, site } = this.#parts;
    const question = this.#question;
    if (question === undefined || !hasSilenceEnded(site, peer, question.revision)) return;
    this.#answer = this.#endQuestion() ? 'in-time' : 'late';
    failureDetector.recordContact();
    onChange();
  }

  close(): void {
    this.#cancelLoss?.();
    this.#cancelQuestion?.();
    this.#question = undefined;
  }

  /** The peer has called this member or another one. True if a question was answered in time. */
  #endQuestion(): boolean {
    const isInTime = this.#parts.site.clock.now() <= (this.#question?.dueMs ?? -Infinity);
    if (isInTime) this.#patience = PATIENCE_AFTER_MOVE;
    this.close();
    return isInTime;
  }

  #expect(): void {
    const { clock, log, members } = this.#parts.site;
    this.close();
    const gapMs = Math.max(SILENCE_MS, 2 * this.#intervalMs);
    // A load balancer gives each member only some of the requests.
    const usualMs = members * this.#patience * gapMs;
    const loseAfter = (ms: number) => {
      this.#cancelLoss = clock.after(ms, () => this.#lose(this.#silenceMs ?? usualMs, members));
    };
    if (members === 1) return loseAfter(this.#silenceMs ?? usualMs);
    if (this.#silenceMs !== undefined) loseAfter(this.#silenceMs);
    this.#cancelQuestion = clock.after(usualMs - gapMs, () => {
      this.#question = { revision: log.revision, dueMs: clock.now() + gapMs };
      if (this.#silenceMs === undefined) loseAfter(gapMs);
      this.#ask();
    });
  }

  #lose(ms: number, expectedMembers: number): void {
    const { failureDetector, onChange, peer, site } = this.#parts;
    if (expectedMembers === 1 && site.members > 1) return this.#expect();
    const request = expectedMembers === 1 ? 'request' : 'request to this member';
    failureDetector.lose(`${peer.site} has sent no ${request} for ${Math.round(ms / 1000)} s`);
    onChange();
  }

  #ask(): void {
    const { peer, site } = this.#parts;
    const question = this.#question;
    askForPeer(site, peer).catch((err: unknown) => {
      site.logger.debug({ err, peer: peer.site }, 'the silence of a peer was not stored');
      if (this.#question !== question) return;
      this.#cancelQuestion = site.clock.after(SILENCE_MS, () => this.#ask());
    });
  }
}
