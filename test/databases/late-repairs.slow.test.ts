// A valid row that had to wait for other rows is written before `caughtUp` resolves.
import type { SqlDatabase } from 'coxswain/databases';
import { describe, expect, test } from 'vitest';
import { systemClock } from '../../src/host/index.ts';
import { drained } from '../support/databases/drained.ts';
import { lacks, useSides } from '../support/databases/two-sides.ts';

const open = useSides('late_repairs', ['postgres']);

/** Time passes only while the list of rejected rows is read, so each retry seems to be slow. */
function slowRetries(database: SqlDatabase) {
  let reads = 0;
  const connect = async () => {
    const connection = await database.connect();
    const query = (text: string, parameters) => {
      if (text.includes('order by since')) reads++;
      return connection.query(text, parameters);
    };
    return { query, release: (error) => connection.release(error) };
  };
  const clock = { ...systemClock, now: () => reads * 300 };
  return { options: { to: { ...database, connect }, clock }, reads: () => reads };
}

describe.skipIf(lacks('postgres'))('after a slow retry of rejected rows', () => {
  test('a repair of a changed key arrives in the parent and in its children', async () => {
    const { both, from, sync: start, table, to } = open('postgres', 'postgres');
    const child = `${table}_child`;
    await both(`create table ${table} (id int primary key, code int not null unique);
      create table ${child} (parent int primary key references ${table} on update cascade)`);
    await from.run(`insert into ${table} values (1, 10); insert into ${child} values (1)`);
    const { options } = slowRetries(to.database);
    const sync = await start([table, child], { ...options, writeAs: 'origin' });
    await sync.caughtUp();
    // Row 2 has the code of row 1, and cannot be deleted before its child is.
    await to.run(`update ${table} set id = 2`);
    const report = await sync.verify({ repair: true });
    expect(await sync.rejected()).toEqual([]);
    expect(await to.rows(`select * from ${table}, ${child}`)).toEqual([[1, 10, 1]]);
    expect(report).toMatchObject({ rejected: 0, repaired: 4 });
  });

  test.each([
    [1, true],
    [1001, false],
  ])('caughtUp with %i rejected rows retries them after a change: %s', async (count, isRetried) => {
    const { both, from, sync: start, table, to } = open('postgres', 'postgres');
    await both(`create table ${table} (id int primary key)`);
    await to.run(`alter table ${table} add check (id > 0)`);
    await from.run(`insert into ${table} select generate_series(-${count}, -1)`);
    const { options, reads } = slowRetries(to.database);
    const sync = await start([table], options);
    await drained(sync);
    const before = reads();
    await from.run(`insert into ${table} values (1)`);
    await drained(sync);
    expect(reads() > before).toBe(isRetried);
  });
});
