// Many applications write to MariaDB at once, and the target ends up equal.
import { fromMysql2, fromPg, syncTables } from 'coxswain/databases';
import { expect, test } from 'vitest';
import { mariadb, openMariadb } from '../support/databases/mariadb.ts';
import { openPair, server } from '../support/databases/pair.ts';
import { seededRandom } from '../support/seed.ts';

const random = seededRandom();

const ROWS = 20;

test.skipIf(server === undefined || mariadb === undefined).each(['binlog', 'triggers'])(
  'with %s, no change is lost while 8 connections write to MariaDB, and none of them fails',
  async (capture) => {
    const { drop, pool } = await openMariadb('mariadb_load');
    const pair = await openPair('mariadb_load');
    const create = 'create table counts (id int primary key, n int)';
    await Promise.all([pool.query(create), pair.to.query(create)]);
    const first = Array.from({ length: ROWS }, (_, at) => [at + 1, 0]);
    await pool.query('insert into counts values ?', [first]);
    const sync = await syncTables({
      from: fromMysql2(pool),
      capture,
      to: fromPg(pair.to),
      tables: ['counts'],
      pollMs: 1,
    });
    const write = async () => {
      const connection = await pool.getConnection();
      for (let count = 0; count < 300; count++) {
        await connection.query('begin');
        const id = 1 + Math.floor(random() * ROWS);
        await connection.query('update counts set n = n + 1 where id = ?', [id]);
        await connection.query('select sleep(?)', [random() < 0.1 ? 0.01 : 0]);
        await connection.query(random() < 0.1 ? 'rollback' : 'commit');
      }
      connection.release();
    };
    await Promise.all(Array.from({ length: 8 }, write));
    await sync.caughtUp();
    const [expected] = await pool.query('select id, n from counts order by id');
    expect((await pair.to.query('select id, n from counts order by id')).rows).toEqual(expected);
    expect(sync.status()).toMatchObject({ errorCount: 0, rejected: 0 });
    await sync.close();
    await Promise.all([drop(), pair.close()]);
  },
);
