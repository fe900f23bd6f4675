import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { chooseShare, divide, SECONDS } from '../../tools/share/shares.ts';

const longest = Object.keys(SECONDS).sort((one, other) => SECONDS[other] - SECONDS[one]);
const paths = [...Array.from({ length: 99 }, (_, at) => `${at}.long.test.ts`), ...longest];

test('each file is in exactly one share, in whatever order the files are found', () => {
  const shares = divide([...paths, paths[0]]);
  expect(shares.flat().sort()).toEqual(paths.toSorted());
  expect(divide([paths[0], ...paths.toReversed()])).toEqual(shares);
});

test('the longest files exist, and are in different shares', () => {
  expect(longest.filter((path) => !existsSync(path))).toEqual([]);
  const firsts = divide(paths).map(([first]) => SECONDS[first]);
  expect(firsts).toEqual(longest.slice(0, 8).map((path) => SECONDS[path]));
});

test('commits reach all eight shares, and SHARE overrides the commit', () => {
  const chosen = [...'89abcdef'].map((digit) => chooseShare('', `4bc354${digit}`.padEnd(40, '1')));
  expect(chosen).toEqual([1, 2, 3, 4, 5, 6, 7, 8]);
  expect(chooseShare('3', '4bc354e')).toBe(3);
});

test.each(['0', '9', '1.5', '1/8', undefined])('SHARE=%s chooses no share', (given) => {
  expect(() => chooseShare(given, undefined)).toThrow('SHARE');
});
