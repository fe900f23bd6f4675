import { expect, test } from 'vitest';
import { KeyedHash } from '../../../src/reconcile/index.ts';

const KEY = 0x0706050403020100n;

/**
 * From the reference implementation (github.com/veorq/SipHash), built with `-DcROUNDS=1
 * -DdROUNDS=3`: the hashes of the bytes 0, 1, 2 and so on, for 0, 4, 8, … bytes.
 */
const REFERENCE = [
  '76a5d0212320f72a',
  'eb24dba0718cae05',
  '3dcda8311dec7a5f',
  '5577cc5cb3e73f93',
  '56d7c5b93d3e2ec2',
  '525e23294d7408e4',
  '858192abe6c25324',
  'b1bcbf18c2f4636a',
  '166eee0fc184b8f1',
];

function hexOf({ high, low }) {
  const bytes = Buffer.alloc(8);
  bytes.writeInt32LE(low);
  bytes.writeInt32LE(high, 4);
  return bytes.toString('hex');
}

test('the keyed hash is HalfSipHash-1-3', () => {
  const hash = new KeyedHash(KEY);
  const bytes = Buffer.from(Array.from({ length: 32 }, (_, at) => at));
  const found = REFERENCE.map((_, words) => {
    for (let at = 0; at < words; at++) hash.word(bytes.readInt32LE(4 * at));
    return hexOf(hash.end());
  });
  expect(found).toEqual(REFERENCE);
});

test('the value of a keyed hash is one number of 64 bits', () => {
  const value = new KeyedHash(KEY).value();
  expect(value.toString(16).padStart(16, '0')).toBe(
    Buffer.from(REFERENCE[0], 'hex').reverse().toString('hex'),
  );
});

test('different sequences of texts and numbers have different hashes', () => {
  const hash = new KeyedHash(KEY);
  const long = 'x'.repeat(1000);
  const hashes = [
    hexOf(hash.text('ab').text('c').end()),
    hexOf(hash.text('a').text('bc').end()),
    hexOf(hash.text('abc').end()),
    hexOf(hash.text('abc\0').end()),
    hexOf(hash.text('').end()),
    hexOf(hash.end()),
    // The same bytes in memory, once as two characters and once as one.
    hexOf(hash.text('\u0001\u0002').end()),
    hexOf(hash.text('\u0201').end()),
    hexOf(hash.text(long).end()),
    hexOf(hash.text(`${long}x`).end()),
    hexOf(hash.number(1).end()),
    hexOf(hash.number(2 ** 32 + 1).end()),
    hexOf(new KeyedHash(KEY + 1n).text('abc').end()),
    hexOf(new KeyedHash(KEY + 2n ** 32n).text('abc').end()),
  ];
  expect(new Set(hashes).size).toBe(hashes.length);
});
