import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { Field } from '../../../src/reconcile/field.ts';
import { check } from '../../support/versions/runs.ts';

const number = fc.oneof(
  fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }),
  fc.constantFrom(0n, 1n, 0x1bn, 2n ** 31n, 2n ** 32n, 2n ** 63n, 2n ** 64n - 1n),
);
const halvesOf = (whole) => [whole, whole >> 32n].map((half) => Number(BigInt.asIntN(32, half)));

function naiveProduct(a, b) {
  let product = 0n;
  for (let bit = 0n; bit < 64n; bit++) if ((b >> bit) & 1n) product ^= a << bit;
  for (let bit = 63n; bit >= 0n; bit--) {
    if (product >> (64n + bit)) product ^= (2n ** 64n + 0x1bn) << bit;
  }
  return product;
}

it('a product in the field is the remainder of the product of two polynomials', async () => {
  await check(fc.tuple(number, number), ([a, b]) => {
    const { high, low } = new Field().multiply(...halvesOf(a), ...halvesOf(b));
    expect([low, high]).toEqual(halvesOf(naiveProduct(a, b)));
  });
});

it('a division in the field undoes a multiplication, and a division by 0 ends', async () => {
  await check(fc.tuple(number, number), ([a, b]) => {
    const { high, low } = new Field().divide(...halvesOf(naiveProduct(a, b)), ...halvesOf(b));
    expect([low, high]).toEqual(halvesOf(b === 0n ? 0n : a));
  });
});
