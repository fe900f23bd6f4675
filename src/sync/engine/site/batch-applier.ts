// Takes a batch from a peer: the versions, what was decided about them, and the place behind the
// batch are one command. So a crash, an election or a repeated message cannot part them.
import { CoxswainError, type ErrorCode } from '../../../errors.ts';
import { type Condition, closeCommand, type KvCommand, type Write } from '../../../kv/index.ts';
import type { Vector, Version } from '../../../versions/index.ts';
import type { Reception, VersionPlan, VersionPlanner } from '../../receiver/version-planner.ts';
import {
  absentIn,
  addMark,
  encodeRecord,
  isFromLostHistory,
  isSameCheckpoint,
  joinKnowledge,
  type Knowledge,
  keyOfPeer,
  METADATA_NAMESPACE,
  type PeerRecord,
  type VersionBatch,
} from '../../stream/index.ts';
import { divide, isAboutVersions, mayDivide, refusalOf, tooLarge } from './divide-batch.ts';
import { storeParts } from './letter-parts.ts';
import type { OwnSite } from './own-site.ts';
import type { Peer } from './peer.ts';
import { checkRoom, type Sorted, sortOut } from './sort-out.ts';

const MAX_ATTEMPTS = 10;
/** The place is stored after so many revisions without news at the latest. */
const MIN_REVISIONS = 64;

/** The limits of a KvMachine: with a write to the books, and without one. */
const MAX_SYNC_WRITES = 8192;
const MAX_WRITES = 1024;
const MAX_BYTES = 4 * 1024 * 1024;

type WriteCommand = KvCommand & { readonly type: 'write' };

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

export class BatchApplier {
  readonly #site: OwnSite;

  constructor(site: OwnSite) {
    this.#site = site;
  }

  /**
   * Returns false if the batch follows another place or was made for another run, or if this site
   * has to settle something with the peer first. Rejects with ERR_COMMAND_TOO_LARGE if the peer
   * has to send fewer transactions at once. Nothing of the batch is taken then.
   *
   * Earlier releases do not say for which run they have made a batch.
   */
  take(peer: Peer, batch: VersionBatch, run: number = this.#site.run): Promise<boolean> {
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
      .map((key) => ({ namespace: METADATA_NAMESPACE, key, delete: true }));
    const sorted = { versions: right, letters: [...gone, ...letters] };
    return (await this.#writeApart(from, sorted, () => [])) ?? [];
  }

  /** What `take` would do with the batch now, version by version. It writes nothing. */
  async preview(peer: Peer, batch: VersionBatch): Promise<readonly PlannedVersion[]> {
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

  async #take(peer: Peer, batch: VersionBatch, run: number): Promise<boolean> {
    let isThorough = false;
    for (let attempt = 1; ; attempt++) {
      if (!isSameCheckpoint(batch.after, this.#site.placeIn(peer).place)) return false;
      if (batch.versions.some((version) => isFromLostHistory(this.#site.log, version))) {
        if (attempt === 1) await this.#site.refresh();
        else await this.#site.meetsLost(peer);
        if (attempt > 1) return false;
        continue;
      }
      const sorted = sortOut(this.#site, peer.site, batch.versions, isThorough);
      checkRoom(this.#site, peer.site, sorted.letters);
      try {
        const versions = [...sorted.versions, ...absentIn(batch, this.#site.log)];
        return await this.#write(peer, batch, run, { ...sorted, versions });
      } catch (error) {
        const { code } = error as { code?: ErrorCode };
        if (attempt === MAX_ATTEMPTS) throw error;
        // One of the versions is damaged. The others are taken.
        if (code === 'ERR_VERSION_RECORD' && !isThorough) isThorough = true;
        else if (isAboutVersions(error)) return this.#takeDivided(peer, batch, run, error);
        else if (!(await this.#mends(error, batch.versions))) throw error;
      }
    }
  }

  /**
   * The place moves after the last part. Until then the batch may be sent again, and what was taken
   * of it is known then.
   */
  async #takeDivided(peer: Peer, batch: VersionBatch, run: number, error: Error): Promise<boolean> {
    if (!mayDivide(peer, batch)) throw tooLarge(error.message, error);
    const site = this.#site;
    const guard = () => {
      const { place, revision } = site.placeIn(peer);
      const isDue = run === site.run && isSameCheckpoint(batch.after, place);
      return isDue
        ? [{ namespace: METADATA_NAMESPACE, key: keyOfPeer(peer.site), revision }]
        : undefined;
    };
    const write = async (sorted: Sorted) => {
      checkRoom(site, peer.site, sorted.letters);
      return (await this.#writeApart(peer.site, sorted, guard)) !== undefined;
    };
    const isWritten = await divide([...batch.versions, ...absentIn(batch, site.log)], {
      write: (versions) => write(sortOut(site, peer.site, versions, true)),
      park: async (version, cause) => {
        const refusal = refusalOf(version, cause, site.clock.wallMs());
        const { letters } = sortOut(site, peer.site, [version], true, refusal);
        site.logger.warn(
          { peer: peer.site },
          `a version becomes a dead letter: ${refusal.message}`,
        );
        return write({ versions: [], letters }).catch(async (error: unknown) => {
          if (!isAboutVersions(error)) throw error;
          const heads = await Promise.all(letters.map((letter) => storeParts(site, letter)));
          return write({ versions: [], letters: heads });
        });
      },
    });
    const rest = { ...batch, block: undefined };
    return isWritten && this.#write(peer, rest, run, { versions: [], letters: [] }, true);
  }

  /**
   * Writes versions and letters without a place. `guard` returns further conditions, or undefined
   * if nothing may be written any more. The result is undefined then.
   */
  async #writeApart(
    from: string,
    { letters, versions }: Sorted,
    guard: () => readonly Condition[] | undefined,
  ): Promise<readonly Reception[] | undefined> {
    const site = this.#site;
    for (let attempt = 1; ; attempt++) {
      const planned = await this.#plan(versions, site.books.known());
      const guards = guard();
      if (guards === undefined) return undefined;
      // Another member may have removed a letter meanwhile.
      const isLeft = (write: Write) =>
        !write.delete || site.log.latest(METADATA_NAMESPACE, write.key)?.content;
      const writes = distinct([...letters.filter(isLeft), ...planned.writes]);
      if (writes.length === 0) return planned.receptions;
      const conditions = [...planned.conditions, ...guards];
      const command = { type: 'write', by: `sync ${from}`, writes, conditions } as const;
      try {
        await site.propose(counted(command));
        for (const [planner, open] of planned.renewals) await planner.renew(open);
        return planned.receptions;
      } catch (error) {
        if (attempt === MAX_ATTEMPTS || !(await this.#mends(error, versions))) throw error;
      }
    }
  }

  async #write(
    peer: Peer,
    batch: VersionBatch,
    run: number,
    sorted: Sorted,
    mustStore = false,
  ): Promise<boolean> {
    const site = this.#site;
    const planned = await this.#plan(sorted.versions, site.books.known());
    // A resolver may have taken its time.
    const { place, revision } = site.placeIn(peer);
    if (run !== site.run || !isSameCheckpoint(batch.after, place)) return false;
    const writes = [...planned.writes, ...sorted.letters];
    if (writes.length === 0 && !mustStore && !this.#isWorthStoring(peer, batch)) {
      peer.unstored = { place: batch.next, revision };
      peer.hasMore = batch.isMore;
      return true;
    }
    const key = keyOfPeer(peer.site);
    const content = encodeRecord(this.#recordAfter(peer, batch));
    const command = counted({
      type: 'write',
      by: `sync ${peer.site}`,
      writes: [
        ...writes,
        { namespace: METADATA_NAMESPACE, key, content, contentType: 'application/json' },
      ],
      conditions: [...planned.conditions, { namespace: METADATA_NAMESPACE, key, revision }],
    });
    const { block, versions } = batch;
    const isShort = block !== undefined && site.takesBlocks;
    const result = await site.propose(isShort ? closeCommand(command, block, versions) : command);
    peer.unstored = { place: batch.next, revision: result.revision };
    peer.hasMore = batch.isMore;
    for (const [planner, open] of planned.renewals) await planner.renew(open);
    return true;
  }

  /** The place moves in memory while there is no news: stored, it would be news to every peer. */
  #isWorthStoring(peer: Peer, { after, floor, next }: VersionBatch): boolean {
    const stored = this.#site.books.recordOf(peer.site).record?.place;
    if (stored === undefined || after?.scan !== undefined) return next.scan === undefined;
    const window = Math.max(MIN_REVISIONS, (next.cursor.revision - floor) / 4);
    return next.cursor.revision - stored.cursor.revision > window;
  }

  #recordAfter(peer: Peer, { known = {}, next, tips }: VersionBatch): PeerRecord {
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
        return { planner, plan: await planOf(planner, own, known) };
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

/** The host's code, such as a detector, may throw for one version. That one has to be found. */
async function planOf(
  planner: VersionPlanner,
  versions: readonly Version[],
  known: Vector,
): Promise<VersionPlan> {
  try {
    return await planner.plan(versions, known);
  } catch (cause) {
    if (cause instanceof CoxswainError) throw cause;
    const message = `the receiver of ${planner.namespace} threw ${String(cause)}`;
    throw new CoxswainError('ERR_VERSION_RECORD', message, { outcome: 'not-applied', cause });
  }
}

/** Throws ERR_COMMAND_TOO_LARGE for what the machine would refuse after it has been logged. */
function counted(command: WriteCommand): WriteCommand {
  const { conditions = [], writes } = command;
  if (
    writes.some(
      (each) => (each.content?.length ?? 0) > MAX_BYTES && each.namespace === METADATA_NAMESPACE,
    )
  ) {
    throw tooLarge(`a dead letter is longer than ${MAX_BYTES} bytes`);
  }
  const count = Math.max(conditions.length, writes.length);
  if (count <= MAX_WRITES) return command;
  const most = writes.some(({ namespace }) => namespace === METADATA_NAMESPACE)
    ? MAX_SYNC_WRITES
    : MAX_WRITES;
  if (count > most) throw tooLarge(`the batch needs ${count} writes; a transaction has ${most}`);
  return command;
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
