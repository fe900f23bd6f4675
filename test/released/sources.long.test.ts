// The triggers that 5c687ee installed for a table, from its `ddl()`, and the cursors that it wrote.
// A stream continues with them without a copy, and replaces them where it may.
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { fromMysql2, fromPg, fromSqlite } from 'coxswain/databases';
import { expect, test } from 'vitest';
import { createMemoryTarget, follow, type MemoryTarget } from '../support/databases/followed.ts';
import { mariadb, openMariadb } from '../support/databases/mariadb.ts';
import { openPair, server } from '../support/databases/pair.ts';
import { sqliteDrivers } from '../support/databases/sqlite.ts';

const stored = JSON.parse(readFileSync(new URL('sources-5c687ee.json', import.meta.url), 'utf8'));
const tables = ['orders'];
const hash = (text: string) => createHash('sha256').update(text).digest('hex').slice(0, 16);

async function targetAt(cursor: string): Promise<MemoryTarget> {
  const target = createMemoryTarget();
  const batch = { from: undefined, to: cursor, progress: '[]', changes: [] };
  await target.sink.apply(batch, new AbortController().signal);
  return target;
}

test.skipIf(server === undefined)('a stream from PostgreSQL continues after 5c687ee', async () => {
  const { close, from: pool } = await openPair();
  await pool.query(`${stored.table}; ${stored.postgres}`);
  // The cursor has numbers of this server, in the form that 5c687ee gave them.
  const { rows } = await pool.query(`with reader as (insert into coxswain.reader (stream, tables)
      values ('old', array['"public"."orders"']) returning id, snapshot)
    select system_identifier || '/' || s.id as history, reader.id as reader, snapshot,
      0 as released, left(pg_walfile_name(pg_current_wal_lsn()), 8) as timeline,
      t.oid || '.' || t.xmin || '.' || u.xmin as triggers,
      (select string_agg(attname || ' ' || xmin, ',' order by attnum) from pg_attribute
        where attrelid = t.tgrelid and attnum > 0) as columns
    from reader, pg_control_system(), coxswain.source s, pg_trigger t, pg_trigger u
    where t.tgname = 'coxswain_capture' and u.tgname = 'coxswain_truncate'`);
  const { columns, triggers, ...fields } = rows[0];
  const captures = { orders: `${triggers}/${hash(columns)}` };
  const target = await targetAt(JSON.stringify({ ...fields, captures }));
  for (const [id, install] of [false, true].entries()) {
    await pool.query(`insert into orders (id) values (${id})`);
    const { sync, warnings } = await follow({ from: fromPg(pool), tables, target, install });
    expect(warnings).toEqual(install ? [] : [expect.stringContaining('from an older version')]);
    await sync.close();
  }
  expect([target.rows('orders'), target.copied()]).toEqual([['0,,', '1,,'], []]);
  await pool.query('alter table orders rename id to other; insert into orders values (9)');
  await close();
});

test.skipIf(mariadb === undefined).each(['binlog', 'triggers'])(
  'a stream from MariaDB continues after 5c687ee, with %s',
  async (capture) => {
    const { drop, pool } = await openMariadb('released');
    const select = async (sql: string) => Object((await pool.query({ sql, rowsAsArray: true }))[0]);
    const { columns, reader, statements } = stored.mysql;
    await pool.query("set time_zone = '+00:00'");
    for (const statement of [stored.table, ...statements]) await pool.query(statement);
    await pool.query(`insert into coxswain_reader (id, stream) values ('${reader}', 'old')`);
    const triggers = await select(`select trigger_name, cast(created as char)
    from information_schema.triggers where trigger_schema = database() order by trigger_name`);
    const kind = /MariaDB/.test(await select('select version()')) ? 'mariadb' : 'mysql';
    const layouts = { orders: `${hash(JSON.stringify(triggers))}/${columns[kind]}` };
    const target = await targetAt(JSON.stringify({ mysqlReader: reader, done: 0, layouts }));
    await pool.query('insert into orders (id) values (1)');
    await (await follow({ from: fromMysql2(pool), capture, tables, target })).sync.close();
    expect([target.rows('orders'), target.copied()]).toEqual([['1,,'], []]);
    await pool.query('alter table orders rename column id to other');
    await pool.query('insert into orders (other) values (9)');
    await drop();
  },
);

test.each(sqliteDrivers)(
  'a stream from SQLite continues after 5c687ee, with $name',
  async ({ open }) => {
    const file = open(':memory:');
    file.exec([stored.table, ...stored.sqlite.statements].join(';'));
    const target = await targetAt(stored.sqlite.cursor);
    for (const [id, install] of [false, true].entries()) {
      file.exec(`insert into orders (id) values (${id})`);
      await (await follow({ from: fromSqlite(file), tables, target, install })).sync.close();
    }
    expect([target.rows('orders'), target.copied()]).toEqual([['0,,', '1,,'], []]);
    file.exec('drop index by_code; alter table orders drop column code');
  },
);
