// Takes a batch from a peer: the versions, what was decided about them, and the place behind the
// batch are one command. So a crash, an election or a repeated message cannot part them.
import type { CoxswainError, ErrorCode } from '../../errors.ts';
import { type Condition, closeCommand, type Write } from '../../kv/index.ts';
import type { Vector, Version } from '../../versions/index.ts';
import {
  absentIn,
  addMark,
  type Batch,
  BOOKS,
  encodeRecord,
  isFromLostHistory,
  isSamePlace,
  joinKnowledge,
  type Knowledge,
  keyOfPeer,
  type PeerRecord,
} from '../stream/index.ts';
import type { Reception, VersionPlanner } from '../version-planner.ts';
import type { OwnSite } from './own-site.ts';
import type { Peer } from './peer.ts';
import { checkRoom, type Sorted, sortOut } from './sort-out.ts';

const MAX_ATTEMPTS = 10;
/** The place is stored after so many revisions without news at the latest. */
const LEAST_REVISIONS = 64;

export interface PlannedVersion {
  readonly version: Version;
  /** `refused`: it would become a dead letter. */
  readonly outcome: Reception['type'] | 'refused';
}

interface Planned {
  readonly writes: readonly Write[];
  readonly conditions: readonly Condition[];
  readonly receptions: readonly Reception[];
  readonly renewals: readonly (readonly [VersionPlanner, readonly string[]])[];
}

export class Taker {
  readonly #site: OwnSite;

  constructor(site: OwnSite) {
    this.#site = site;
  }

  /**
   * Returns false if the batch follows another place or was made for another run, or if this site
   * has to settle something with the peer first. Rejects with ERR_COMMAND_TOO_LARGE if the batch
   * does not fit into one command. Nothing of it is taken then.
   *
   * Earlier releases do not say for which run they have made a batch.
   */
  take(peer: Peer, batch: Batch, run: number = this.#site.run): Promise<boolean> {
    return peer.inTurn(() =>
      this.#take(peer, batch, run).catch((error: unknown) => {
        peer.hasMore = true;
        throw error;
      }),
    );
  }

  /**
   * Takes versions that belong to no stream: from a program that is not a site, or dead letters
   * whose time has come. `ids` names their letters. A letter is deleted once its version is taken.
   */
  async takeLoose(
    from: string,
    versions: readonly Version[],
    ids: readonly string[] = [],
  ): Promise<readonly Reception[]> {
    const site = this.#site;
    const { letters, versions: right } = sortOut(site, from, versions, true);
    checkRoom(site, from, letters);
    // A version may still be too early: the clock was set back, or `maxClockAheadMs` was lowered.
    const taken = new Set<Version | undefined>(right);
    const gone = ids
      .filter((_, at) => taken.has(versions[at]))
      .map((key) => ({ namespace: BOOKS, key, delete: true }));
    for (let attempt = 1; ; attempt++) {
      const planned = await this.#plan(right, site.books.known());
      const writes = distinct([...gone, ...letters, ...planned.writes]);
      if (writes.length === 0) return planned.receptions;
      const { conditions } = planned;
      try {
        await site.propose({ type: 'write', by: `sync ${from}`, writes, conditions });
        for (const [planner, open] of planned.renewals) await planner.renew(open);
        return planned.receptions;
      } catch (error) {
        if (attempt === MAX_ATTEMPTS || !(await this.#mends(error, right))) throw error;
      }
    }
  }

  /** What `take` would do with the batch now, version by version. It writes nothing. */
  async preview(peer: Peer, batch: Batch): Promise<readonly PlannedVersion[]> {
    const site = this.#site;
    const sorted = sortOut(site, peer.site, batch.versions, true);
    const versions = [...sorted.versions, ...absentIn(batch, site.log)];
    const { receptions } = await this.#plan(versions, site.books.known());
    // The planners decide about one namespace after another.
    const inOrder = [...site.planners.keys()].flatMap((namespace) => {
      return versions.filter((version) => version.namespace === namespace);
    });
    const right = new Set(sorted.versions);
    const refused = batch.versions.filter((version) => !right.has(version));
    return [
      ...inOrder.map((version, at) => ({ version, outcome: receptions[at]?.type ?? 'known' })),
      ...refused.map((version) => ({ version, outcome: 'refused' as const })),
    ];
  }

  async #take(peer: Peer, batch: Batch, run: number): Promise<boolean> {
    let isThorough = false;
    for (let attempt = 1; ; attempt++) {
      if (!isSamePlace(batch.after, this.#site.placeIn(peer).place)) return false;
      if (batch.versions.some((version) => isFromLostHistory(this.#site.log, version))) {
        if (attempt === 1) await this.#site.refresh();
        else await this.#site.meetsLost(peer);
        if (attempt > 1) return false;
        continue;
      }
      const sorted = sortOut(this.#site, peer.site, batch.versions, isThorough);
      checkRoom(this.#site, peer.site, sorted.letters);
      try {
        return await this.#write(peer, batch, run, sorted);
      } catch (error) {
        const { code } = error as { code?: ErrorCode };
        if (attempt === MAX_ATTEMPTS) throw error;
        // One of the versions is damaged. The others are taken.
        if (code === 'ERR_VERSION_RECORD' && !isThorough) isThorough = true;
        else if (!(await this.#mends(error, batch.versions))) throw error;
      }
    }
  }

  async #write(peer: Peer, batch: Batch, run: number, sorted: Sorted): Promise<boolean> {
    const site = this.#site;
    const { books, log } = site;
    const planned = await this.#plan([...sorted.versions, ...absentIn(batch, log)], books.known());
    // A resolver may have taken its time.
    const { place, revision } = site.placeIn(peer);
    if (run !== site.run || !isSamePlace(batch.after, place)) return false;
    const writes = [...planned.writes, ...sorted.letters];
    if (writes.length === 0 && !this.#isWorthStoring(peer, batch)) {
      peer.unstored = { place: batch.next, revision };
      peer.hasMore = batch.isMore;
      return true;
    }
    const key = keyOfPeer(peer.site);
    const content = encodeRecord(this.#recordAfter(peer, batch));
    const command = {
      type: 'write',
      by: `sync ${peer.site}`,
      writes: [...writes, { namespace: BOOKS, key, content, contentType: 'application/json' }],
      conditions: [...planned.conditions, { namespace: BOOKS, key, revision }],
    } as const;
    const { block, versions } = batch;
    const isShort = block !== undefined && site.takesBlocks;
    const result = await site.propose(isShort ? closeCommand(command, block, versions) : command);
    peer.unstored = { place: batch.next, revision: result.revision };
    peer.hasMore = batch.isMore;
    for (const [planner, open] of planned.renewals) await planner.renew(open);
    return true;
  }

  /** The place moves in memory while there is no news: stored, it would be news to every peer. */
  #isWorthStoring(peer: Peer, { after, floor, next }: Batch): boolean {
    const stored = this.#site.books.recordOf(peer.site).record?.place;
    if (stored === undefined || after?.scan !== undefined) return next.scan === undefined;
    const window = Math.max(LEAST_REVISIONS, (next.cursor.revision - floor) / 4);
    return next.cursor.revision - stored.cursor.revision > window;
  }

  #recordAfter(peer: Peer, { known = {}, next, tips }: Batch): PeerRecord {
    const { books } = this.#site;
    const before = books.recordOf(peer.site).record;
    const isSameSet = before !== undefined && books.isSameSet(before.namespaces);
    const earlier: Knowledge = isSameSet ? before : { known: {} };
    return {
      place: next,
      ...joinKnowledge(earlier, { known, tips }),
      namespaces: books.namespaces,
      marks: addMark(before?.marks ?? [], next.cursor),
    };
  }

  async #plan(versions: readonly Version[], known: Vector): Promise<Planned> {
    const plans = await Promise.all(
      [...this.#site.planners.values()].map(async (planner) => {
        const own = versions.filter(({ namespace }) => namespace === planner.namespace);
        return { planner, plan: await planner.plan(own, known) };
      }),
    );
    return {
      writes: joined(plans.map(({ plan }) => plan.writes)),
      conditions: plans.flatMap(({ plan }) => plan.conditions),
      receptions: joined(plans.map(({ plan }) => plan.receptions)),
      renewals: plans.map(({ plan, planner }) => [planner, plan.open] as const),
    };
  }

  /** Removes the cause of a refusal. Returns false if another attempt would fail as well. */
  async #mends(error: unknown, versions: readonly Version[]): Promise<boolean> {
    const { code, retryable } = error as Partial<CoxswainError>;
    if (code === 'ERR_QUEUE_FULL') return retryable === true && this.#makeRoom(versions);
    if (code !== 'ERR_CONDITION') return false;
    await this.#site.refresh();
    return true;
  }

  async #makeRoom(versions: readonly Version[]): Promise<boolean> {
    const namespaces = new Set(versions.map(({ namespace }) => namespace));
    let isMade = false;
    for (const namespace of namespaces) {
      isMade = (await this.#site.planners.get(namespace)?.makeRoom()) === true || isMade;
    }
    return isMade;
  }
}

/** `flat` takes many times as long. */
function joined<T>(lists: readonly (readonly T[])[]): readonly T[] {
  return ([] as T[]).concat(...lists);
}

/** A letter may be replaced and removed by the same command: the first write of each key counts. */
function distinct(writes: readonly Write[]): readonly Write[] {
  const names = new Set<string>();
  return writes.filter(({ key, namespace }) => {
    const name = `${namespace}/${key}`;
    const isFirst = !names.has(name);
    names.add(name);
    return isFirst;
  });
}
