// Replicates versions between sites. It asks its peers, and answers them. What it must remember is
// in the site's own machine, so it has no store of its own.
import { randomInt } from 'node:crypto';
import type { Cancel, Clock, SyncAnswer, WaitOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import {
  guardLogger,
  HostEmitter,
  silentLogger,
  systemClock,
  Waits,
  whenAborted,
} from '../../host/index.ts';
import { checkOptions, wholeNumber } from '../../lib/check-arguments.ts';
import { loadChecksum } from '../../lib/checksum.ts';
import { checkAddresses } from '../line/index.ts';
import { checkWait } from '../receiver/check-calls.ts';
import { ConflictCounter } from '../receiver/conflict-counter.ts';
import { type CompareRequest, METADATA_NAMESPACE, type SyncResponse } from '../stream/index.ts';
import {
  type LinkParts,
  noAddress,
  PeerLink,
  type SyncPeerStatus,
  type SyncPreview,
} from './client/peer-link.ts';
import { PeerReports } from './client/peer-reports.ts';
import { PullStrategy, PushStrategy } from './client/strategies.ts';
import type { Tally } from './client/sync-client.ts';
import { SyncTasks } from './client/sync-tasks.ts';
import type { SyncTask } from './client/task-run.ts';
import { CompareAnswers } from './server/compare-answers.ts';
import { SyncServer } from './server/sync-server.ts';
import { BatchApplier } from './site/batch-applier.ts';
import { ChangeNotifier } from './site/change-notifier.ts';
import { DeadLetters } from './site/dead-letters.ts';
import {
  checkEngine,
  checkNotPeer,
  checkPeer,
  limitsOf,
  type SyncEngineOptions,
  type SyncPeer,
} from './site/engine-options.ts';
import { MessageCodec } from './site/message-codec.ts';
import { type EpochEvent, OwnSite } from './site/own-site.ts';
import type { Peer } from './site/peer.ts';
import { expectedNameOf, prepareSite } from './site/prepare-site.ts';
import { Sketches } from './site/sketches.ts';
import { Upkeep } from './site/upkeep.ts';

export interface SyncEvents {
  /** The state of a peer has changed. */
  peer: (peer: SyncPeerStatus) => void;
  /** Calls to all addresses of a peer keep failing, or a peer without addresses is silent. */
  lost: (peer: SyncPeerStatus) => void;
  /** A peer that was lost is heard again. */
  back: (peer: SyncPeerStatus) => void;
  /** This site has begun a new epoch: at the first start, or because it was restored. */
  epoch: (event: EpochEvent) => void;
  /** The state of a task has changed. */
  task: (task: SyncTask) => void;
}

/** What a call of `waitFor` waits for. Both are revisions. */
export interface SyncPoint {
  /** The peer has everything that was written here up to this revision. */
  readonly sent?: number;
  /** This site has everything that was written there up to this revision. */
  readonly taken?: number;
}

export interface SyncPreviewOptions {
  /** The most keys to look at. A transaction is never split. Default 1000. */
  readonly batchSize?: number;
}

/** What exists once the engine has started. */
interface Running {
  readonly site: OwnSite;
  readonly taker: BatchApplier;
  readonly parts: LinkParts;
  readonly upkeep: Upkeep;
  readonly sketches: Sketches;
  readonly silence: Cancel;
}

/** The parts of the engine that a comparison with one peer uses. */
export interface ComparisonParts {
  readonly site: OwnSite;
  readonly sketches: Sketches;
  readonly peer: Peer;
  readonly ask: (
    question: CompareRequest,
    tally: Tally,
    signal: AbortSignal,
  ) => Promise<SyncResponse>;
}

/** What a `ConsistencyChecker` works with. */
export interface CheckedLink extends ComparisonParts {
  readonly taker: BatchApplier;
  /** Is aborted when the engine is closed. */
  readonly signal: AbortSignal;
}

/** For proposers that cannot tell which cluster they write to. */
const ONLY_CLUSTER = 'only';
/** How much a dry run asks for. */
const PREVIEW_BYTES = 4 * 1024 * 1024;

/**
 * Keeps the keys of this site and of its peers the same. Each write is kept: it is the current
 * version everywhere, or somebody has written on top of it, or it is in the record of a conflict.
 */
export class SyncEngine extends HostEmitter<SyncEvents> implements AsyncDisposable {
  /** Exchanges that somebody asks for, with their progress. */
  readonly tasks: SyncTasks;
  /** Versions that this site could not take. */
  readonly deadLetters: DeadLetters;
  readonly #options: SyncEngineOptions;
  readonly #clock: Clock;
  readonly #peers = new Map<string, SyncPeer>();
  readonly #links = new Map<string, PeerLink>();
  readonly #closing = new AbortController();
  readonly #waits: Waits;
  readonly #conflicts: ConflictCounter;
  #running: Running | undefined;
  #starting: Promise<void> | undefined;
  #asking: Promise<void> = Promise.resolve();
  #isAsking = false;

  /** Throws ERR_INVALID_OPTION. */
  constructor(options: SyncEngineOptions) {
    super(options?.logger);
    checkEngine(options);
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
    this.#waits = new Waits(this.#clock);
    const namespaces = options.receivers.map(({ namespace }) => namespace);
    this.#conflicts = new ConflictCounter(options.machine.siteLog, namespaces);
    this.deadLetters = new DeadLetters((call) => this.#ready(call));
    this.tasks = new SyncTasks({
      linkOf: (call, site) => this.#linkOf(call, site),
      clock: this.#clock,
      random: options.random ?? randomPart,
      waits: this.#waits,
      changed: (task) => void this.emit('task', task),
    });
    for (const peer of options.peers ?? []) this.addPeer(peer);
  }

  /**
   * Begins to ask and to answer. Let nobody write to this site before that: `start` resolves when
   * the site has its epoch, which tells its writes from those of an earlier copy of its data. If
   * the cluster has no leader, it waits for one for half a minute. After that, call it again.
   */
  start(): Promise<void> {
    this.#starting ??= this.#start().catch((error: unknown) => {
      if (this.#running === undefined) this.#starting = undefined;
      throw error;
    });
    return this.#starting;
  }

  /**
   * Throws ERR_INVALID_OPTION if the peer is known already, is this site, or has a malformed
   * address. An `HttpCarrier` needs the peer's secret, too: see its `setSecrets`.
   */
  addPeer(peer: SyncPeer): void {
    checkPeer('addPeer', peer);
    checkAddresses(this.#options.carrier, peer.site, peer.addresses);
    const isSelf =
      peer.site === (this.#running?.site.name ?? expectedNameOf(this.#options.machine));
    if (isSelf || this.#peers.has(peer.site)) {
      const message = isSelf
        ? `addPeer: '${peer.site}' is this site itself`
        : `addPeer: there is a peer '${peer.site}' already`;
      throw new CoxswainError('ERR_INVALID_OPTION', message, { outcome: 'not-applied' });
    }
    this.#peers.set(peer.site, peer);
    if (this.#running !== undefined) this.#link(peer, this.#running.parts);
  }

  /** Nothing is exchanged with the peer any more, and deletions do not wait for it. */
  removePeer(site: string): void {
    this.#known('removePeer', site);
    this.#links.get(site)?.close();
    for (const map of [this.#links, this.#peers]) map.delete(site);
    this.tasks.end(site, removed(site));
    this.#waits.look();
  }

  peers(): readonly SyncPeerStatus[] {
    return [...this.#links.values()].map((link) => link.status());
  }

  /** The number of open conflicts on this member, by the site that wrote the other version. */
  openConflicts(): ReadonlyMap<string, number> {
    return this.#conflicts.counts();
  }

  /**
   * Waits until a peer has what was written here, or this site has what was written there. Without
   * revisions, it waits for everything that this site has written so far. In a cluster, ask the
   * leader: only it talks to other sites. Rejects with ERR_TIMEOUT, after 30 seconds by default,
   * also if this site has keys in a namespace that the peer lacks.
   */
  async waitFor(
    site: string,
    point: SyncPoint = {},
    options: WaitOptions = {},
  ): Promise<SyncPeerStatus> {
    checkOptions('waitFor: point', point, { sent: wholeNumber(0), taken: wholeNumber(0) });
    checkWait('waitFor', options);
    const link = this.#linkOf('waitFor', site);
    const { taken } = point;
    const sent = point.sent ?? (taken === undefined ? link.endOf('push') : undefined);
    const find = () => {
      if (this.#links.get(site) !== link) throw removed(site);
      const isSent = sent === undefined || link.hasDelivered('push', sent);
      const isTaken = taken === undefined || link.hasDelivered('pull', taken);
      return isSent && isTaken ? link.status() : undefined;
    };
    const what = [
      sent === undefined ? [] : `${site} did not take revision ${sent}`,
      taken === undefined ? [] : `revision ${taken} of ${site} did not arrive`,
    ];
    const why = () => [what.flat().join(', or '), link.obstacle() ?? []].flat().join(': ');
    return this.#waits.until(find, why, options);
  }

  /**
   * Shows what this site would take next from a peer, conflicts included. It asks the peer for one
   * batch, and writes nothing. Rejects as a question to that peer does.
   */
  async dryRun(site: string, options: SyncPreviewOptions = {}): Promise<SyncPreview> {
    checkOptions('dryRun', options, { batchSize: wholeNumber(1, 100_000) });
    const link = this.#linkOf('dryRun', site);
    if (!link.hasAddress) throw noAddress('dryRun', site);
    const { batchSize: maxKeys = 1000 } = options;
    return link.preview({ maxKeys, maxBytes: PREVIEW_BYTES }, this.#closing.signal);
  }

  /** Stops asking a peer, or all of them. They are still answered. */
  pause(site?: string): void {
    for (const link of this.#chosen('pause', site)) link.pause();
  }

  /** Goes on, also with a peer that could not be reached for a while. */
  resume(site?: string): void {
    for (const link of this.#chosen('resume', site)) link.resume();
  }

  /**
   * Begins a new epoch. Call it after the disk of this site was put back to an earlier state by
   * hand, before anybody writes. Peers would find out, but maybe too late for the first writes.
   */
  async beginEpoch(): Promise<string> {
    await this.start();
    const { site } = this.#ready('beginEpoch');
    await site.refresh();
    await site.beginEpoch(site.books.confirmed(), 'asked');
    return site.log.site;
  }

  /** Ends every question. The machine and the carrier's server belong to the host. */
  async close(): Promise<void> {
    if (!this.#closing.signal.aborted) this.#closing.abort();
    await this.#starting?.catch(() => undefined);
    this.#running?.silence();
    this.#rest();
    this.#waits.close(closed());
    this.tasks.end(undefined, closed());
    for (const link of this.#links.values()) link.close();
    await this.#options.carrier.close();
    await this.#asking;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /**
   * The sites that this member can compare with. Only one member of a cluster does.
   *
   * @internal
   */
  static checkedPeers(engine: SyncEngine): readonly string[] {
    const links = engine.#isAsking ? [...engine.#links.values()] : [];
    return links.filter(({ hasAddress }) => hasAddress).map(({ peer }) => peer.site);
  }

  /** @internal */
  static checkedLink(engine: SyncEngine, call: string, site: string): CheckedLink {
    const link = engine.#linkOf(call, site);
    if (!link.hasAddress) throw noAddress(call, site);
    const { sketches, site: own, taker } = engine.#ready(call);
    return {
      site: own,
      sketches,
      taker,
      peer: link.peer,
      signal: engine.#closing.signal,
      ask: (question, tally, signal) => link.compare(question, tally, signal),
    };
  }

  async #start(): Promise<void> {
    const { carrier, machine, proposer, receivers } = this.#options;
    const { random = randomPart } = this.#options;
    const logger = guardLogger(this.#options.logger ?? silentLogger);
    const checksum = await loadChecksum();
    const { signal } = this.#closing;
    if (signal.aborted) throw closed();
    const site = new OwnSite({
      machine,
      proposer,
      planners: receivers,
      checksum,
      random,
      logger,
      signal,
      limits: limitsOf(this.#options),
      clock: this.#clock,
      cluster: () => proposer.status?.().cluster ?? ONLY_CLUSTER,
      onEpoch: (event) => void this.emit('epoch', event),
    });
    await prepareSite(site, proposer, signal);
    if (this.#closing.signal.aborted) throw closed();
    checkNotPeer(site.name, this.#peers);
    const codec = new MessageCodec(checksum);
    const taker = new BatchApplier(site);
    const bell = new ChangeNotifier(machine, site.books.namespaces, this.#clock);
    const reports = new PeerReports(logger, (event, status) => void this.emit(event, status));
    const parts: LinkParts = {
      site,
      taker,
      carrier,
      codec,
      random,
      members: () => membersOf(proposer),
      defaults: () => [new PushStrategy(), new PullStrategy()],
      onChange: (link) => {
        reports.report(link);
        this.#waits.look();
      },
    };
    const pause = bell.pause.bind(bell);
    const sketches = new Sketches(site.log, this.#clock, random, pause);
    const comparing = new CompareAnswers(site, sketches);
    const answerer = new SyncServer({
      site,
      taker,
      codec,
      bell,
      comparing,
      peerOf: (name) => this.#links.get(name)?.peer,
      onCall: ({ site }) => {
        const link = this.#links.get(site);
        link?.called();
        if (link !== undefined) parts.onChange(link);
      },
    });
    const expected = () => [...this.#links.values()];
    const upkeep = new Upkeep(site, taker, expected, (error) => {
      logger.warn({ error }, 'the upkeep of the sync engine failed; it is tried again');
    });
    const silence = this.#listen(bell, sketches);
    this.#running = { site, taker, parts, upkeep, sketches, silence };
    for (const peer of this.#peers.values()) this.#link(peer, parts);
    await this.#serve(answerer, this.#running);
    this.#asking = this.#askWhileLeader(proposer);
  }

  async #serve(answerer: SyncServer, { silence, site }: Running): Promise<void> {
    const answer: SyncAnswer = async (from, question, signal) => {
      this.#links.get(from)?.heard();
      try {
        return await answerer.answer(from, question, signal);
      } finally {
        // The question may have brought news, or have said what has arrived there.
        this.#waits.look();
      }
    };
    try {
      await this.#options.carrier.open(site.name, answer);
    } catch (error) {
      // The port of the carrier may be taken. `start` can be called again when it is free.
      silence();
      for (const link of this.#links.values()) link.discard();
      this.#links.clear();
      this.#running = undefined;
      throw error;
    }
  }

  #listen(bell: ChangeNotifier, sketches: Sketches): Cancel {
    const silence = bell.listen(() => {
      sketches.follow();
      if (this.#isAsking) for (const link of this.#links.values()) link.changed();
    });
    // What another member has taken is known from the books.
    const books = new ChangeNotifier(this.#options.machine, [METADATA_NAMESPACE], this.#clock);
    const leave = books.listen(() => this.#waits.look());
    return () => {
      silence();
      leave();
    };
  }

  async #askWhileLeader(proposer: SyncEngineOptions['proposer']): Promise<void> {
    const { signal } = this.#closing;
    if (proposer.whileLeader === undefined) return this.#ask();
    const work = async (leadership: { readonly signal: AbortSignal }) => {
      this.#ask();
      const ended = AbortSignal.any([leadership.signal, signal]);
      await new Promise<void>((resolve) => void whenAborted(ended, resolve));
      this.#rest();
    };
    // It rejects when the engine or the node is closed.
    await proposer.whileLeader(work, { signal }).catch(() => undefined);
  }

  #ask(): void {
    this.#isAsking = true;
    this.#running?.upkeep.start();
    for (const link of this.#links.values()) link.start();
  }

  #rest(): void {
    this.#isAsking = false;
    this.#running?.upkeep.stop();
    for (const link of this.#links.values()) link.stop();
  }

  #link(peer: SyncPeer, parts: LinkParts): void {
    const link = new PeerLink(peer, parts);
    this.#links.set(peer.site, link);
    if (this.#isAsking) link.start();
  }

  #chosen(call: string, site: string | undefined): readonly PeerLink[] {
    this.#ready(call);
    if (site === undefined) return [...this.#links.values()];
    this.#known(call, site);
    const link = this.#links.get(site);
    return link === undefined ? [] : [link];
  }

  #linkOf(call: string, site: string): PeerLink {
    this.#ready(call);
    this.#known(call, site);
    const link = this.#links.get(site);
    if (link === undefined) throw closed();
    return link;
  }

  #known(call: string, site: string): void {
    if (this.#peers.has(site)) return;
    const names = [...this.#peers.keys()].join(', ');
    const message = `${call}: there is no peer '${site}'; there are: ${names}`;
    throw new CoxswainError('ERR_INVALID_OPTION', message, { outcome: 'not-applied' });
  }

  #ready(call: string): Running {
    if (this.#closing.signal.aborted) throw closed();
    if (this.#running !== undefined) return this.#running;
    const message = `${call}: the engine has not started`;
    throw new CoxswainError('ERR_CLOSED', message, { outcome: 'not-applied' });
  }
}

function membersOf(proposer: SyncEngineOptions['proposer']): number {
  const { learners = [], voters = [] } = proposer.status?.() ?? {};
  return Math.max(1, voters.length + learners.length);
}

function closed(): CoxswainError {
  return new CoxswainError('ERR_CLOSED', 'the sync engine was closed', { outcome: 'not-applied' });
}

function randomPart(): number {
  return randomInt(2 ** 47) / 2 ** 47;
}

function removed(site: string): CoxswainError {
  return new CoxswainError('ERR_ABORTED', `'${site}' is no peer any more`, { outcome: 'unknown' });
}
