// The program of the SQLite example.
import { expect, test } from 'vitest';
import { prepareExample } from '../support/run-example.ts';

const runExample = await prepareExample('22-sqlite-ledger');

test('a member of the ledger fetches its lost database', async () => {
  const { stdout } = await runExample();
  expect(stdout).toContain('of 1001 transfers, 1000 are done\n');
  expect(stdout).toMatch(/the snapshot of c has \d{2,3} bytes/);
  expect(stdout).toContain('c has fetched its lost database: bob has 1000\n');
});
