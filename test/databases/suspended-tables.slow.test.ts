// A table that cannot be replicated does not hold up the others.
import { describe, expect, test } from 'vitest';
import { lacks, numberedRows, useSides } from '../support/databases/two-sides.ts';

const open = useSides('suspended', ['postgres']);
const patiently = { timeout: 30_000, interval: 10 };

describe.skipIf(lacks('postgres'))('while one table is broken', () => {
  async function twoTables(options = {}) {
    const sides = open('postgres', 'postgres');
    const [bad, good] = [`${sides.table}_bad`, `${sides.table}_good`];
    for (const table of [bad, good]) {
      await sides.both(`create table ${table} (id int primary key, v text)`);
      await sides.from.run(`insert into ${table} values ${numberedRows(1, 3)}`);
    }
    const ids = async (table) => (await sides.to.rows(`select id from ${table} order by 1`)).flat();
    return { ...sides, bad, good, ids, start: () => sides.sync([bad, good], options) };
  }

  test('the other one continues, and the skipped changes arrive after a restart', async () => {
    const { bad, from, good, ids, start, to } = await twoTables();
    const sync = await start();
    await sync.caughtUp();
    await to.run(`alter table ${bad} rename v to w`);
    await from.run(`delete from ${bad} where id = 1; insert into ${bad} values (4, 'v4');
      insert into ${good} values (4, 'v4')`);
    await expect.poll(() => ids(good), patiently).toEqual([1, 2, 3, 4]);
    expect(sync.status()).toMatchObject({ state: 'retrying', suspended: [{ table: bad }] });
    await expect(sync.caughtUp({ timeoutMs: 20 })).rejects.toThrow(/not done in 20 ms: .*add col/);
    await sync.close();
    await to.run(`alter table ${bad} rename w to v`);
    await (await start()).caughtUp();
    expect(await ids(bad)).toEqual([2, 3, 4]);
  });

  test('in the source, it is copied again as soon as it is back', async () => {
    const { bad, from, good, ids, start } = await twoTables();
    const sync = await start();
    await sync.caughtUp();
    await from.run(`alter table ${bad} rename to away; delete from away where id = 2;
      delete from ${good} where id = 2`);
    const caughtUp = sync.caughtUp();
    await expect.poll(() => ids(good), patiently).toEqual([1, 3]);
    await expect.poll(() => sync.status().suspended, patiently).toMatchObject([{ table: bad }]);
    await from.run(`alter table away rename to ${bad}`);
    await caughtUp;
    expect(await ids(bad)).toEqual([1, 3]);
    expect(sync.status()).toMatchObject({ state: 'running', suspended: [] });
  });

  test("with deletes: 'keep', no delete is skipped", async () => {
    const { bad, from, ids, start, to } = await twoTables({ deletes: 'keep' });
    const sync = await start();
    await sync.caughtUp();
    await to.run(`alter table ${bad} rename to away_too`);
    await from.run(`delete from ${bad} where id = 1`);
    await expect.poll(() => sync.status().errorCount, patiently).toBeGreaterThan(1);
    await to.run(`alter table away_too rename to ${bad}`);
    await sync.caughtUp();
    expect(await ids(bad)).toEqual([2, 3]);
  });

  test('because its copy keeps failing, the later tables are copied', async () => {
    const { bad, from, good, ids, sync: start } = await twoTables();
    await from.run(`create function allowed(n int) returns boolean language plpgsql immutable as
      $$ begin if n = 2 then raise insufficient_privilege; end if; return true; end $$`);
    const sync = await start([{ from: bad, where: 'allowed(id)' }, good]);
    await expect.poll(() => ids(good), patiently).toEqual([1, 2, 3]);
    expect(sync.status().reason).toContain(bad);
    await from.run(`create or replace function allowed(n int) returns boolean language sql
      immutable as 'select true'`);
    await sync.caughtUp();
    expect(await ids(bad)).toEqual([1, 2, 3]);
  });
});
