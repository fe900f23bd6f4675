// Adds field marks to the JSON objects in an outgoing batch. Only the peer needs them, so they are
// derived here, from the history of each key, and local writes pay nothing.
import {
  deriveInSteps,
  isMarked,
  type ListRules,
  labelsOfMarks,
  MAX_MARKS_BYTES,
  MarksChain,
  marksOfSoleWriter,
  withMarks,
} from '../../conflicts/internal.ts';
import type { Clock } from '../../contracts/index.ts';
import type { SiteLog, Version } from '../../versions/index.ts';
import { runSteps, type WorkPause, WorkSlices } from '../common/work-slices.ts';
import { mayGetMarks, roomBeside, type VersionBatch } from '../protocol/index.ts';
import { bytesOf, isWrittenAt } from '../receiver/field-merger.ts';
import { lengthOfLabels, MarksCache } from '../receiver/marks-cache.ts';
import { DEFAULT_RESOLVER, type VersionPlanner } from '../receiver/version-planner.ts';

/** Roughly what the reading of a version costs besides its text. */
const OVERHEAD_BYTES = 200;

export class VersionMarker {
  readonly #log: SiteLog;
  /** The namespaces with the default merge, and their rules for lists. */
  readonly #namespaces = new Map<string, ListRules | undefined>();
  readonly #cache: MarksCache;
  readonly #pause: WorkPause;

  /** From now on, the planners share the cache of marks and the budget of work with the marker. */
  constructor(log: SiteLog, planners: readonly VersionPlanner[], clock: Pick<Clock, 'soon'>) {
    this.#log = log;
    this.#cache = new MarksCache(log);
    this.#pause = new WorkSlices(clock).pause;
    for (const planner of planners) this.add(planner);
  }

  add(planner: VersionPlanner): void {
    const { lists, namespace, resolverSignature } = planner;
    planner.share?.({ cache: this.#cache, pause: this.#pause });
    if (lists || resolverSignature === DEFAULT_RESOLVER) this.#namespaces.set(namespace, lists);
  }

  async mark(batch: VersionBatch): Promise<VersionBatch> {
    const lacksMarks = (version: Version) =>
      mayGetMarks(version) && this.#namespaces.has(version.namespace) && !isMarked(version);
    if (!batch.versions.some(lacksMarks)) return batch;
    const versions = [...batch.versions];
    await runSteps(this.#markAll(versions, lacksMarks), this.#pause);
    return { ...batch, versions };
  }

  *#markAll(
    versions: Version[],
    lacksMarks: (version: Version) => boolean,
  ): Generator<number, void, undefined> {
    let room = roomBeside(versions);
    for (const [at, version] of versions.entries()) {
      // Only a single transaction of several megabytes can leave no room.
      if (room < 2 * MAX_MARKS_BYTES) return;
      if (!lacksMarks(version)) continue;
      const cached = this.#cache.marked(version);
      const marked = cached === version ? yield* this.#derive(version) : cached;
      versions[at] = marked;
      room -= lengthOfLabels(marked.labels) + OVERHEAD_BYTES;
    }
  }

  *#derive(version: Version): Generator<number, Version, undefined> {
    const remember = this.#cache.slotFor(version);
    const chain = this.#chainOf(version);
    const lists = this.#namespaces.get(version.namespace);
    let marks = lists === undefined ? marksOfSoleWriter(chain.versions) : undefined;
    yield chain.versions.length * OVERHEAD_BYTES + (marks ? 2 * bytesOf(...chain.versions) : 0);
    if (marks === undefined) {
      const isLocal = (each: Version) => isWrittenAt(this.#log.site, each);
      const marked = yield* deriveInSteps(chain, { isLocal, lists });
      yield bytesOf(version);
      marks = marked && labelsOfMarks(marked, { ctx: version.stamp.ctx, lists, version });
    }
    if (marks === undefined) return version;
    remember(marks);
    return withMarks(version, marks);
  }

  #chainOf(version: Version): MarksChain {
    const chain = new MarksChain(version);
    for (let older = version; !chain.isComplete;) {
      const previous = this.#log.latest(version.namespace, version.key, older.revision - 1);
      if (previous === undefined) break;
      const cached = this.#cache.marked(previous);
      chain.add(cached, cached !== previous || isMarked(previous));
      older = previous;
    }
    return chain;
  }
}
