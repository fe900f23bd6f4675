// Asks a peer: for what it has, and whether it takes what this site has. Both ways carry the same
// batches, and end in the same places.
import { CoxswainError } from '../../../errors.ts';
import { pause } from '../../../host/index.ts';
import { siteNameOf } from '../../../versions/index.ts';
import { Lane, type Line, type LineRequest, MAX_LONG_POLL_MS } from '../../line/index.ts';
import {
  type BatchLimits,
  type Checkpoint,
  type CompareRequest,
  collect,
  isNothing,
  isSameCheckpoint,
  type RequestBody,
  type SyncResponse,
  type VersionBatch,
} from '../../stream/index.ts';
import type { BatchApplier } from '../site/batch-applier.ts';
import type { MessageCodec } from '../site/message-codec.ts';
import type { OwnSite } from '../site/own-site.ts';
import { Peer } from '../site/peer.ts';
import type { Pace } from './pace.ts';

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

/** Batches do not shrink below this size. */
const MIN_BATCH_BYTES = 1024;
/** How often in a row a peer may answer without any progress. */
const MAX_IDLE = 8;

/** How long a peer that keeps asking may take for its next question, before it is pushed to. */
const NEXT_POLL_MS = 1000;
const LOOK_MS = 50;

const MORE: Exchanged = { isMore: true };
const DONE: Exchanged = { isMore: false };

export class SyncClient {
  readonly #site: OwnSite;
  readonly #taker: BatchApplier;
  readonly #codec: MessageCodec;
  readonly #peer: Peer;
  readonly #line: Line;
  readonly #pace: Pace | undefined;
  readonly #pulls = new Lane(MIN_BATCH_BYTES);
  readonly #pushes = new Lane(MIN_BATCH_BYTES);
  readonly #watches = new Lane(MIN_BATCH_BYTES);
  #idle = 0;

  constructor(
    parts: { site: OwnSite; taker: BatchApplier; codec: MessageCodec },
    peer: Peer,
    line: Line,
    pace: Pace | undefined,
  ) {
    this.#pace = pace;
    this.#site = parts.site;
    this.#taker = parts.taker;
    this.#codec = parts.codec;
    this.#peer = peer;
    this.#line = line;
  }

  async pull(wanted: BatchLimits, waitMs: number, signal: AbortSignal): Promise<Exchanged> {
    const before = this.#site.placeIn(this.#peer).place;
    const { run } = this.#site;
    const limits = within(this.#pulls, wanted);
    const pull = (waitMs: number) => ({ type: 'pull', limits, waitMs }) as const;
    const answer = await this.#askBatch(this.#pulls, pull, limits.maxBytes, waitMs, signal);
    if (!(await this.#settles(answer)) || answer.batch === undefined) return this.#again();
    const { batch } = answer;
    const isTaken = await this.#taker.take(this.#peer, batch, run);
    if (!isTaken || isStuck(before, batch)) return this.#again();
    this.#moved();
    return { isMore: batch.isMore, versions: batch.versions.length };
  }

  /** Learns where the peer's log ends: once that is above a revision, or after a long poll. */
  async watch(above: number, signal: AbortSignal): Promise<void> {
    const meet = (waitMs: number) => ({ type: 'meet', above, waitMs }) as const;
    await this.#pace?.wait(signal);
    await this.#askBatch(this.#watches, meet, MIN_BATCH_BYTES, MAX_LONG_POLL_MS, signal);
  }

  /**
   * Asks for a batch without taking it. Undefined if the two sites have to settle first from where
   * they go on.
   */
  async preview(limits: BatchLimits, signal: AbortSignal): Promise<VersionBatch | undefined> {
    // What the question says must not move the streams.
    const peer = Object.assign(new Peer(this.#peer.site), this.#peer);
    for (let asked = 0; asked < MAX_IDLE; asked++) {
      await this.#pace?.wait(signal);
      const pull = { type: 'pull', limits, waitMs: 0 } as const;
      const { batch, wantsMarks } = await this.#ask(pull, signal, undefined, peer);
      peer.owesMarks = wantsMarks === true;
      if (batch === undefined) continue;
      // The first batch of a copy only says where it begins.
      if (batch.versions.length > 0 || batch.page !== undefined || !batch.isMore) return batch;
      peer.unstored = { place: batch.next, revision: this.#site.placeIn(peer).revision };
    }
    return undefined;
  }

  /** Asks about the differences between the keys here and there. */
  async compare(asked: CompareRequest, tally: Tally, signal: AbortSignal): Promise<SyncResponse> {
    for (;;) {
      await this.#pace?.wait(signal);
      const answer = await this.#ask(asked, signal, tally);
      if (await this.#settles(answer)) {
        this.#idle = 0;
        return answer;
      }
      this.#again();
    }
  }

  async push(wanted: BatchLimits, signal: AbortSignal): Promise<Exchanged> {
    const peer = this.#peer;
    if (await this.#movesByItself(signal)) return MORE;
    const known = peer.standing;
    if (known === undefined || peer.owesMarks || peer.wantsMarks) return this.#meet(signal);
    if (!(await this.#site.meets(peer, known))) return this.#again();
    const standing = peer.standing ?? known;
    const limits = within(this.#pushes, wanted);
    // A peer that waits here for changes is answered, which takes the same batch to it.
    const batch = peer.waiting > 0 ? undefined : collect(this.#site.books, standing, limits);
    if (batch === undefined || isNothing(batch)) {
      peer.checked = this.#site.log.revision;
      return DONE;
    }
    const push = () => ({ type: 'push', batch, to: standing.run }) as const;
    const answer = await this.#askBatch(this.#pushes, push, limits.maxBytes, 0, signal);
    if (!(await this.#settles(answer))) return this.#again();
    if (!isSameCheckpoint(answer.standing.held, batch.next)) return this.#again();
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
      if (signal.aborted || !isSameCheckpoint(before, peer.standing?.held)) return true;
    }
    return false;
  }

  async #meet(signal: AbortSignal): Promise<Exchanged> {
    const answer = await this.#ask({ type: 'meet' }, signal);
    return (await this.#settles(answer)) ? MORE : this.#again();
  }

  #ask(asked: RequestBody, signal: AbortSignal, tally?: Tally, peer?: Peer): Promise<SyncResponse> {
    return this.#line.ask(this.#request(() => asked, signal, tally, peer));
  }

  #askBatch(
    lane: Lane,
    asked: (waitMs: number) => RequestBody,
    size: number,
    waitMs: number,
    signal: AbortSignal,
  ): Promise<SyncResponse> {
    const handshake = this.#request(() => ({ type: 'meet' }), signal);
    return this.#line.askBatch({ ...this.#request(asked, signal), lane, size, waitMs, handshake });
  }

  #request(
    asked: (waitMs: number) => RequestBody,
    signal: AbortSignal,
    tally: Tally = { bytes: 0, roundTrips: 0 },
    peer: Peer = this.#peer,
  ): LineRequest<SyncResponse> {
    let sentBytes = 0;
    const encode = (waitMs: number) => {
      const header = { standing: this.#site.standingFor(peer), wantsMarks: peer.wantsMarks };
      const bytes = this.#codec.encode({ ...asked(waitMs), ...header });
      sentBytes = bytes.length;
      this.#pace?.spend(sentBytes);
      return bytes;
    };
    const decode = (reply: Uint8Array, address: string) => {
      this.#pace?.spend(reply.length);
      tally.bytes += sentBytes + reply.length;
      tally.roundTrips++;
      const answer = this.#codec.decodeAnswer(reply);
      const name = siteNameOf(answer.standing.site);
      if (name !== peer.site) {
        const message = `${address} belongs to the site ${name}, not to ${peer.site}`;
        throw new CoxswainError('ERR_PEER_REFUSED', message);
      }
      this.#site.hear(peer, answer.standing);
      return answer;
    };
    return { encode, decode, signal };
  }

  /**
   * Returns false if the peer has to be asked again, because one side has to see earlier places.
   */
  async #settles({ standing, wantsMarks }: SyncResponse): Promise<boolean> {
    this.#peer.owesMarks = wantsMarks === true;
    return (await this.#site.meets(this.#peer, standing)) && wantsMarks !== true;
  }

  #moved(): void {
    this.#idle = 0;
    this.#peer.movedMs = this.#site.clock.now();
  }

  #again(): Exchanged {
    if (++this.#idle < MAX_IDLE) return MORE;
    this.#idle = 0;
    const message = `${this.#peer.site} and this site cannot agree where to go on`;
    throw new CoxswainError('ERR_CONDITION', message, { retryable: true });
  }
}

function within({ size }: Lane, { maxBytes, maxKeys }: BatchLimits): BatchLimits {
  return { maxKeys, maxBytes: size.limit(maxBytes) };
}

/** The peer says that there is more, but sends nothing and does not move on. */
function isStuck(before: Checkpoint | undefined, { isMore, next }: VersionBatch): boolean {
  return isMore && isSameCheckpoint(before, next);
}
