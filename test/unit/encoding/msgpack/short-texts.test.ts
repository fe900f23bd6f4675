import { expect, test } from 'vitest';
import { ShortTexts } from '../../../../src/encoding/msgpack/short-texts.ts';

test('a short text is never taken for one that was read before', () => {
  const alike = ['a', '\0a', '\0\0a', 'a\0', '\0', '\0\0', 'abcdefgh', 'bbcdefgh', 'é', 'éé😀'];
  // More than there are slots, so each slot is shared by texts that differ in either word.
  const many = Array.from({ length: 2000 }, (_, n) => String(1000 + n));
  const all = [
    ...alike,
    ...many.map((text) => `${text}same`),
    ...many.map((text) => `same${text}`),
  ];
  const texts = new ShortTexts();
  const given = [...all, ...all];
  const read = given.map((text) => {
    const source = Buffer.from(`<${text}>`);
    return texts.read(source, 1, source.length - 1);
  });
  expect(read).toEqual(given);
});
