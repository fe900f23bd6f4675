// One peer of the engine: its streams, and how far each side is.
import type { SyncCarrier } from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { Contact, Line } from '../../line/index.ts';
import {
  type BatchLimits,
  type Checkpoint,
  type CompareRequest,
  hasChanges,
  type Lag,
  recognise,
  revisionAfter,
  type StreamEvent,
  type SyncResponse,
  type SyncStrategy,
} from '../../stream/index.ts';
import type { BatchApplier, PlannedVersion } from '../site/batch-applier.ts';
import type { SyncPeer } from '../site/engine-options.ts';
import { ExpectedCalls } from '../site/expected-calls.ts';
import type { MessageCodec } from '../site/message-codec.ts';
import { describeGap, isCutOff, type NamespaceGap, namespaceGap } from '../site/namespace-gap.ts';
import type { OwnSite } from '../site/own-site.ts';
import { Peer } from '../site/peer.ts';
import { Pace } from './pace.ts';
import { StreamDriver } from './stream-driver.ts';
import { type Exchanged, SyncClient, type Tally } from './sync-client.ts';

/**
 * - `syncing`: changes are on their way, or may be because the peer is lost. `current`: as far as
 *   this member knows, nothing is missing on either side.
 * - `resting`: the peer could not be reached for a while. It is tried again after a minute.
 * - `refused`: one of the sites refuses the other. `reason` says why.
 */
export type SyncPeerState = 'syncing' | 'current' | 'resting' | 'paused' | 'stopped' | 'refused';

export interface SyncPeerStatus extends NamespaceGap {
  readonly site: string;
  readonly state: SyncPeerState;
  /** The last failure, while there is one. Otherwise, a namespace that one of the sites lacks. */
  readonly reason?: string | undefined;
  /** True from the event `lost` until the event `back`. */
  readonly isLost: boolean;
  /** The peer has taken everything up to this revision of the log here. */
  readonly sent: number;
  /** This site has taken everything up to this revision of the peer's log. */
  readonly taken: number;
  /**
   * False while the first copy goes on. Until then keys are missing, and transactions may be seen
   * in part.
   */
  readonly isComplete: boolean;
  /** The number of versions from the peer that could not be taken. */
  readonly deadLetters: number;
  /** How many revisions of the peer's log are not here, as far as this member knows. */
  readonly lag: { readonly revisions: number };
  /** By how much the peer's clock is ahead, in ms. */
  readonly clockOffsetMs: number;
  /** When the peer was last heard, in ms since 1970. 0: not since this process began. */
  readonly heardAt: number;
}

/** What a site would do with the next batch of a peer. */
export interface SyncPreview {
  readonly changes: readonly {
    readonly namespace: string;
    readonly key: string;
    /** The change is a deletion. */
    readonly deleted: boolean;
    /**
     * - `taken`: it would be the current version here. `known`: this site has it, or a newer one.
     * - `resolved`, `open`: it is in conflict with a change here.
     * - `refused`: it would become a dead letter.
     */
    readonly outcome: PlannedVersion['outcome'];
  }[];
  /** More follows behind these. */
  readonly isMore: boolean;
}

export interface LinkParts {
  readonly site: OwnSite;
  readonly taker: BatchApplier;
  readonly carrier: SyncCarrier;
  readonly codec: MessageCodec;
  readonly random: () => number;
  /** The number of members of this site. */
  readonly members: () => number;
  readonly defaults: () => readonly SyncStrategy[];
  readonly onChange: (link: PeerLink) => void;
}

type Direction = SyncStrategy['direction'];

/** The time between two requests for the peer's revision. Earlier releases answer at once. */
const WATCH_PAUSE_MS = 1000;
const EXPIRY_MS = 30 * 86_400_000;

export class PeerLink {
  readonly peer: Peer;
  readonly expiryMs: number;
  /** This site can ask the peer. */
  readonly hasAddress: boolean;
  readonly #site: OwnSite;
  readonly #caller: SyncClient;
  readonly #pace: Pace | undefined;
  readonly #taker: BatchApplier;
  readonly #drivers: readonly StreamDriver[];
  /** They learn how far this site lags, for the strategies that have a `maxLag`. */
  readonly #watchers: readonly StreamDriver[];
  readonly #contact: Contact;
  readonly #calls: ExpectedCalls | undefined;
  readonly #onChange: () => void;
  #wasLost = false;
  #isClosed = false;
  #isPaused = false;
  #isRunning = false;

  constructor(options: SyncPeer, parts: LinkParts) {
    const { addresses = [], expiryMs = EXPIRY_MS, maxBytesPerSec: rate, site } = options;
    this.peer = new Peer(site, options.unsharedNamespaces);
    this.expiryMs = expiryMs;
    this.#site = parts.site;
    this.#taker = parts.taker;
    const strategies = addresses.length === 0 ? [] : (options.strategies ?? parts.defaults());
    this.hasAddress = addresses.length > 0;
    this.#pace = rate === undefined ? undefined : new Pace(parts.site.clock, rate);
    const { clock } = parts.site;
    const { carrier, members, random } = parts;
    const { peer } = this;
    this.#contact = new Contact(clock, addresses);
    const contact = {
      heard: () => this.#contact.heard(),
      // A peer whose request waits here is not lost, even if this site cannot call it.
      failed: (address: string, reason: string) => {
        if (peer.waiting === 0) this.#contact.failed(address, reason);
      },
    };
    const line = new Line({ carrier, clock, site, addresses, contact });
    this.#caller = new SyncClient(parts, peer, line, this.#pace);
    const onChange = () => {
      parts.onChange(this);
      this.#followPeer();
    };
    this.#onChange = onChange;
    const calls = { site: parts.site, peer, contact: this.#contact, members, onLost: onChange };
    this.#calls = this.hasAddress ? undefined : new ExpectedCalls(options, calls);
    this.#watchers = strategies.flatMap(({ batch, direction, maxLag, maxRetries }) => {
      if (direction !== 'pull' || maxLag === undefined) return [];
      const exchange = async (_maxKeys: number, signal: AbortSignal) => {
        const above = Math.min(Number.MAX_SAFE_INTEGER, this.#taken().revision + maxLag);
        await this.#caller.watch(above, signal);
        return { isMore: false };
      };
      const work = { exchange, lag: () => this.lagOf(direction), onChange };
      const strategy = { batch, direction, maxRetries, due: () => WATCH_PAUSE_MS };
      return [new StreamDriver(strategy, work, clock, random)];
    });
    this.#drivers = strategies.map((strategy) => {
      const { batch, direction, waitMs = 0 } = strategy;
      const work = {
        exchange: (maxKeys: number, signal: AbortSignal) => {
          const limits = { maxKeys, maxBytes: batch.maxBytes };
          return this.exchange(direction, limits, this.#taken().isWhole ? waitMs : 0, signal);
        },
        lag: () => this.lagOf(direction),
        onChange,
      };
      return new StreamDriver(strategy, work, clock, random);
    });
  }

  /** Sends one batch, or asks for one. `waitMs`: how long a question may wait for news. */
  async exchange(
    direction: Direction,
    most: BatchLimits,
    waitMs: number,
    signal: AbortSignal,
  ): Promise<Exchanged> {
    const limits = this.#pace === undefined ? most : await this.#pace.next(most, signal);
    if (signal.aborted) return { isMore: true };
    if (direction === 'push') return this.#caller.push(limits, signal);
    return this.#caller.pull(limits, waitMs, signal);
  }

  /** Asks about the differences between the keys here and there. */
  compare(question: CompareRequest, tally: Tally, signal: AbortSignal): Promise<SyncResponse> {
    return this.#caller.compare(question, tally, signal);
  }

  /** What this site would take next, and what would become of it. */
  async preview(limits: BatchLimits, signal: AbortSignal): Promise<SyncPreview> {
    const batch = await this.#caller.preview(limits, signal);
    if (batch === undefined) {
      const message = `${this.peer.site} and this site have not settled from where they go on`;
      throw new CoxswainError('ERR_CONDITION', message, {
        outcome: 'not-applied',
        retryable: true,
      });
    }
    const planned = await this.#taker.preview(this.peer, batch);
    const changes = planned.map(({ outcome, version }) => {
      const { deleted, key, namespace } = version;
      return { namespace, key, deleted, outcome };
    });
    return { changes, isMore: batch.isMore };
  }

  /** Up to this revision of the sender's log, the receiver has everything. */
  cursorOf(direction: Direction): number {
    if (direction === 'push') return this.peer.acknowledged;
    // A copy goes through the keys before its place in the log means anything.
    return this.#taken().isWhole ? this.#taken().revision : 0;
  }

  /** Where the sender's log ends. Undefined until the peer was heard. */
  endOf(direction: Direction): number | undefined {
    return direction === 'push' ? this.#site.log.revision : this.peer.standing?.revision;
  }

  /** Does the receiver have everything up to this revision of the sender's log? */
  hasAll(direction: Direction, revision: number | undefined): boolean {
    const { standing } = this.peer;
    if (standing === undefined || revision === undefined) return false;
    if (direction === 'pull') {
      const { place } = this.#site.placeIn(this.peer);
      const isSameLog = place?.cursor.site === standing.site && !this.peer.owesMarks;
      return isSameLog && this.#isCopied(place) && place.cursor.revision >= revision;
    }
    const { log } = this.#site;
    if (revision > log.revision || recognise(log, standing).type !== 'recognised') return false;
    const held = revisionAfter(log, standing.held) ?? 0;
    if (this.#isCopied(standing.held) && held >= revision) return true;
    // The peer may have it from others.
    return !hasChanges(this.#site.books, standing);
  }

  /** Like `hasAll`, but by whichever route, and false while a namespace keeps keys from it. */
  hasDelivered(direction: Direction, revision: number): boolean {
    if (isCutOff(this.#site, this.peer, direction)) return false;
    return direction === 'push' ? this.hasAll('push', revision) : this.#hasArrived(revision);
  }

  /** Is everything here that was written at the peer up to this revision, by whichever route? */
  #hasArrived(revision: number): boolean {
    const { owesMarks, standing } = this.peer;
    if (standing === undefined || owesMarks) return false;
    // The peer does not send what has come through other sites, so the place in its log may stay.
    return (
      this.hasAll('pull', revision) || (this.#site.books.known()[standing.site] ?? -1) >= revision
    );
  }

  /** Begins to ask. Only one member of a cluster does. */
  start(): void {
    this.#isRunning = true;
    if (!this.#isPaused) this.#send({ type: 'resumed' });
  }

  stop(): void {
    this.#isRunning = false;
    this.#send({ type: 'paused' });
  }

  close(): void {
    this.#isClosed = true;
    this.#contact.close();
    this.#send({ type: 'stopped' });
  }

  /** The engine could not start, so there is nothing to report. */
  discard(): void {
    this.#contact.close();
  }

  pause(): void {
    this.#isPaused = true;
    this.#send({ type: 'paused' });
  }

  resume(): void {
    this.#isPaused = false;
    if (this.#isRunning) this.start();
  }

  /** This site has written. */
  changed(): void {
    for (const driver of this.#drivers) if (driver.strategy.direction === 'push') driver.changed();
  }

  /** The peer has called, so it can be reached. */
  called(): void {
    this.#send({ type: 'called' });
    this.changed();
    this.#followPeer();
  }

  /** A request of any kind has arrived from the peer. */
  heard(): void {
    if (this.#isClosed) return;
    this.#contact.heard();
    this.#calls?.called();
    // A request in JSON reports nothing by itself.
    if (this.#wasLost) this.#onChange();
  }

  /** Says why a wait may be in vain, as far as this member knows. */
  obstacle(): string | undefined {
    if (this.#isPaused) return `replication with ${this.peer.site} is paused`;
    const { reason } = this.status();
    if (reason !== undefined) return reason;
    if (!this.#isRunning) return 'this member is not the leader, and only the leader calls peers';
    if (this.hasAddress) return this.#drivers.length > 0 ? undefined : 'the peer has no strategies';
    const isHeard = this.peer.heardMs !== undefined;
    return isHeard ? undefined : `${this.peer.site} has no address here, and has not called`;
  }

  #send(event: StreamEvent): void {
    for (const driver of [...this.#drivers, ...this.#watchers]) driver.send(event);
  }

  /** The peer may have been heard: it may be back, or further ahead than a strategy allows. */
  #followPeer(): void {
    const isLost = this.#contact.reason !== undefined;
    const isBack = this.#wasLost && !isLost;
    this.#wasLost = isLost;
    for (const driver of [...this.#drivers, ...this.#watchers]) {
      const { error, phase, strategy } = driver;
      if (phase === 'paused' || phase === 'stopped' || phase === 'asking') continue;
      if (isBack && error !== undefined) driver.send({ type: 'resumed' });
      else if (strategy.direction === 'pull' && error === undefined) driver.changed();
    }
  }

  status(): SyncPeerStatus {
    const { clockOffsetMs, heardMs, site } = this.peer;
    const { clock } = this.#site;
    const { isWhole, revision } = this.#taken();
    const isHeard = heardMs !== undefined;
    const failure = this.#errors()[0]?.message ?? this.#contact.reason;
    // A peer that expects another name refuses this site.
    const why = failure && [failure, this.#site.nameWarning ?? []].flat().join('; ');
    return {
      site,
      state: this.#state(),
      reason: why ?? describeGap(this.#site, this.peer),
      isLost: this.#contact.reason !== undefined,
      ...namespaceGap(this.#site, this.peer),
      sent: this.peer.acknowledged,
      taken: revision,
      isComplete: isWhole,
      deadLetters: this.#site.books.letters.countFrom(site),
      lag: { revisions: this.lagOf('pull').revisions },
      clockOffsetMs,
      heardAt: isHeard ? Math.round(clock.wallMs() - (clock.now() - heardMs)) : 0,
    };
  }

  #errors(): readonly CoxswainError[] {
    return this.#drivers.flatMap(({ error }) => error ?? []);
  }

  #state(): SyncPeerState {
    if (this.#isClosed) return 'stopped';
    if (this.#isPaused) return 'paused';
    const phases = this.#drivers.map(({ phase }) => phase);
    if (this.#errors().some(({ code }) => code === 'ERR_PEER_REFUSED')) return 'refused';
    if (phases.includes('resting')) return 'resting';
    // Nobody knows what a lost peer has written meanwhile.
    if (this.#contact.reason !== undefined) return 'syncing';
    const { hasMore, standing } = this.peer;
    if (standing === undefined || !this.#taken().isWhole) return 'syncing';
    const isCut = (direction: Direction) => isCutOff(this.#site, this.peer, direction);
    if (isCut('push') || isCut('pull')) return 'syncing';
    // Another member of this site may have taken the rest.
    if (hasMore && !this.hasAll('pull', standing.revision)) return 'syncing';
    // Many revisions of this site mean nothing to the peer: it has them from elsewhere.
    return hasChanges(this.#site.books, standing) ? 'syncing' : 'current';
  }

  #taken(): { readonly revision: number; readonly isWhole: boolean } {
    const { place } = this.#site.placeIn(this.peer);
    return { revision: place?.cursor.revision ?? 0, isWhole: this.#isCopied(place) };
  }

  /** False during a first copy, and before that of a namespace that one of the sites has added. */
  #isCopied(place: Checkpoint | undefined): boolean {
    if (place === undefined || place.scan) return false;
    const shared = this.#site.books.sharedOf(this.peer.standing?.namespaces ?? []);
    return shared.every((namespace) => place.namespaces.includes(namespace));
  }

  /** How far the receiver of this direction is behind. */
  lagOf(direction: Direction): Lag {
    const { peer } = this;
    const idleMs = this.#site.clock.now() - peer.movedMs;
    if (direction === 'push') {
      const known = Math.max(peer.acknowledged, peer.checked);
      return { idleMs, revisions: Math.max(0, this.#site.log.revision - known) };
    }
    const there = peer.standing?.revision ?? 0;
    return { idleMs, revisions: Math.max(0, there - this.#taken().revision) };
  }
}

export function noAddress(call: string, site: string): CoxswainError {
  const message = `${call}: '${site}' has no address, so only that site can ask`;
  return new CoxswainError('ERR_INVALID_OPTION', message, { outcome: 'not-applied' });
}
