import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { KeyedHash, RatelessSketch } from '../../../src/reconcile/index.ts';
import { check } from '../../support/versions/runs.ts';

const SEED = 0x1234_5678_9abc_def0n;
const CELL_BYTES = 21;

const hash = fc.bigInt({ min: 0n, max: 2n ** 64n - 1n });
/** Few keys and versions, so that both sides often have the same, or another version of a key. */
const element = fc.record({
  key: fc.oneof(fc.bigInt({ min: 0n, max: 20n }), hash),
  version: fc.oneof(fc.bigInt({ min: 0n, max: 2n }), hash),
});
const keyOf = ({ key }) => key;
const set = fc.uniqueArray(element, { selector: keyOf, maxLength: 60 });

function sketchOf(elements, options = {}) {
  const sketch = new RatelessSketch({ seed: SEED, ...options });
  for (const { key, version } of elements) sketch.add(key, version);
  return sketch;
}

/** All cells. */
function hexOf(sketch) {
  return Buffer.from(sketch.cells(0, sketch.size)).toString('hex');
}

/** What a comparison of the two lists finds. */
function naiveDifference(local, remote) {
  const [own, theirs] = [local, remote].map((elements) => {
    return new Map(elements.map(({ key, version }) => [key, version]));
  });
  const keys = [...new Set([...own.keys(), ...theirs.keys()])].sort();
  const differing = keys.filter((key) => own.get(key) !== theirs.get(key));
  return {
    localOnly: differing.filter((key) => !theirs.has(key)),
    remoteOnly: differing.filter((key) => !own.has(key)),
    changed: differing.filter((key) => own.has(key) && theirs.has(key)),
  };
}

/** Asks for one cell more until it can decode. */
function decodeCellByCell(local, remote) {
  for (let cells = 1; cells <= remote.size; cells++) {
    const found = RatelessSketch.decode(local, remote.cells(0, cells));
    if (!found.ok) continue;
    const lists = [found.changed, found.localOnly, found.remoteOnly];
    const [changed, localOnly, remoteOnly] = lists.map((keys) => [...keys].sort());
    return { changed, localOnly, remoteOnly, cells };
  }
  throw new Error('the sketch has too few cells');
}

describe('RatelessSketch', () => {
  it('finds what a comparison of both lists finds, as soon as it can decode', async () => {
    await check(fc.tuple(set, set), ([local, remote]) => {
      const { cells: _, ...found } = decodeCellByCell(sketchOf(local), sketchOf(remote));
      expect(found).toEqual(naiveDifference(local, remote));
    });
  });

  it('is the same after any order of additions and removals', async () => {
    await check(fc.tuple(set, set), ([stays, leaves]) => {
      const names = new Set(stays.map(keyOf));
      const removed = leaves.filter((each) => !names.has(keyOf(each)));
      const sketch = sketchOf([...removed, ...[...stays].reverse()], { size: 100 });
      for (const { key, version } of removed) sketch.remove(key, version);
      expect(hexOf(sketch)).toBe(hexOf(sketchOf(stays, { size: 100 })));
    });
  });

  it('needs one cell for equal sets, and fewer than two for each of many differences', () => {
    const many = Array.from({ length: 20_000 }, (_, at) => ({ key: BigInt(at), version: 1n }));
    const sketch = sketchOf(many);
    expect(decodeCellByCell(sketch, sketchOf(many)).cells).toBe(1);
    const { cells, localOnly } = decodeCellByCell(sketch, sketchOf(many.slice(500)));
    expect(localOnly).toHaveLength(500);
    expect(cells).toBeLessThan(1000);
  });

  it('counts a key with another version as one difference, and finds it in one cell', async () => {
    await check(fc.tuple(hash, hash), ([key, version]) => {
      const [a, b] = [version, version ^ 1n].map((version) => sketchOf([{ key, version }]));
      expect(RatelessSketch.estimate(a, b.summary())).toBe(1);
      expect(decodeCellByCell(a, b)).toMatchObject({ changed: [key], cells: 1 });
    });
  });

  it('replaces a version as if the key had been added with the new one', async () => {
    await check(fc.tuple(element, hash), ([{ key, version }, next]) => {
      const sketch = sketchOf([{ key, version }], { size: 100 });
      sketch.replace(key, version, next);
      expect(hexOf(sketch)).toBe(hexOf(sketchOf([{ key, version: next }], { size: 100 })));
    });
  });

  it('continues a sequence of cells where the last part ended', () => {
    const sketch = sketchOf([{ key: 1n, version: 2n }]);
    const parts = [sketch.cells(0, 3), sketch.cells(3, 3), sketch.cells(3, 50)];
    expect(Buffer.concat(parts)).toEqual(Buffer.from(sketch.cells(0, 50)));
  });

  it('joins the sketches of sets that share no element', () => {
    const [a, b] = [
      { key: 1n, version: 2n },
      { key: 3n, version: 4n },
    ];
    const union = RatelessSketch.union(sketchOf([a]), sketchOf([b]));
    expect(hexOf(union)).toBe(hexOf(sketchOf([a, b])));
    const copy = RatelessSketch.union(union);
    union.remove(1n, 2n);
    expect(hexOf(copy)).toBe(hexOf(sketchOf([a, b])));
  });
});

describe('the summary of a sketch', () => {
  it('tells equal sets from sets that differ', async () => {
    await check(fc.tuple(set, set), ([local, remote]) => {
      const estimate = RatelessSketch.estimate(sketchOf(local), sketchOf(remote).summary());
      const differing = Object.values(naiveDifference(local, remote)).flat();
      expect(estimate === 0).toBe(differing.length === 0);
    });
  });

  it('tells sets apart whose keys have the same hash as their versions', () => {
    const [a, b] = [5n, 6n].map((key) => sketchOf([{ key, version: key }]));
    expect(RatelessSketch.estimate(a, b.summary())).toBeGreaterThan(0);
  });

  it.each([1, 10, 100, 1000])('finds the order of magnitude of %i differences', (count) => {
    const many = Array.from({ length: 5000 }, (_, at) => ({ key: BigInt(at), version: 1n }));
    const local = sketchOf(many.slice(count));
    const estimate = RatelessSketch.estimate(local, sketchOf(many).summary());
    expect(estimate).toBeGreaterThan(count / 4);
    expect(estimate).toBeLessThan(count * 4);
  });

  it('works for a sketch of one cell', () => {
    const [a, b] = [5n, 6n].map((key) => sketchOf([{ key, version: 1n }], { size: 1 }));
    expect(RatelessSketch.estimate(a, b.summary())).toBeGreaterThan(0);
    expect(RatelessSketch.estimate(a, a.summary())).toBe(0);
  });
});

describe('crafted elements', () => {
  it('are told apart although their hashes add up to that of another element', async () => {
    await check(
      fc.uniqueArray(hash, { minLength: 3, maxLength: 3 }),
      ([a = 0n, b = 0n, c = 0n]) => {
        // One side has two of them and the other one, so the first cell looks like one element.
        const local = [a, b].map((key) => ({ key, version: key }));
        const remote = [{ key: c, version: c }];
        const { cells: _, ...found } = decodeCellByCell(sketchOf(local), sketchOf(remote));
        expect(found).toEqual(naiveDifference(local, remote));
      },
    );
  });

  it('do not cancel each other as a set whose hashes add up to nothing', () => {
    const keys = [1n, 2n, 4n, 7n];
    const [full, empty] = [sketchOf(keys.map((key) => ({ key, version: key }))), sketchOf([])];
    expect(RatelessSketch.decode(empty, full.cells(0, 1))).toEqual({ ok: false });
    expect(decodeCellByCell(empty, full).remoteOnly).toHaveLength(4);
  });

  it('are in other cells with another seed, so nobody can choose their cells', () => {
    const placesWith = (seed) => {
      const sketch = sketchOf([{ key: 5n, version: 6n }], { seed });
      const cells = Array.from({ length: 200 }, (_, at) => sketch.cells(at, at + 1));
      return cells.flatMap((cell, at) => (cell.some((byte) => byte !== 0) ? [at] : []));
    };
    expect(placesWith(1n)).toEqual(placesWith(1n));
    expect(placesWith(1n)).not.toEqual(placesWith(2n));
    expect(placesWith(1n)).not.toEqual(placesWith(1n + 2n ** 32n));
  });
});

describe('damaged cells', () => {
  it('are never decoded to a wrong difference, whichever bit has changed', async () => {
    const damage = fc.record({ at: fc.nat(), bit: fc.nat(7), set, other: set });
    await check(damage, ({ at, bit, other, set }) => {
      const cells = sketchOf(other).cells(0, 300);
      cells[at % cells.length] ^= 1 << bit;
      expect(RatelessSketch.decode(sketchOf(set), cells)).toEqual({ ok: false });
    });
  });

  it('do not keep the decoder busy for ever if a whole element is in a wrong cell', () => {
    const cells = sketchOf([{ key: 1n, version: 2n }]).cells(0, 100);
    const element = cells.slice(0, CELL_BYTES);
    for (let at = 0; at < 100; at++) {
      const damaged = Uint8Array.from(cells);
      const cell = damaged.subarray(at * CELL_BYTES, (at + 1) * CELL_BYTES);
      const isIn = cell.some((byte) => byte !== 0);
      cell.set(isIn ? new Uint8Array(CELL_BYTES) : element);
      expect(RatelessSketch.decode(sketchOf([]), damaged), `cell ${at}`).toEqual({ ok: false });
    }
  });

  it('from a set with another seed are refused', () => {
    const remote = sketchOf([{ key: 1n, version: 2n }], { seed: 1n });
    expect(RatelessSketch.decode(sketchOf([]), remote.cells(0, 50))).toEqual({ ok: false });
  });
});

describe('bad input of a RatelessSketch', () => {
  const sketch = sketchOf([]);
  it.each([
    ['no seed', () => new RatelessSketch({}), 'seed'],
    ['a number as the seed', () => new RatelessSketch({ seed: 1 }), 'seed'],
    ['a misspelt option', () => new RatelessSketch({ seed: 1n, sise: 5 }), 'sise'],
    ['a size of 0', () => new RatelessSketch({ seed: 1n, size: 0 }), 'size'],
    ['a negative key', () => sketch.add(-1n, 1n), 'add: key'],
    ['a version of 65 bits', () => sketch.remove(1n, 2n ** 64n), 'remove: version'],
    ['cells that do not exist', () => sketch.cells(0, 4097), 'cells: to'],
    ['a range that ends before it begins', () => sketch.cells(5, 4), 'cells: to'],
    ['half a cell', () => RatelessSketch.decode(sketch, new Uint8Array(10)), 'decode: remote'],
    ['a cell as a summary', () => RatelessSketch.estimate(sketch, new Uint8Array(21)), 'summary'],
    ['no version to replace', () => sketch.replace(1n, undefined, 1n), 'replace: before'],
    ['no sketch to decode with', () => RatelessSketch.decode({}, sketch.cells(0, 1)), 'local'],
    ['no sketch to estimate with', () => RatelessSketch.estimate({}, sketch.summary()), 'local'],
    ['a union of nothing', () => RatelessSketch.union(), 'union'],
    ['a number as the key of a hash', () => new KeyedHash(1), 'KeyedHash: key'],
    ['a text as cells', () => RatelessSketch.decode(sketch, 'cells'), 'decode: remote'],
    [
      'sketches of two sizes',
      () => RatelessSketch.union(sketch, sketchOf([], { size: 5 })),
      'union',
    ],
  ])('%s is refused by name', (_title, call, name) => {
    expect(call).toThrow(
      expect.objectContaining({
        code: 'ERR_INVALID_OPTION',
        message: expect.stringContaining(name),
      }),
    );
  });

  it('no cells at all decode to nothing', () => {
    expect(RatelessSketch.decode(sketch, new Uint8Array(0))).toEqual({ ok: false });
  });
});
