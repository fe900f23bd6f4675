// Every feature has a row, and every test that a row names exists.
import { expect, test } from 'vitest';
import { checkProof, readPage } from '../support/docs/proofs.ts';

const page = await readPage('test/docs/features.md');
const rows = [...page.matchAll(/^\| ([A-Z]\d+) \| [^|]+ \| (.+) \|$/gm)];

test('each of the 166 features has one row, in order', () => {
  const ids = Object.entries({ D: 41, H: 35, R: 25, X: 33, G: 32 }).flatMap(([letter, length]) =>
    Array.from({ length }, (_, at) => `${letter}${at + 1}`),
  );
  expect(rows.map(([, id]) => id)).toEqual(ids);
});

test.each(rows.map(([, id, proof]) => [id, proof]))(
  'the tests of the feature %s exist',
  (_, proof) => checkProof(proof),
);
