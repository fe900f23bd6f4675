// The SQLite ledger's own unit test, and its size.
import '../../examples/22-sqlite-ledger/ledger.test.ts';
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

test('the SQLite ledger has at most 200 lines', () => {
  const source = readFileSync('examples/22-sqlite-ledger/ledger.ts', 'utf8');
  expect(source.trimEnd().split('\n').length).toBeLessThanOrEqual(200);
});
