// Answers the questions of peers. Any member can: it reads its own machine, and proposes what is
// pushed to it.
import { CoxswainError } from '../../../errors.ts';
import { siteNameOf } from '../../../versions/index.ts';
import {
  collect,
  type Handshake,
  hasChanges,
  isComparing,
  isNothing,
  type SyncRequest,
  type SyncResponse,
  type VersionBatch,
  withLaterKnowledge,
} from '../../stream/index.ts';
import type { BatchApplier } from '../site/batch-applier.ts';
import type { ChangeNotifier } from '../site/change-notifier.ts';
import { MemoryBudget } from '../site/memory-budget.ts';
import type { MessageCodec } from '../site/message-codec.ts';
import type { OwnSite } from '../site/own-site.ts';
import type { Peer } from '../site/peer.ts';
import type { CompareAnswers } from './compare-answers.ts';
import { answerJson, isJson } from './json-answers.ts';
import { WaitingRoom } from './waiting-room.ts';

export interface SyncServerParts {
  readonly site: OwnSite;
  readonly taker: BatchApplier;
  readonly codec: MessageCodec;
  readonly bell: ChangeNotifier;
  readonly comparing: CompareAnswers;
  readonly peerOf: (name: string) => Peer | undefined;
  /** Is called when a peer has called, so it can be reached. */
  readonly onCall: (peer: Peer) => void;
}

const MAX_WAIT_MS = 25_000;
/**
 * The least time between two answers with changes, so that a busy site does not send them one by
 * one. After a pause, a change is sent at once.
 */
const GATHER_MS = 20;
/** Half of what a carrier takes. A peer may ask for more, but the answer could not be sent. */
const MAX_BATCH_BYTES = 4 * 1024 * 1024;

export class SyncServer {
  readonly #parts: SyncServerParts;
  /** Readers have limits of their own, so that they cannot keep peers out. */
  readonly #peers = { memory: new MemoryBudget(), room: new WaitingRoom('peers') };
  readonly #readers = { memory: new MemoryBudget(), room: new WaitingRoom('readers') };

  constructor(parts: SyncServerParts) {
    this.#parts = parts;
  }

  async answer(from: string, bytes: Uint8Array, signal: AbortSignal): Promise<Uint8Array> {
    const { codec, peerOf, site } = this.#parts;
    const peer = peerOf(from);
    const { memory, room } = peer === undefined ? this.#readers : this.#peers;
    if (isJson(bytes)) {
      return memory.run((charge) => answerJson(this.#parts, { from, bytes, charge, room, signal }));
    }
    if (peer === undefined) {
      throw new CoxswainError('ERR_PEER_REFUSED', `${site.name} has no peer '${from}'`);
    }
    return memory.run(async (charge) => {
      const question = codec.decodeQuestion(bytes, charge);
      const name = siteNameOf(question.standing.site);
      if (name === from) return codec.encode(await this.#answerPeer(peer, question, signal));
      throw new CoxswainError('ERR_PEER_REFUSED', `the site '${from}' calls itself '${name}'`);
    });
  }

  async #answerPeer(peer: Peer, question: SyncRequest, signal: AbortSignal): Promise<SyncResponse> {
    const { comparing, onCall, site, taker } = this.#parts;
    const { standing } = question;
    site.hear(peer, standing);
    peer.owesMarks = question.wantsMarks === true;
    // `onCall` may begin a push, which must not send what this question is about to get.
    if (question.type === 'pull' && question.waitMs > 0) {
      peer.polledMs = site.clock.now();
      peer.longPolledMs = peer.polledMs;
    }
    onCall(peer);
    let batch: VersionBatch | undefined;
    if (await site.meets(peer, standing)) {
      if (question.type === 'meet') await this.#waitForRevision(question, signal);
      if (question.type === 'push') await taker.take(peer, question.batch, question.to);
      if (question.type === 'pull') batch = await this.#collect(peer, question, signal);
      if (isComparing(question)) {
        const compared = await comparing.answer(peer, question, signal);
        return { standing: site.standingAt(site.appliedPlaceIn(peer), peer), ...compared() };
      }
    }
    return { standing: site.standingFor(peer), batch, wantsMarks: peer.wantsMarks };
  }

  async #collect(
    peer: Peer,
    { limits, standing, waitMs }: SyncRequest & { readonly type: 'pull' },
    signal: AbortSignal,
  ): Promise<VersionBatch> {
    const { bell, site } = this.#parts;
    const { clock } = site;
    const untilMs = clock.now() + Math.min(waitMs, MAX_WAIT_MS);
    while (!signal.aborted && !hasChanges(site.books, standing)) {
      if (clock.now() >= untilMs) {
        // A member that has lost its cluster would say for ever that nothing is new. This fails
        // there, and the peer asks another member.
        await site.refresh();
        break;
      }
      await this.#wait(peer, async () => {
        await bell.next(untilMs - clock.now(), signal);
        const leftMs = peer.answeredMs + GATHER_MS - clock.now();
        if (leftMs > 0) await bell.pause(leftMs, signal);
      });
    }
    // If the peer has the news already, the batch is empty, and only moves its place.
    const batch = collect(site.books, withLaterKnowledge(site.log, standing, peer.standing), {
      maxKeys: limits.maxKeys,
      maxBytes: Math.min(limits.maxBytes, MAX_BATCH_BYTES),
    });
    if (waitMs > 0 || batch.isMore) peer.polledMs = clock.now();
    if (!isNothing(batch)) peer.answeredMs = clock.now();
    return batch;
  }

  async #waitForRevision({ above, waitMs = 0 }: Handshake, signal: AbortSignal): Promise<void> {
    const { bell, site } = this.#parts;
    const { clock, log } = site;
    const untilMs = clock.now() + Math.min(waitMs, MAX_WAIT_MS);
    while (!signal.aborted && log.revision <= (above ?? -1) && clock.now() < untilMs) {
      await this.#peers.room.hold(() => bell.next(untilMs - clock.now(), signal));
    }
  }

  #wait(peer: Peer, change: () => Promise<void>): Promise<void> {
    return this.#peers.room.hold(async () => {
      peer.waiting++;
      try {
        await change();
      } finally {
        peer.waiting--;
      }
    });
  }
}
