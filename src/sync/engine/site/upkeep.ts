// What the asking member does from time to time: it takes dead letters whose time has come, and
// lets the machine forget deletions that every peer has heard of.
import type { Cancel, Clock } from '../../../contracts/index.ts';
import type { BatchApplier } from './batch-applier.ts';
import { DueLetters } from './due-letters.ts';
import { removeUnusedParts } from './letter-parts.ts';
import type { OwnSite } from './own-site.ts';
import type { Peer } from './peer.ts';
import { noteSilence, storedSilenceMs } from './silences.ts';

const EVERY_MS = 60_000;
/** Letters are looked at this often while there are any. */
const LETTERS_MS = 1000;
const TOO_MANY =
  'more than maxTombstones deletions wait for these peers, so the oldest are forgotten; an edit ' +
  'of such a key there brings it back. Reconnect or remove the peers, or raise maxTombstones';

export interface ExpectedPeer {
  readonly peer: Peer;
  /** Deletions do not wait for a peer that was silent for so long. */
  readonly expiryMs: number;
}

export class Upkeep {
  readonly #site: OwnSite;
  readonly #taker: BatchApplier;
  readonly #peers: () => readonly ExpectedPeer[];
  /** When this member began to ask. Before that, peers may have talked to other members only. */
  #startedMs = 0;
  readonly #onError: (error: unknown) => void;
  #forgotten = -1;
  #timers: readonly Cancel[] = [];

  constructor(
    site: OwnSite,
    taker: BatchApplier,
    peers: () => readonly ExpectedPeer[],
    onError: (error: unknown) => void,
  ) {
    this.#site = site;
    this.#taker = taker;
    this.#peers = peers;
    this.#onError = onError;
  }

  start(): void {
    const { clock } = this.#site;
    this.#startedMs = clock.now();
    const letters = new DueLetters(this.#site, this.#taker, this.#onError);
    this.#timers = [
      every(clock, EVERY_MS, () => this.#noteSilences().catch(this.#onError)),
      every(clock, EVERY_MS, () => this.forget().catch(this.#onError)),
      every(clock, EVERY_MS, () => removeUnusedParts(this.#site).catch(this.#onError)),
      every(clock, LETTERS_MS, () => letters.take().catch(this.#onError)),
    ];
  }

  stop(): void {
    for (const cancel of this.#timers) cancel();
    this.#timers = [];
  }

  /** A deletion may go once every live peer has taken it. Nothing is written if none has moved. */
  async forget(): Promise<void> {
    const { books, clock, limits, log, logger, machine } = this.#site;
    const live = this.#peers().flatMap(({ expiryMs, peer }) => {
      const silentMs = clock.now() - Math.max(peer.heardMs ?? 0, this.#startedMs);
      const unheardMs = peer.heardMs === undefined ? Infinity : silentMs;
      const storedMs = Math.min(unheardMs, storedSilenceMs(this.#site, peer));
      return Math.max(silentMs, storedMs) < expiryMs ? peer : [];
    });
    const { maxTombstones } = limits;
    const taken = Math.min(log.revision, ...live.map(({ acknowledged }) => acknowledged));
    const revision = Math.max(taken, machine.lastDeletionBeyond(maxTombstones));
    if (revision <= this.#forgotten || revision === 0) return;
    if (revision > taken) {
      const peers = live.filter((peer) => peer.acknowledged < revision).map(({ site }) => site);
      logger.warn({ peers, maxTombstones, revision }, TOO_MANY);
    }
    // One command forgets some thousands of deletions, so that it does not delay others.
    const command = { type: 'forget', revision, known: books.known() } as const;
    while (((await this.#site.propose(command)).removed ?? 0) > 0);
    this.#forgotten = revision;
  }

  async #noteSilences(): Promise<void> {
    for (const { expiryMs, peer } of this.#peers()) await noteSilence(this.#site, peer, expiryMs);
  }
}

function every(clock: Clock, ms: number, work: () => Promise<void>): Cancel {
  let cancel: Cancel = () => undefined;
  let isOver = false;
  const next = () => {
    cancel = clock.after(ms, () => {
      void work().then(() => {
        if (!isOver) next();
      });
    });
  };
  next();
  return () => {
    isOver = true;
    cancel();
  };
}
