import { expect, test } from 'vitest';
import { hashOf } from '../../../src/conflicts/marks/marks-label.ts';
import { decodeBase64, decodeUtf8, encodeUtf8, encodeWtf8 } from '../../../src/lib/encodings.ts';

test.each([1, 2000])('stored text of %i characters keeps a leading U+FEFF', (length) => {
  const text = '\ufeff'.padEnd(length, 'é');
  const bytes = encodeUtf8(text);
  expect(decodeUtf8(bytes)).toBe(text);
  // A view would keep the pool of Buffer in memory.
  expect(bytes.buffer.byteLength).toBe(bytes.length);
});

test('half a surrogate pair has the bytes and the digest that 0.8.0 gave it', () => {
  const text = '\udfffa😀\ud800';
  expect(Buffer.from(encodeWtf8(text)).toString('hex')).toBe('edbfbf61f09f9880eda080');
  expect(hashOf(text)).toBe(349008315);
});

test.each(['YQ', 'YQ=a', 'Y Q=', '-_-_', 'Y==='])('%j is not base64', (text) => {
  expect(decodeBase64(text)).toBeUndefined();
});
