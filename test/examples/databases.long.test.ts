// The fifteenth example: a shop whose orders reach other databases in ten ways.
import { chmodSync, mkdtempSync, readdirSync, rmdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { findPrograms } from '../../examples/15-databases/local/postgres-programs.ts';
import { prepareExample } from '../support/run-example.ts';

const runExample = await prepareExample('15-databases');

const hasPostgres = findPrograms() !== undefined;
if (!hasPostgres) console.warn('The example with a standby is skipped: apt-get install postgresql');

test('without a server, a shop keeps a database of SQLite equal', async () => {
  const { stdout } = await runExample('--sqlite');
  expect(stdout).toMatch(/after sync.copy\(\), the reports have tea 5, coffee 4, milk 2\n/);
  expect(stdout).toMatch(/order 4 was refused: .*is_cheap.*\n.*milk 2, samovar 99, sugar 1\n/);
});

test.skipIf(!hasPostgres)('a shop keeps other databases equal, and leaves no files', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'coxswain-databases-'));
  // The servers run as another user if this is root.
  chmodSync(folder, 0o755);
  vi.stubEnv('TMPDIR', folder);
  const { stdout } = await runExample();
  expect(readdirSync(folder)).toEqual([]);
  rmdirSync(folder);
  const steps = stdout.split(/\n\n\d+ {1,2}/).slice(1);
  const [routing, dual, events, full, incremental, capture, conflicts, monitoring] = steps;
  expect(routing).toMatch(/any read +standby +1\n.*of the write +primary +2\n.*later +standby +2/);
  expect(dual).toMatch(/sugar .*: not yet\n.*not currently accepting.*\n.*both have .*, sugar/);
  const sent = /put +orders +\{"id":"1","item":"tea","price":"5"\}\n +delete +orders +\{"id":"4"\}/;
  expect(events).toMatch(events?.includes('no Redis answers') ? /left out/ : sent);
  if (!events?.includes('no Redis')) expect(events).toMatch(/database: tea 5, coffee 4, milk 2$/);
  expect(full).toMatch(/nobody ordered this 1\n.*: +tea 5, coffee 4, milk 2\n/);
  expect(incremental).toMatch(/: 3 rows copied\n.*: 1 row copied\n.*tea 6, coffee 4, milk 2/);
  expect(capture).toMatch(/: tea\n.*: tea, black tea\n.*: tea, black tea, green tea\n/);
  const rules = conflicts?.split('\n').map((line) => line.trim().split(/ {2,}/)) ?? [];
  expect(rules.slice(-3)).toEqual([
    ['the last write wins', '{"city":"London","name":"Ada L.","phone":null}'],
    ['the primary wins', '{"city":null,"name":"Ada","phone":"555-0100"}'],
    ['fields are merged', '{"city":"London","name":"Ada L.","phone":"555-0100"}'],
  ]);
  expect(monitoring).toMatch(/was refused: .*"is_cheap"\n/);
  expect(
    monitoring?.match(/(running|incomplete) +\S+ +\d+ +\d+ /g)?.map((row) => row.trim().at(-1)),
  ).toEqual(['1', '0']);
  const [twoWay, search] = steps.slice(8);
  expect(twoWay).toMatch(/newerWins +tea 5\n +primaryWins +tea 4$/);
  expect(search?.match(/finds: .*/g)).toEqual([
    'finds: security/lockout',
    'finds: security/lockout, shop/limit',
    'finds: nothing',
  ]);
});
