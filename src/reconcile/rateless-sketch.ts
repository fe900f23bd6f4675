// A sketch of a set, from which somebody with a similar set finds the differences. It is a Rateless
// Invertible Bloom Lookup Table: Yang, Gilad and Alizadeh, "Practical Rateless Set Reconciliation"
// (SIGCOMM 2024). The cells of a set are one endless sequence, of which as many are sent as the
// other side needs: about 1.4 for each key that differs, however many keys are the same.
import { checkArgument, checkOptions, type Rule, wholeNumber } from '../lib/check-arguments.ts';
import { CELL_BYTES, Cells } from './cells.ts';
import { ElementHash } from './element-hash.ts';
import { peel } from './peel.ts';
import { estimateOf, SUMMARY_BYTES, summaryOf } from './summary.ts';

/** The options of a `RatelessSketch`. */
export interface RatelessSketchOptions {
  /**
   * A secret number of 64 bits that both sides share. Without it, nobody can choose elements that
   * the sketch cannot tell apart.
   */
  readonly seed: bigint;
  /**
   * The number of cells that are kept, each of which takes 24 bytes. Two thirds as many differences
   * can be found. Default 4096.
   */
  readonly size?: number;
}

/** Not `ok`: more cells are needed, or those that were given are damaged. */
export type SketchDifference =
  | {
      readonly ok: true;
      /** The keys that only the local set has. */
      readonly localOnly: readonly bigint[];
      readonly remoteOnly: readonly bigint[];
      /** The keys that both sets have, with different versions. */
      readonly changed: readonly bigint[];
    }
  | { readonly ok: false };

const DEFAULT_SIZE = 4096;
const MAX_SIZE = 2 ** 20;

const HASH: Rule = {
  accepted: 'a bigint from 0 to 2^64 - 1',
  accepts: (value) => typeof value === 'bigint' && BigInt.asUintN(64, value) === value,
};
const SKETCH: Rule = {
  accepted: 'a RatelessSketch',
  accepts: (value) => value instanceof RatelessSketch,
};
const RULES = { seed: HASH, size: wholeNumber(1, MAX_SIZE) };

/**
 * A sketch of a set of keys and versions, from which a peer with a similar set finds the
 * differences. It is a rateless invertible Bloom lookup table.
 */
export class RatelessSketch {
  readonly size: number;
  readonly #seed: bigint;
  readonly #cells: Cells;
  readonly #hash: ElementHash;

  /** Throws ERR_INVALID_OPTION. */
  constructor(options: RatelessSketchOptions) {
    checkOptions('RatelessSketch', options, RULES);
    const { seed, size = DEFAULT_SIZE } = options;
    checkArgument('RatelessSketch: seed', seed, HASH);
    this.size = size;
    this.#seed = seed;
    this.#cells = new Cells(size);
    this.#hash = new ElementHash(seed);
  }

  /**
   * Adds a key with its version, each as a hash of 64 bits. The set must not have this key
   * already: use `replace` for a new version.
   */
  add(key: bigint, version: bigint): void {
    this.#change('add', key, version, 1);
  }

  /** Removes an element, which must be in the set. */
  remove(key: bigint, version: bigint): void {
    this.#change('remove', key, version, -1);
  }

  /** Gives a key another version, at about half the cost of `remove` and `add`. */
  replace(key: bigint, before: bigint, version: bigint): void {
    if (!HASH.accepts(before)) checkArgument('replace: before', before, HASH);
    this.#change('replace', key, version, 0, before);
  }

  /**
   * The cells from `from` up to, but not including, `to`, for the other side. Cells for one side
   * that come from different states of the set do not fit together.
   */
  cells(from: number, to: number): Uint8Array {
    checkArgument('cells: from', from, wholeNumber(0, this.size));
    checkArgument('cells: to', to, wholeNumber(from, this.size));
    return this.#cells.encode(from, to);
  }

  /**
   * 54 bytes that tell another sketch whether the sets are equal, and roughly how much they differ.
   */
  summary(): Uint8Array {
    return summaryOf(this.#cells);
  }

  /**
   * Returns 0 if the set that `summary` comes from is equal, and otherwise roughly the number of
   * keys that differ. Both sketches need the same seed and size.
   */
  static estimate(local: RatelessSketch, summary: Uint8Array): number {
    checkArgument('estimate: local', local, SKETCH);
    checkArgument('estimate: summary', summary, {
      accepted: `${SUMMARY_BYTES} bytes`,
      accepts: (value) => value instanceof Uint8Array && value.length === SUMMARY_BYTES,
    });
    return estimateOf(local.#cells, summary);
  }

  /**
   * Finds the keys in which two sets differ. `remote` has the first cells of the other
   * one, which needs the same seed. Throws ERR_INVALID_OPTION if they are no whole cells, or more
   * than `local` has.
   */
  static decode(local: RatelessSketch, remote: Uint8Array): SketchDifference {
    checkArgument('decode: local', local, SKETCH);
    checkArgument('decode: remote', remote, {
      accepted: `${CELL_BYTES} bytes for each cell, and up to ${local.size} cells`,
      accepts: (value) =>
        value instanceof Uint8Array &&
        value.length % CELL_BYTES === 0 &&
        value.length <= local.size * CELL_BYTES,
    });
    if (remote.length === 0) return { ok: false };
    const peeled = peel(local.#cells.without(remote), local.#hash);
    if (peeled === undefined) return { ok: false };
    const keysWith = (count: number) =>
      [...peeled.keys()].filter((key) => peeled.get(key) === count);
    return { ok: true, localOnly: keysWith(1), remoteOnly: keysWith(-1), changed: keysWith(0) };
  }

  /**
   * The sketch of all keys of several sets, which must not share any. The sketches need the
   * same seed and size. With one sketch, it returns a copy.
   */
  static union(first: RatelessSketch, ...others: readonly RatelessSketch[]): RatelessSketch {
    for (const sketch of [first, ...others]) checkArgument('union', sketch, SKETCH);
    const union = new RatelessSketch({ seed: first.#seed, size: first.size });
    union.#cells.copyFrom(first.#cells);
    for (const sketch of others) {
      checkArgument('union', sketch, {
        accepted: 'sketches with the same seed and size',
        accepts: () => sketch.#seed === first.#seed && sketch.size === first.size,
      });
      union.#cells.addAll(sketch.#cells);
    }
    return union;
  }

  #change(call: string, key: bigint, version: bigint, count: number, before?: bigint): void {
    if (!HASH.accepts(key)) checkArgument(`${call}: key`, key, HASH);
    if (!HASH.accepts(version)) checkArgument(`${call}: version`, version, HASH);
    const hash = this.#hash.set(key, version, before);
    const { walk } = hash;
    for (let at = walk.at; at < this.size; at = walk.next()) this.#cells.change(at, hash, count);
  }
}
