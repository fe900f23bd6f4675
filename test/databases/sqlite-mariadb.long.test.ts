// Tables of SQLite that have their copy in MariaDB, and the other way round.
import { fromMysql2, fromSqlite, syncTables } from 'coxswain/databases';
import { describe, expect, test } from 'vitest';
import { mariadb, openMariadb } from '../support/databases/mariadb.ts';
import { createFolder, sqliteDrivers } from '../support/databases/sqlite.ts';

const isReady = mariadb !== undefined;

describe.skipIf(!isReady).each(sqliteDrivers)('with $name', ({ open }) => {
  test('a row travels from SQLite to MariaDB and on to another file, and is the same', async () => {
    const folder = createFolder();
    const [first, last] = [open(folder.path('first.db')), open(folder.path('last.db'))];
    const { drop, pool } = await openMariadb('sqlite');
    const create = 'create table kinds (id integer primary key, t text, b blob, r real, n int)';
    first.exec(create);
    last.exec(create);
    first.exec(`insert into kinds values (9223372036854775807, '007', x'00ff5c27', 0.1, null),
      (1, '😀 '' " \\', x'', 1e300, 5)`);
    const [from, to] = [fromSqlite(first), fromSqlite(last)];
    const middle = fromMysql2(pool);
    const refusal = await syncTables({ from, to: middle, tables: ['kinds'] }).catch(String);
    await pool.query(String(refusal).split('does not exist: ')[1] ?? '');
    const one = await syncTables({ from, to: middle, tables: ['kinds'] });
    const other = await syncTables({ from: middle, to, tables: ['kinds'] });
    const rows = (database: typeof first) =>
      database.prepare('select quote(id), quote(t), quote(b), quote(r), n from kinds').all();
    const same = async (count: number) => {
      await one.caughtUp();
      await other.caughtUp();
      expect(rows(last)).toEqual(rows(first));
      expect(rows(last)).toHaveLength(count);
    };
    await same(2);
    first.exec("update kinds set id = 2 where id = 1; insert into kinds (id, t) values (3, 'x')");
    await same(3);
    first.exec('delete from kinds where id > 3');
    await same(2);
    expect([one.status().rejected, other.status().rejected]).toEqual([0, 0]);
    await Promise.all([one.close(), other.close()]);
    first.close();
    last.close();
    folder.remove();
    await drop();
  });
});
