// Which changes of a source the target gets in one transaction.
import { describe, expect, test } from 'vitest';
import { lacks, numberedRows, useSides } from '../support/databases/two-sides.ts';

const open = useSides('whole');

describe.each(['postgres', 'mariadb', 'sqlite'])('from %s', (dialect) => {
  const check = test.skipIf(lacks('postgres', dialect));

  check('the first transaction after a start arrives whole, with 4,000 rows', async () => {
    const { from, sync: start, table, to } = open(dialect, 'postgres');
    const tables = [`${table}_a`, `${table}_b`];
    for (const name of tables) {
      await from.run(`create table ${name} (id int primary key, v text)`);
      await to.run(`create table ${name} (id int primary key, v text,
        tx bigint default txid_current())`);
    }
    const sync = await start(tables);
    await sync.caughtUp();
    const inserts = tables.map((name) => `insert into ${name} values ${numberedRows(1, 2000)};`);
    await from.run(`begin; ${inserts.join('')} commit`);
    await sync.caughtUp();
    const rows = tables.map((name) => `select tx from ${name}`).join(' union all ');
    expect(await to.rows(`select count(*)::int from (${rows}) r group by tx`)).toEqual([[4000]]);
  });

  check('only the latest state of a row travels', async () => {
    const { both, from, sync: start, table, to } = open(dialect, 'postgres');
    await both(`create table ${table} (id int primary key, v text)`);
    await to.run(`create table ${table}_seen (v text);
      create function ${table}_note() returns trigger language plpgsql as $$
        begin insert into public.${table}_seen values (new.v); return new; end $$;
      create trigger note after insert or update on ${table}
        for each row execute function ${table}_note()`);
    const sync = await start([table]);
    await sync.caughtUp();
    await sync.pause();
    await from.run(`insert into ${table} values (1, 'first')`);
    // More records than the first page of a batch has.
    const updates = Array.from({ length: 400 }, (_, at) => `update ${table} set v = '${at + 1}';`);
    await from.run(`begin; ${updates.join('')} commit`);
    sync.resume();
    await sync.caughtUp();
    expect(await to.rows(`select v from ${table}_seen`)).toEqual([['400']]);
  });
});
