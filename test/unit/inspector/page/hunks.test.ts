import { expect, test } from 'vitest';
import { hunksOf } from '../../../../src/inspector/page/edit/hunks.ts';
import { diffLines } from '../../../../src/lib/diff.ts';

const shown = (before: string[], after: string[]) =>
  hunksOf(diffLines(before, after)).map((line) => [line].flat().join(''));
const numbers = (length: number, mark = '') => Array.from({ length }, (_, at) => `${mark}${at}`);

test('a difference shows three lines around a change, and counts the others', () => {
  expect(shown(numbers(100), numbers(100).with(50, 'x')).join('|')).toBe(
    '47 unchanged lines| 47| 48| 49|-50|+x| 51| 52| 53|46 unchanged lines',
  );
});

test('a difference of two long lines shows the part that differs', () => {
  const around = (middle: string) => ['a'.repeat(9000) + middle + 'z'.repeat(9000)];
  expect(shown(around('1'), around('22'))).toEqual([
    expect.stringMatching(/^-…a{60}1z{60}…$/),
    expect.stringMatching(/^\+…a{60}22z{60}…$/),
  ]);
});

test('a very long difference shows both sides, and says how much it leaves out', () => {
  const lines = shown(numbers(150_000, 'a'), numbers(3000, 'b'));
  expect(lines).toHaveLength(2002);
  expect([lines[1000], lines[1001], lines[2001]]).toEqual([
    '149\u202f000 more lines removed',
    '+b0',
    '2\u202f000 more lines added',
  ]);
});
