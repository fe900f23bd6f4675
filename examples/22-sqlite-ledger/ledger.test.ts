// The ledger's unit test, with each driver that is installed.
import { mkdtempSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { stateMachineSuite } from 'coxswain/testkit';
import { describe, onTestFinished, test } from 'vitest';
import { Ledger, type LedgerCommand } from './ledger.ts';
import { type Connect, connect as nodeSqlite } from './sqlite.ts';

const pay = { type: 'transfer', from: 'ann', to: 'bob', amount: 60, memo: 'for\ntea ☕' } as const;
const commands: LedgerCommand[] = [
  { type: 'open', account: 'ann', amount: 100 },
  pay,
  { type: 'open', account: 'bob', amount: 0 },
  pay,
  pay,
  { type: 'open', account: 'bob', amount: 5 },
  { ...pay, from: 'bob', to: 'ann', amount: 7 },
];
const memos = commands.map((_, at) => ({ memoOf: at + 1 }));
const queries = [{ balanceOf: 'ann' }, { balanceOf: 'bob' }, ...memos];
const refused = [{ ...pay, amount: 0.5 }, { ...pay, to: 'nobody' }, null as never];

/** `npm ci --prefix test/databases` installs it. */
function findBetterSqlite(): Connect | undefined {
  try {
    const Database = createRequire(resolve('test/databases/package.json'))('better-sqlite3');
    new Database(':memory:').close();
    return (file) => new Database(file);
  } catch {
    return undefined;
  }
}

describe.each([
  ['node:sqlite', nodeSqlite],
  ['better-sqlite3', findBetterSqlite()],
])('the ledger on %s', (_driver, connect) => {
  function make(): Ledger {
    const folder = mkdtempSync(join(tmpdir(), 'ledger-'));
    const ledger = new Ledger(connect as Connect, join(folder, 'ledger.db'));
    onTestFinished(() => {
      ledger.memberEnded();
      rmSync(folder, { recursive: true });
    });
    return ledger;
  }
  for (const { name, run } of stateMachineSuite(make, { commands, queries, refused })) {
    test.skipIf(connect === undefined)(name, run);
  }
});
