// The cursor history that a site keeps for each peer.
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { addToCursorHistory } from '../../../../src/sync/protocol/index.ts';
import { howMany } from '../../../support/how-many.ts';

type CursorHistory = ReturnType<typeof addToCursorHistory>;

const cursor = (revision: number, site = 'eu@1') => ({ site, revision, historyHash: revision * 7 });

const steps = fc.array(
  fc.oneof(fc.integer({ min: 1, max: 5 }), fc.integer({ min: 1, max: 10_000 })),
  { minLength: 1, maxLength: 300 },
);

test('for each earlier revision a cursor is kept that is at most 4 times as far back', async () => {
  const property = fc.property(steps, (sizes) => {
    let cursorHistory: CursorHistory = [];
    const all: number[] = [];
    for (const size of sizes) {
      const revision = (all.at(-1) ?? 0) + size;
      all.push(revision);
      cursorHistory = addToCursorHistory(cursorHistory, cursor(revision));
      expect(cursorHistory.length).toBeLessThanOrEqual(64);
      const kept = cursorHistory.map((historyHash) => revision - historyHash.revision);
      for (const earlier of all) {
        const distance = revision - earlier;
        const isNear = kept.some((back) => back >= distance && back <= 4 * distance);
        expect(isNear, `${distance} back, of ${kept.join()}`).toBe(true);
      }
    }
  });
  // Halving steps put each cursor at the edge of a power of two, one after the other.
  const examples = [[[1, 1, 5, 3, 1, 1, 1, 1]], [[1, 255, 127, 63, 31, 15, ...Array(30).fill(1)]]];
  await fc.assert(property, { numRuns: howMany(50, 2000), examples });
});

test('the last cursor of each epoch is kept', () => {
  let cursorHistory: CursorHistory = [];
  for (let revision = 1; revision <= 1000; revision++) {
    cursorHistory = addToCursorHistory(
      cursorHistory,
      cursor(revision, `eu@${Math.floor(revision / 300)}`),
    );
  }
  const ends = [299, 599, 899].map((revision) =>
    cursorHistory.some((historyHash) => historyHash.revision === revision),
  );
  expect(ends).toEqual([true, true, true]);
});

test('at most 64 cursors are kept, however many epochs there are', () => {
  let cursorHistory: CursorHistory = [];
  for (let revision = 1; revision <= 200; revision++) {
    cursorHistory = addToCursorHistory(cursorHistory, cursor(revision, `eu@${revision}`));
  }
  expect(cursorHistory).toHaveLength(64);
  expect(cursorHistory[0]).toEqual(cursor(200, 'eu@200'));
});

test('cursors that a site has lost in a restore are forgotten', () => {
  const cursorHistory = [1, 2, 3, 4, 5].reduce(
    (all: CursorHistory, at) => addToCursorHistory(all, cursor(at)),
    [],
  );
  const kept = addToCursorHistory(cursorHistory, cursor(3, 'eu@2')).map(({ revision }) => revision);
  expect(kept[0]).toBe(3);
  expect(Math.max(...kept)).toBe(3);
});
