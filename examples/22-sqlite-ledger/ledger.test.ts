// The ledger's unit test, with each driver that is installed.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { stateMachineSuite } from 'coxswain/testkit';
import { describe, onTestFinished, test } from 'vitest';
import { Ledger, type LedgerCommand } from './ledger.ts';
import { type Connect, findSqlite } from './sqlite.ts';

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

describe.each(['node:sqlite', 'better-sqlite3'])('the ledger on %s', (driver) => {
  const connect = findSqlite([driver]);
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
