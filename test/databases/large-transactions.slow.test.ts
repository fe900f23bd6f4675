// The bound in bytes up to which a transaction arrives whole.
import { expect, test } from 'vitest';
import { lacks, useSides } from '../support/databases/two-sides.ts';

const open = useSides('large_transactions');
const SOURCES = ['postgres', 'mariadb', 'sqlite'].filter((each) => !lacks('postgres', each));

test.each(SOURCES)('a transaction of 1.9 MB from %s arrives whole', async (dialect) => {
  const { from, sync: start, table, to } = open(dialect, 'postgres');
  await from.run(`create table ${table} (id int primary key, v text)`);
  await to.run(`create table ${table} (id int primary key, v text,
    tx bigint default txid_current())`);
  const sync = await start([table]);
  await sync.caughtUp();
  const rows = Array.from({ length: 190 }, (_, id) => `(${id}, '${'x'.repeat(10_000)}')`);
  await from.run(`insert into ${table} values ${rows.join()}`);
  await sync.caughtUp();
  expect(await to.rows(`select count(*)::int from ${table} group by tx`)).toEqual([[190]]);
});
