// The default resolver's way with JSON objects: it reads the field marks of both sides, merges by
// them, and finds the fields that another site has dropped.
import type { Conflict } from '../../conflicts/index.ts';
import {
  type Ancestor,
  deriveInSteps,
  droppedFields,
  exactJson,
  follows,
  isEqual,
  isMarked,
  type Labels,
  type ListRules,
  labelsOfMarks,
  type MarkedObject,
  MarksChain,
  mayDropFields,
  mergeByMarks,
  numberTextsIn,
  valueForMarks,
  withLists,
} from '../../conflicts/internal.ts';
import { decodeVersion, jsonValues, type KvClient, type ValueCodec } from '../../kv/index.ts';
import { encodeUtf8 } from '../../lib/encodings.ts';
import { joinVectors, siteNameOf, type Version } from '../../versions/index.ts';
import { covers, isLastIn, mayHaveFields } from '../../versions/internal.ts';
import { pagedHistory } from '../common/paged-history.ts';
import { runSteps, type WorkPause } from '../common/work-slices.ts';
import type { SharedWork } from './version-planner.ts';

export interface FieldMergerOptions<V> {
  readonly keys: KvClient<Uint8Array>;
  /** Undefined for `jsonValues`. */
  readonly codec: ValueCodec<V> | undefined;
  readonly lists: ListRules | undefined;
  /** The id of this site, if the receiver can read it. */
  readonly site: () => string | undefined;
}

export interface MarkedSides {
  readonly source: MarkedObject;
  readonly target: MarkedObject;
}

export interface MergedFields {
  readonly content: Uint8Array;
  readonly marks: Labels | undefined;
  readonly hasLoser: boolean;
  readonly guesses: readonly string[];
}

type Sides = Pick<Conflict<Uint8Array>, 'source' | 'target'>;

/** The most versions among which the parent of a version without marks is looked for. */
const MAX_SEARCHED = 1000;
/** Marks are cached if they took more versions than this to derive. */
const SHORT_CHAIN = 3;

export class FieldMerger<V> {
  readonly #options: FieldMergerOptions<V>;

  constructor(options: FieldMergerOptions<V>) {
    this.#options = options;
  }

  /** Undefined unless both sides are JSON objects, and the codec reads them as such. */
  async marksOf(sides: Sides, work: SharedWork): Promise<MarkedSides | undefined> {
    const { source, target } = sides;
    if (!mayHaveFields(source) || !mayHaveFields(target)) return undefined;
    for (const side of [source, target]) if (!(await this.#isPlain(side, work))) return undefined;
    const { lists } = this.#options;
    const site = this.#options.site();
    const isLocal = (version: Version) => version !== source && isWrittenAt(site, version);
    const derive = (chain: MarksChain) =>
      runSteps(deriveInSteps(chain, { isLocal, lists }), work.pause);
    const remember = work.cache?.slotFor(target);
    const chain = await this.#chainOfStored(target, work);
    const ours = await derive(chain);
    if (ours === undefined) return undefined;
    if (remember !== undefined && chain.versions.length > SHORT_CHAIN) {
      await work.pause(bytesOf(target));
      const marks = labelsOfMarks(ours, { ctx: target.stamp.ctx, lists, version: target });
      if (marks !== undefined) remember(marks);
    }
    const theirs = await derive(await this.#chainOfReceived(sides, work));
    return theirs && { source: theirs, target: ours };
  }

  async merge(
    conflict: Conflict<Uint8Array>,
    sides: MarkedSides,
    pause: WorkPause,
  ): Promise<MergedFields> {
    const { base, source, target } = conflict;
    const { codec = jsonValues<V>(), lists } = this.#options;
    const bytes = bytesOf(source, target);
    await pause(bytesOf(base));
    const ancestor = ancestorOf(conflict, lists);
    await pause(bytes);
    const merged = mergeByMarks(sides.source, sides.target, ancestor);
    await pause(bytes);
    const marks = labelsOfMarks(merged, {
      ctx: joinVectors(source.stamp.ctx, target.stamp.ctx),
      lists,
    });
    await pause(bytes);
    const value = lists === undefined ? merged.root.value : withLists(merged.root.value);
    const isExact = numberTextsIn(value).length > 0;
    const content = isExact ? encodeUtf8(exactJson(value)) : codec.encode(value as V);
    return { content, marks, hasLoser: merged.hasLoser, guesses: merged.guesses };
  }

  /** The fields of `target` that `source`, which replaces it, may have lost at another site. */
  async droppedBy({ source, target }: Sides, work: SharedWork): Promise<readonly string[]> {
    if (!mayDropFields(target, source)) return [];
    const sides = await this.marksOf({ source, target }, work);
    await work.pause(bytesOf(source, target));
    return sides === undefined ? [] : droppedFields(sides.target, sides.source);
  }

  async #chainOfStored(version: Version, work: SharedWork): Promise<MarksChain> {
    const chain = new MarksChain(work.cache?.marked(version) ?? version);
    if (chain.isComplete || version.version === 1) return chain;
    for await (const previous of this.#before(version, work)) if (!chain.add(previous)) break;
    return chain;
  }

  /** A version without marks may follow directly on one that is stored here. */
  async #chainOfReceived({ source, target }: Sides, work: SharedWork): Promise<MarksChain> {
    const chain = new MarksChain(source);
    const [parent] = source.parents;
    if (chain.isComplete || parent === undefined) return chain;
    let searched = 0;
    for await (const stored of this.#before({ ...target, version: target.version + 1 }, work)) {
      if (chain.versions.length > 1 || follows(source, stored)) {
        if (!chain.add(stored)) break;
      } else if (++searched > MAX_SEARCHED || !covers(stored.stamp.ctx, parent)) break;
    }
    return chain;
  }

  async *#before({ key, version }: Version, { cache, pause }: SharedWork): AsyncGenerator<Version> {
    for await (const stored of pagedHistory(this.#options.keys, { key, before: version }, pause)) {
      yield cache?.marked(stored) ?? stored;
    }
  }

  /** A codec may give the JSON another meaning, as one that encrypts does. */
  async #isPlain(version: Version, { pause }: SharedWork): Promise<boolean> {
    const { codec } = this.#options;
    if (codec === undefined) return true;
    await pause(3 * bytesOf(version));
    try {
      return isEqual(
        decodeVersion(version, codec).content,
        decodeVersion(version, jsonValues()).content,
      );
    } catch {
      return false;
    }
  }
}

export function bytesOf(...versions: readonly (Version | undefined)[]): number {
  return versions.reduce((sum, version) => sum + (version?.content?.length ?? 0), 0);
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

function ancestorOf(
  conflict: Conflict<Uint8Array>,
  lists: ListRules | undefined,
): Ancestor | undefined {
  const { base, isBaseExact, source, target } = conflict;
  if (base === undefined) return undefined;
  // Without marks there is no better evidence. But a settled version may have won as a whole.
  const mayRemove = !isMarked(source) && source.settled !== true;
  const nextWrites = [source, target].flatMap((side) => (follows(side, base) ? side.stamp : []));
  const value = valueForMarks(base, lists);
  if (value === undefined && !base.deleted) return undefined;
  return { value, dot: base.stamp.dot, isExact: isBaseExact === true, mayRemove, nextWrites };
}
