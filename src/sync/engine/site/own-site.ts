// This site, as the engine works with it: its log, what is stored about peers, and where it can
// write.
import { randomInt } from 'node:crypto';
import type { Clock, Logger } from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import type { KvCommand, KvMachine, KvProposer, KvResult } from '../../../kv/index.ts';
import { refusalError } from '../../../kv/index.ts';
import type { Checksum } from '../../../lib/checksum.ts';
import { type SiteLog, siteNameOf } from '../../../versions/index.ts';
import { byReference } from '../../receiver/by-reference.ts';
import type { VersionPlanner } from '../../receiver/version-planner.ts';
import {
  type Checkpoint,
  type Digests,
  digestsBehind,
  isOvertaken,
  METADATA_NAMESPACE,
  recognise,
  restoredAt,
  revisionAfter,
  type Scan,
  type SiteHeader,
  SyncMetadata,
} from '../../stream/index.ts';
import type { SyncLimits } from './engine-options.ts';
import { describeGap } from './namespace-gap.ts';
import type { Peer } from './peer.ts';
import { noteContact } from './silences.ts';

export interface OwnSiteOptions {
  readonly machine: KvMachine;
  readonly proposer: KvProposer;
  readonly planners: readonly VersionPlanner[];
  readonly limits: SyncLimits;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly checksum: Checksum;
  readonly random: () => number;
  /** Is aborted when the engine is closed. Without a leader, a call could go on for long. */
  readonly signal: AbortSignal;
  /** The id of the cluster that holds this site. */
  readonly cluster: () => string;
  readonly onEpoch: (event: EpochEvent) => void;
}

/** Why a site began a new epoch. */
export interface EpochEvent {
  readonly site: string;
  /** Everything after this revision was written in the new epoch. */
  readonly since: number;
  readonly reason: 'first' | 'recovered' | 'restored' | 'renamed' | 'asked';
}

/** A peer that takes turns with another copy of this site would cause one epoch after another. */
const MAX_RESTORES = 5;
const RESTORES_MS = 3_600_000;

export class OwnSite {
  readonly books: SyncMetadata;
  readonly limits: SyncLimits;
  readonly logger: Logger;
  readonly machine: KvMachine;
  readonly planners: ReadonlyMap<string, VersionPlanner>;
  /** Says that the name which this member was started with is not in force. */
  nameWarning: string | undefined;
  readonly #options: OwnSiteOptions;
  readonly #proposer: KvProposer;
  #run: { readonly site: string; readonly id: number } | undefined;
  #restores: readonly number[] = [];
  #digests: { readonly at: string; readonly digests: Digests } | undefined;

  constructor(options: OwnSiteOptions) {
    this.#options = options;
    this.limits = options.limits;
    this.logger = options.logger;
    this.machine = options.machine;
    this.#proposer = byReference(options.proposer, {
      read: async (query) => this.machine.query(query),
    });
    this.planners = new Map(options.planners.map((planner) => [planner.namespace, planner]));
    this.books = new SyncMetadata(options.machine.siteLog, [...this.planners.keys()]);
  }

  get log(): SiteLog {
    return this.books.log;
  }

  get name(): string {
    return siteNameOf(this.log.site);
  }

  /** The id of the cluster that holds this site. */
  get cluster(): string {
    return this.#options.cluster();
  }

  get checksum(): Checksum {
    return this.#options.checksum;
  }

  /** See `Standing`. */
  get run(): number {
    const { site } = this.log;
    if (this.#run?.site !== site) this.#run = { site, id: randomInt(2 ** 47) };
    return this.#run.id;
  }

  /** How far ahead the clock of another site may be, in ms. */
  get maxAheadMs(): number {
    return this.#options.machine.settings.maxClockAheadMs;
  }

  get clock(): Clock {
    return this.#options.clock;
  }

  /** The place in the peer's log, and the revision of the record that holds it. */
  placeIn(peer: Peer): { readonly place: Checkpoint | undefined; readonly revision: number } {
    const { record, revision } = this.books.recordOf(peer.site);
    const { unstored } = peer;
    if (unstored === undefined || unstored.revision < revision) {
      return { place: record?.place, revision };
    }
    return unstored;
  }

  /**
   * The place up to which the machine of this member has the peer's versions. A follower hears that
   * a batch was taken before it applies that batch.
   */
  appliedPlaceIn(peer: Peer): Checkpoint | undefined {
    const { place, revision } = this.placeIn(peer);
    return revision <= this.log.revision ? place : this.books.recordOf(peer.site).record?.place;
  }

  /** What this site says about itself to a peer. */
  standingFor(peer: Peer): SiteHeader {
    return this.standingAt(this.placeIn(peer).place, peer);
  }

  /** Like `standingFor`, with another place in the peer's log. */
  standingAt(place: Checkpoint | undefined, peer: Peer): SiteHeader {
    const { log } = this;
    const scan = place?.scan;
    return {
      site: log.site,
      run: this.run,
      held: place,
      ...this.books.knowledge(),
      namespaces: this.books.namespaces,
      revision: log.revision,
      wallMs: Math.floor(this.#options.clock.wallMs()),
      ...(scan === undefined ? {} : { digests: this.#digestsBehind(scan) }),
      ...(peer.owesMarks ? { marks: this.books.recordOf(peer.site).record?.marks ?? [] } : {}),
    };
  }

  /** Several messages are sent from the same place, and each would read a thousand keys. */
  #digestsBehind(scan: Scan): Digests {
    const at = `${this.log.revision} ${scan.namespace}/${scan.behind}`;
    if (this.#digests?.at !== at) {
      const waiting = this.books.waitingIn(scan.namespace);
      this.#digests = { at, digests: digestsBehind(this.log, scan, waiting) };
    }
    return this.#digests.digests;
  }

  /** Remembers what a peer says about itself. */
  hear(peer: Peer, standing: SiteHeader): void {
    const { held, wallMs } = standing;
    const { clock } = this.#options;
    peer.heardMs = clock.now();
    noteContact(this, peer);
    if (isOvertaken(standing, peer.standing)) return;
    peer.standing = standing;
    peer.clockOffsetMs = wallMs - Math.floor(clock.wallMs());
    peer.checked = 0;
    if (held?.scan === undefined) peer.acknowledged = revisionAfter(this.log, held) ?? 0;
    const gap = describeGap(this, peer);
    if (gap !== undefined && gap !== peer.gapWarning) this.logger.warn({ peer: peer.site }, gap);
    peer.gapWarning = gap;
  }

  /**
   * Makes sure that this site remembers what the peer remembers of it. Returns false if the peer
   * has to be asked again: for earlier places, or because this site has begun a new epoch.
   */
  async meets(peer: Peer, standing: SiteHeader): Promise<boolean> {
    peer.wantsMarks = false;
    if (recognise(this.log, standing).type === 'recognised') return true;
    // This member may only lag behind its own cluster.
    await this.refresh();
    const found = recognise(this.log, standing);
    if (found.type === 'restored') await this.#restoreAt(found.since, peer);
    peer.wantsMarks = found.type === 'unclear';
    return found.type === 'recognised';
  }

  /** A peer has sent a version that knows a write of this site which this site never made. */
  async meetsLost(peer: Peer): Promise<void> {
    const found = peer.standing && restoredAt(this.log, peer.standing);
    peer.wantsMarks = found?.type !== 'restored';
    if (found?.type === 'restored') await this.#restoreAt(found.since, peer);
  }

  /** Waits until this member has applied everything that was acknowledged anywhere. */
  async refresh(): Promise<void> {
    const { proposer, signal } = this.#options;
    await proposer.read({ type: 'get', namespace: METADATA_NAMESPACE, key: 'any' }, { signal });
  }

  /** True once all members know commands that have `taken`. */
  get takesBlocks(): boolean {
    return this.#options.machine.versionInForce >= 5;
  }

  /** Rejects with the error that fits the refusal. */
  async propose(command: KvCommand): Promise<KvResult & { readonly ok: true }> {
    const { signal } = this.#options;
    const { result } = await this.#proposer.propose(command, { signal });
    if (!result.ok) throw refusalError(result);
    return result;
  }

  /**
   * Begins an epoch. Returns false if somebody else has done so meanwhile: then that one counts.
   */
  async beginEpoch(since: number, reason: EpochEvent['reason']): Promise<boolean> {
    const { site: from } = this.log;
    const epoch = this.#drawEpoch();
    await this.propose({ type: 'epoch', from, epoch, since, cluster: this.cluster });
    return this.#announce(from, epoch, since, reason);
  }

  /** Gives the writes from before this site had a name dots of its own. Needs machine version 7. */
  async restamp(): Promise<boolean> {
    const { site: from, revision: since } = this.log;
    const epoch = this.#drawEpoch();
    await this.propose({ type: 'restamp', from, epoch });
    return this.#announce(from, epoch, since, 'renamed');
  }

  #drawEpoch(): string {
    return Array.from({ length: 4 }, () => digitsOf(this.#options.random())).join('');
  }

  async #announce(
    from: string,
    epoch: string,
    since: number,
    reason: EpochEvent['reason'],
  ): Promise<boolean> {
    await this.refresh();
    const { site } = this.log;
    if (site !== `${this.name}@${epoch}`) return false;
    this.logger.info({ site, from, since, reason }, 'this site has begun a new epoch');
    this.#options.onEpoch({ site, since, reason });
    return true;
  }

  async #restoreAt(since: number, peer: Peer): Promise<void> {
    const now = this.#options.clock.now();
    const recent = this.#restores.filter((ms) => now - ms < RESTORES_MS);
    if (recent.length >= MAX_RESTORES) {
      const message =
        `${peer.site} remembers writes of ${this.name} that do not exist here, and that has ` +
        `happened ${recent.length} times within an hour: two copies of ${this.name} may be running`;
      throw new CoxswainError('ERR_PEER_REFUSED', message);
    }
    if (await this.beginEpoch(since, 'restored')) this.#restores = [...recent, now];
  }
}

/** Four hex digits. */
function digitsOf(random: number): string {
  return Math.floor(random * 0x1_0000)
    .toString(16)
    .padStart(4, '0');
}
