import { expect, test } from 'vitest';
import { mergeByMarks } from '../../../src/conflicts/internal.ts';

const markAt = (site, revision, time, isVague = false) => {
  return { site, revision, hlc: String(time).padStart(16, '0'), isVague };
};
const CREATED = markAt('ap@1', 1, 1);

function objectWith(colour, mark) {
  const { hlc, revision, site } = mark;
  const fields = new Map([['colour', { value: colour, mark, fields: undefined }]]);
  const stamp = { dot: { site, revision }, ctx: { 'ap@1': 1, [site]: revision }, hlc };
  return { root: { value: { colour }, mark: CREATED, fields }, stamp, doubts: [] };
}

function merged(a, b, ancestor) {
  const stamp = { ...b.stamp, ctx: { ...a.stamp.ctx, ...b.stamp.ctx } };
  return { ...mergeByMarks(a, b, ancestor), stamp };
}

test('a field survives two merges of the same writes that have opposite winners', () => {
  const changed = objectWith('red', markAt('eu@1', 1, 2));
  const ancestor = { value: { colour: 'blue' }, isExact: true, mayRemove: true, nextWrites: [] };
  // A site that has pruned its history no longer knows which of its writes has set the field.
  const vague = merged(changed, objectWith('blue', markAt('us@1', 9, 4, true)), ancestor);
  const exact = merged(changed, objectWith('blue', markAt('us@1', 1, 3)), ancestor);
  expect([vague.root.value, exact.root.value]).toEqual([{ colour: 'red' }, { colour: 'blue' }]);
  expect(mergeByMarks(vague, exact).root.value).toEqual({ colour: 'blue' });
});

test('a field also survives if a third write has replaced the winner of one merge', () => {
  const changed = objectWith('red', markAt('eu@1', 1, 2));
  const ancestor = { value: { colour: 'blue' }, isExact: true, mayRemove: true, nextWrites: [] };
  const vague = merged(changed, objectWith('blue', markAt('us@1', 9, 5, true)), ancestor);
  const third = merged(changed, objectWith('green', markAt('sa@1', 1, 3)));
  const replaced = merged(vague, third);
  const exact = merged(third, objectWith('blue', markAt('us@1', 1, 4)));
  expect([replaced, exact].map(({ root }) => root.value.colour)).toEqual(['green', 'blue']);
  expect(mergeByMarks(replaced, exact).root.value).toEqual({ colour: 'blue' });
});

test.each([
  [1, []],
  [3, ['/colour']],
])('a change that beats a vague one of the time %i has the guesses %j', (time, guesses) => {
  const ancestor = { value: { colour: 'white' }, isExact: true, mayRemove: true, nextWrites: [] };
  const vague = objectWith('blue', markAt('us@1', 9, time, true));
  const result = merged(objectWith('red', markAt('eu@1', 1, 2)), vague, ancestor);
  expect(result).toMatchObject({ root: { value: { colour: 'red' } }, guesses });
});
