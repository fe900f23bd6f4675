// Asks a peer: for what it has, and whether it takes what this site has. Both ways carry the same
// batches, and end in the same places.
import type { SyncCarrier } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { pause } from '../../host/index.ts';
import { siteNameOf } from '../../versions/index.ts';
import {
  type Answer,
  type Asked,
  type Batch,
  type BatchLimits,
  type Comparing,
  collect,
  isNothing,
  isSamePlace,
  type Place,
} from '../stream/index.ts';
import type { MessageCodec } from './message-codec.ts';
import type { OwnSite } from './own-site.ts';
import type { Pace } from './pace.ts';
import { Peer } from './peer.ts';
import type { Taker } from './taker.ts';

export interface Exchanged {
  /** True if there is more to ask or to send at once. */
  readonly isMore: boolean;
  /** The number of versions in the batch, if the receiver has taken one. */
  readonly versions?: number;
}

/** What questions and their answers have cost so far. */
export interface Tally {
  bytes: number;
  roundTrips: number;
}

/** How long a peer may take to answer, beside the time that a question may wait there. */
const ANSWER_MS = 30_000;
/** How often in a row a peer may answer without any progress. */
const MOST_IDLE = 8;

/** How long a peer that keeps asking may take for its next question, before it is pushed to. */
const NEXT_POLL_MS = 1000;
const LOOK_MS = 50;

const MORE: Exchanged = { isMore: true };
const DONE: Exchanged = { isMore: false };

export class Caller {
  readonly #site: OwnSite;
  readonly #taker: Taker;
  readonly #carrier: SyncCarrier;
  readonly #codec: MessageCodec;
  readonly #peer: Peer;
  readonly #addresses: readonly string[];
  readonly #pace: Pace | undefined;
  /** The address that answered last. */
  #address = 0;
  #idle = 0;

  constructor(
    parts: { site: OwnSite; taker: Taker; carrier: SyncCarrier; codec: MessageCodec },
    peer: Peer,
    addresses: readonly string[],
    pace: Pace | undefined,
  ) {
    this.#pace = pace;
    this.#site = parts.site;
    this.#taker = parts.taker;
    this.#carrier = parts.carrier;
    this.#codec = parts.codec;
    this.#peer = peer;
    this.#addresses = addresses;
  }

  async pull(limits: BatchLimits, waitMs: number, signal: AbortSignal): Promise<Exchanged> {
    const before = this.#site.placeIn(this.#peer).place;
    const { run } = this.#site;
    const answer = await this.#ask({ type: 'pull', limits, waitMs }, waitMs, signal);
    if (!(await this.#settles(answer)) || answer.batch === undefined) return this.#again();
    const { batch } = answer;
    const isTaken = await this.#taker.take(this.#peer, batch, run);
    if (!isTaken || isStuck(before, batch)) return this.#again();
    this.#moved();
    return { isMore: batch.isMore, versions: batch.versions.length };
  }

  /**
   * Asks for a batch without taking it. Undefined if the two sites have to settle first from where
   * they go on.
   */
  async preview(limits: BatchLimits, signal: AbortSignal): Promise<Batch | undefined> {
    // What the question says must not move the streams.
    const peer = Object.assign(new Peer(this.#peer.site), this.#peer);
    for (let asked = 0; asked < MOST_IDLE; asked++) {
      await this.#pace?.wait(signal);
      const pull = { type: 'pull', limits, waitMs: 0 } as const;
      const { batch, wantsMarks } = await this.#ask(pull, 0, signal, undefined, peer);
      peer.owesMarks = wantsMarks === true;
      if (batch === undefined) continue;
      // The first batch of a copy only says where it begins.
      if (batch.versions.length > 0 || batch.page !== undefined || !batch.isMore) return batch;
      peer.unstored = { place: batch.next, revision: this.#site.placeIn(peer).revision };
    }
    return undefined;
  }

  /** Asks about the differences between the keys here and there. */
  async compare(asked: Comparing, tally: Tally, signal: AbortSignal): Promise<Answer> {
    for (;;) {
      await this.#pace?.wait(signal);
      const answer = await this.#ask(asked, 0, signal, tally);
      if (await this.#settles(answer)) {
        this.#idle = 0;
        return answer;
      }
      this.#again();
    }
  }

  async push(limits: BatchLimits, signal: AbortSignal): Promise<Exchanged> {
    const peer = this.#peer;
    if (await this.#movesByItself(signal)) return MORE;
    const known = peer.standing;
    if (known === undefined || peer.owesMarks || peer.wantsMarks) return this.#meet(signal);
    if (!(await this.#site.meets(peer, known))) return this.#again();
    const standing = peer.standing ?? known;
    // A peer that waits here for changes is answered, which takes the same batch to it.
    const batch = peer.waiting > 0 ? undefined : collect(this.#site.books, standing, limits);
    if (batch === undefined || isNothing(batch)) {
      peer.checked = this.#site.log.revision;
      return DONE;
    }
    const answer = await this.#ask({ type: 'push', batch, to: standing.run }, 0, signal);
    if (!(await this.#settles(answer))) return this.#again();
    if (!isSamePlace(answer.standing.held, batch.next)) return this.#again();
    this.#moved();
    return { isMore: batch.isMore, versions: batch.versions.length };
  }

  /**
   * Waits while the peer takes an answer, since its next question gets what a push would send.
   * Returns true if the peer has moved on meanwhile, or the push was cancelled.
   */
  async #movesByItself(signal: AbortSignal): Promise<boolean> {
    const [peer, { clock }] = [this.#peer, this.#site];
    const before = peer.standing?.held;
    while (peer.waiting === 0 && clock.now() < peer.polledMs + NEXT_POLL_MS) {
      await pause(clock, LOOK_MS, signal);
      if (signal.aborted || !isSamePlace(before, peer.standing?.held)) return true;
    }
    return false;
  }

  async #meet(signal: AbortSignal): Promise<Exchanged> {
    const answer = await this.#ask({ type: 'meet' }, 0, signal);
    return (await this.#settles(answer)) ? MORE : this.#again();
  }

  async #ask(
    asked: Asked,
    waitMs: number,
    signal: AbortSignal,
    tally: Tally = { bytes: 0, roundTrips: 0 },
    peer: Peer = this.#peer,
  ): Promise<Answer> {
    const standing = this.#site.standingFor(peer);
    const { wantsMarks } = peer;
    const bytes = this.#codec.encode({ ...asked, standing, wantsMarks });
    const address = this.#addresses[this.#address % this.#addresses.length] ?? '';
    let answer: Answer;
    try {
      const timeoutMs = waitMs + ANSWER_MS;
      this.#pace?.spend(bytes.length);
      const reply = await this.#carrier.ask(peer.site, address, bytes, { timeoutMs, signal });
      this.#pace?.spend(reply.length);
      tally.bytes += bytes.length + reply.length;
      tally.roundTrips++;
      answer = this.#codec.decodeAnswer(reply);
    } catch (error) {
      // Another member of that site may do better.
      this.#address++;
      throw error;
    }
    if (siteNameOf(answer.standing.site) !== peer.site) {
      const name = siteNameOf(answer.standing.site);
      const message = `${address} belongs to the site ${name}, not to ${peer.site}`;
      throw new CoxswainError('ERR_PEER_REFUSED', message);
    }
    this.#site.hear(peer, answer.standing);
    return answer;
  }

  /**
   * Returns false if the peer has to be asked again, because one side has to see earlier places.
   */
  async #settles({ standing, wantsMarks }: Answer): Promise<boolean> {
    this.#peer.owesMarks = wantsMarks === true;
    return (await this.#site.meets(this.#peer, standing)) && wantsMarks !== true;
  }

  #moved(): void {
    this.#idle = 0;
    this.#peer.movedMs = this.#site.clock.now();
  }

  #again(): Exchanged {
    if (++this.#idle < MOST_IDLE) return MORE;
    this.#idle = 0;
    const message = `${this.#peer.site} and this site cannot agree where to go on`;
    throw new CoxswainError('ERR_CONDITION', message, { retryable: true });
  }
}

/** The peer says that there is more, but sends nothing and does not move on. */
function isStuck(before: Place | undefined, { isMore, next }: Batch): boolean {
  return isMore && isSamePlace(before, next);
}
