// Adds field marks to the JSON objects in an outgoing batch. Only the peer needs them, so they are
// derived here, from the history of each key, and local writes pay nothing.
import {
  deriveMarks,
  isMarked,
  type Labels,
  labelsOfMarks,
  MAX_MARKS_BYTES,
  withMarks,
} from '../../../conflicts/internal.ts';
import type { Clock } from '../../../contracts/index.ts';
import type { SiteLog, Version } from '../../../versions/index.ts';
import { isWrittenAt } from '../../receiver/field-merger.ts';
import { mayGetMarks, roomBeside, type VersionBatch } from '../../stream/index.ts';

/** The marks that were last derived for a key. The next derivation begins there. */
interface Derived {
  readonly revision: number;
  readonly marks: Labels;
  readonly bytes: number;
}

const MAX_CACHED_BYTES = 8 * 1024 * 1024;
/** Roughly what an entry of the cache, and the reading of a version, cost besides their text. */
const OVERHEAD_BYTES = 200;
/** The event loop gets a turn whenever this much history has been compared. */
const SLICE_BYTES = 1024 * 1024;

export class VersionMarker {
  readonly #log: SiteLog;
  readonly #namespaces: ReadonlySet<string>;
  readonly #clock: Pick<Clock, 'soon'>;
  /** The least recently used entry comes first. */
  readonly #cache = new Map<string, Derived>();
  #cachedBytes = 0;
  #comparedBytes = 0;

  /** `namespaces` are those with the default resolver. */
  constructor(log: SiteLog, namespaces: readonly string[], clock: Pick<Clock, 'soon'>) {
    this.#log = log;
    this.#namespaces = new Set(namespaces);
    this.#clock = clock;
  }

  async mark(batch: VersionBatch): Promise<VersionBatch> {
    const lacksMarks = (version: Version) =>
      mayGetMarks(version) && this.#namespaces.has(version.namespace) && !isMarked(version);
    if (!batch.versions.some(lacksMarks)) return batch;
    const versions = [...batch.versions];
    let room = roomBeside(versions);
    for (const [at, version] of versions.entries()) {
      // Only a single transaction of several megabytes can leave no room.
      if (room < 2 * MAX_MARKS_BYTES) break;
      const derived = lacksMarks(version) ? this.#derive(version) : undefined;
      if (derived !== undefined) versions[at] = withMarks(version, derived.marks);
      room -= derived?.bytes ?? 0;
      if (this.#comparedBytes < SLICE_BYTES) continue;
      this.#comparedBytes = 0;
      await new Promise<void>((resolve) => this.#clock.soon(resolve));
    }
    return { ...batch, versions };
  }

  #derive(version: Version): Derived | undefined {
    const { site } = this.#log;
    // A new epoch may have renamed the dots.
    const name = `${site} ${version.namespace}/${version.key}`;
    const cached = this.#cache.get(name);
    if (cached?.revision === version.revision) return cached;
    const isLocal = (each: Version) => isWrittenAt(site, each);
    const marked = deriveMarks(version, { older: this.#before(version, cached), isLocal });
    const marks = marked && labelsOfMarks(marked, { ctx: version.stamp.ctx, version });
    if (marks === undefined) return undefined;
    const bytes = Object.values(marks).join('').length + name.length + OVERHEAD_BYTES;
    const derived = { revision: version.revision, marks, bytes };
    if (derived.revision > (cached?.revision ?? 0)) this.#remember(name, derived);
    return derived;
  }

  *#before(version: Version, cached: Derived | undefined): Generator<Version, void, undefined> {
    const { key, namespace } = version;
    let older: Version | undefined = version;
    for (;;) {
      this.#comparedBytes += (older.content?.length ?? 0) + OVERHEAD_BYTES;
      older = this.#log.latest(namespace, key, older.revision - 1);
      if (older === undefined) return;
      yield older.revision === cached?.revision ? withMarks(older, cached.marks) : older;
    }
  }

  #remember(name: string, derived: Derived): void {
    this.#cachedBytes += derived.bytes - (this.#cache.get(name)?.bytes ?? 0);
    this.#cache.delete(name);
    this.#cache.set(name, derived);
    if (this.#cachedBytes <= MAX_CACHED_BYTES) return;
    for (const [oldest, { bytes }] of this.#cache) {
      this.#cache.delete(oldest);
      this.#cachedBytes -= bytes;
      if (this.#cachedBytes <= MAX_CACHED_BYTES / 2) return;
    }
  }
}
