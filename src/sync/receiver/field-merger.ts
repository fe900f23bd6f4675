// The default resolver's way with JSON objects: it reads the field marks of both sides, merges by
// them, and finds the fields that another site has dropped.
import type { Conflict } from '../../conflicts/index.ts';
import {
  type Ancestor,
  deriveMarks,
  droppedFields,
  follows,
  isEqual,
  isMarked,
  type Labels,
  labelsOfMarks,
  type MarkedObject,
  mayDropFields,
  mayHaveFields,
  mergeByMarks,
} from '../../conflicts/internal.ts';
import { decodeVersion, jsonValues, type KvClient, type ValueCodec } from '../../kv/index.ts';
import { joinVectors, siteNameOf, type Version } from '../../versions/index.ts';
import { covers, isLastIn } from '../../versions/internal.ts';

export interface FieldMergerOptions<V> {
  readonly keys: KvClient<Uint8Array>;
  readonly codec: ValueCodec<V>;
  /** The id of this site, if the receiver can read it. */
  readonly site: () => string | undefined;
}

export interface MarkedSides {
  readonly source: MarkedObject;
  readonly target: MarkedObject;
}

export interface MergedFields<V> {
  readonly value: V;
  readonly marks: Labels | undefined;
  readonly hasLoser: boolean;
  readonly guesses: readonly string[];
}

type Sides = Pick<Conflict<Uint8Array>, 'source' | 'target'>;

/** The versions to read at first, and if none of those has marks. */
const HISTORY_LIMITS = [8, 1000];

export class FieldMerger<V> {
  readonly #options: FieldMergerOptions<V>;

  constructor(options: FieldMergerOptions<V>) {
    this.#options = options;
  }

  /** Undefined unless both sides are JSON objects, and the codec reads them as such. */
  async marksOf({ source, target }: Sides): Promise<MarkedSides | undefined> {
    if (!mayHaveFields(source) || !mayHaveFields(target)) return undefined;
    const history = await this.#historyOf(target, isMarked(source));
    const site = this.#options.site();
    const isLocal = (version: Version) => version !== source && isWrittenAt(site, version);
    // A version without marks may follow directly on one that is stored here.
    const parentAt = history.findIndex((version) => follows(source, version));
    const theirs = deriveMarks(source, {
      older: parentAt < 0 ? [] : history.slice(parentAt),
      isLocal,
    });
    const ours = deriveMarks(target, { older: history.slice(1), isLocal });
    if (theirs === undefined || ours === undefined) return undefined;
    const arePlain =
      this.#readsAs(source, theirs.root.value) && this.#readsAs(target, ours.root.value);
    return arePlain ? { source: theirs, target: ours } : undefined;
  }

  merge(conflict: Conflict<Uint8Array>, sides: MarkedSides): MergedFields<V> {
    const ctx = joinVectors(conflict.source.stamp.ctx, conflict.target.stamp.ctx);
    const merged = mergeByMarks(sides.source, sides.target, ancestorOf(conflict));
    const { guesses, hasLoser, root } = merged;
    return { value: root.value as V, marks: labelsOfMarks(merged, { ctx }), hasLoser, guesses };
  }

  /** The fields of `target` that `source`, which replaces it, may have lost at another site. */
  async droppedBy({ source, target }: Sides): Promise<readonly string[]> {
    const sides = mayDropFields(target, source)
      ? await this.marksOf({ source, target })
      : undefined;
    return sides === undefined ? [] : droppedFields(sides.target, sides.source);
  }

  /** Begins with `target`. */
  async #historyOf(target: Version, isSourceMarked: boolean): Promise<readonly Version[]> {
    if (isSourceMarked && isMarked(target)) return [target];
    let older: readonly Version[] = [];
    for (const limit of HISTORY_LIMITS) {
      older = await this.#options.keys.history(target.key, { limit, before: target.version });
      if (older.length < limit || (isSourceMarked && older.some(isMarked))) break;
    }
    return [target, ...older];
  }

  /** A codec may give the JSON another meaning, as one that encrypts does. */
  #readsAs(version: Version, value: unknown): boolean {
    try {
      return isEqual(decodeVersion(version, this.#options.codec).content, value);
    } catch {
      return false;
    }
  }
}

/** A version from another site is stored under a revision of this site, and keeps its own dot. */
export function isWrittenAt(
  site: string | undefined,
  { revision, stamp: { dot } }: Version,
): boolean {
  return dot.revision === revision && siteNameOf(site ?? dot.site) === siteNameOf(dot.site);
}

/** False if the merge has the same value with any ancestor as with none. */
export function needsAncestor({ source, target }: Sides, sides: MarkedSides): boolean {
  // Such a write may be a removal that beats a change.
  const followsShared = (version: Version, { stamp }: Version) => {
    const [parent] = version.parents;
    const isWrite = version.settled !== true && isLastIn(version, version.stamp.dot);
    return isWrite && parent !== undefined && covers(stamp.ctx, parent);
  };
  if (followsShared(source, target) || followsShared(target, source)) return true;
  return mergeByMarks(sides.source, sides.target).guesses.length > 0;
}

function ancestorOf(conflict: Conflict<Uint8Array>): Ancestor | undefined {
  const { base, isBaseExact, source, target } = conflict;
  if (base === undefined) return undefined;
  // Without marks there is no better evidence. But a settled version may have won as a whole.
  const mayRemove = !isMarked(source) && source.settled !== true;
  const nextWrites = [source, target].flatMap((side) => (follows(side, base) ? side.stamp : []));
  try {
    const { content: value } = decodeVersion(base, jsonValues());
    return { value, isExact: isBaseExact === true, mayRemove, nextWrites };
  } catch {
    return undefined;
  }
}
