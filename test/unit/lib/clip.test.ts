import { expect, test } from 'vitest';
import { clip, textStart } from '../../../src/lib/clip.ts';

test('a shortened text never ends with half a character', () => {
  const starts = [0, 1, 2, 3, 4].map((length) => textStart('a🚀b', length));
  expect(starts).toEqual(['', 'a', 'a', 'a🚀', 'a🚀b']);
  expect([clip('a🚀b', 2), clip('a🚀b', 4)]).toEqual(['a…', 'a🚀b']);
});
