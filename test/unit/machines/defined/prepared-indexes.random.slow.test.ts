// An index that is built ahead, under writes and undos, equals one that is built at once.
import { expect, test } from 'vitest';
import { encodeKey } from '../../../../src/machines/values/large-map/entry-codec.ts';
import { LargeMap } from '../../../../src/machines/values/large-map/large-map.ts';
import { howMany } from '../../../support/how-many.ts';
import { seededRandom } from '../../../support/seed.ts';

const UNIQUE = ['n', ['n'], true] as const;
const ORDINARY = ['n', ['n'], false] as const;

function filled(rows, fieldOf = (n) => n) {
  const map = new LargeMap(Array.from({ length: rows }, (_, n) => [`k${n}`, { n: fieldOf(n) }]));
  const store = LargeMap.storeOf(map);
  function built() {
    while (!store.prepare(UNIQUE).build());
    return store.prepare(UNIQUE);
  }
  return { built, map, store };
}

test('a prepared index follows writes and undos, and addIndex takes its records', () => {
  const random = seededRandom();
  const below = (limit) => Math.floor(random() * limit);
  for (let run = 0; run < howMany(2, 100); run++) {
    const { built, map, store } = filled(1600);
    function write() {
      const key = `k${below(1800)}`;
      const undo = store.undoOfEntry(Buffer.from(encodeKey(key)));
      if (below(3) === 0) map.delete(key);
      else map.set(key, { n: below(1800) });
      return undo;
    }
    for (let slice = 0; slice < 6; slice++) {
      store.prepare(UNIQUE).build();
      for (let count = 0; count < 100; count++) write();
      const undos = [write(), write(), store.undoOfWhole()];
      if (below(2) === 0) map.clear();
      else store.addIndex(ORDINARY);
      for (const undo of [...undos, write(), write()].reverse()) undo();
    }
    expect(store.prepare(UNIQUE).isBuilt).toBe(true);
    const { duplicates, index } = built();
    expect(duplicates).toBe(map.size - new Set([...map.values()].map(({ n }) => n)).size);
    expect(store.digest).toEqual(LargeMap.storeOf(new LargeMap(map)).digest);
    store.addIndex(ORDINARY);
    expect(store.indexes.find('n').tree).toBe(index.tree);
    const plain = new LargeMap(map, { indexes: { n: 'n' } });
    expect([...map.range({ index: 'n' })]).toEqual([...plain.range({ index: 'n' })]);
  }
});

test('a prepared unique index names two equal entries until none is left', () => {
  const { built, map, store } = filled(1100, () => 7);
  expect(built().duplicateError().message).toMatch(/"k1" has the same n as the entry "k0"/);
  for (let n = 0; n < 1098; n++) map.delete(`k${n}`);
  expect(built().duplicateError().message).toMatch(/"k1099" has the same n as the entry "k1098"/);
  expect(() => store.addIndex(UNIQUE)).toThrow(/is unique/);
  built();
  map.delete('k1098');
  expect(built().duplicateError()).toBeUndefined();
  store.addIndex(UNIQUE);
  expect(() => map.set('other', { n: 7 })).toThrow(/is unique/);
});
