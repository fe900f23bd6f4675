// Measures `sync.verify()` of equal tables beside the first copy of the same rows.
import { fromPg, syncTables } from 'coxswain/databases';
import { inserts, TABLE } from './measure-follower.ts';
import type { ServerPair } from './server-pair.ts';

export interface VerifyResult {
  readonly copyMs: number;
  readonly verifyMs: number;
}

export async function measureVerify(servers: ServerPair, rows: number): Promise<VerifyResult> {
  const pair = await servers.create('bench', TABLE);
  try {
    await pair.from.query(inserts(1, rows));
    const began = performance.now();
    const databases = { from: fromPg(pair.from), to: fromPg(pair.to) };
    await using sync = await syncTables({ ...databases, tables: ['item'] });
    await sync.caughtUp();
    const copied = performance.now();
    const report = await sync.verify();
    const verifyMs = performance.now() - copied;
    if (!report.equal || report.rows !== rows) {
      throw new Error(`verify has compared ${report.rows} of ${rows} rows; equal: ${report.equal}`);
    }
    return { copyMs: copied - began, verifyMs };
  } finally {
    await pair.drop();
  }
}
