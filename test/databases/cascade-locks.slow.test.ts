// The triggers for cascades in MariaDB and MySQL lock rows in the order in which InnoDB does.
import { fromMysql2 } from 'coxswain/databases';
import { expect, onTestFinished, test, vi } from 'vitest';
import { follow } from '../support/databases/followed.ts';
import { mariadb, openMariadb } from '../support/databases/mariadb.ts';

async function start() {
  const { drop, pool } = await openMariadb(`cascade_locks_${process.pid}`);
  const child = (name: string, parent: string) => `create table ${name} (id int primary key,
    parent int, n int, foreign key (parent) references ${parent} (id) on delete cascade)`;
  for (const text of [
    'create table shelf (id int primary key)',
    child('box', 'shelf'),
    child('item', 'box'),
    'insert into shelf values (1)',
    'insert into box values (1, 1, 0)',
    'insert into item values (1, 1, 0)',
  ]) {
    await pool.query(text);
  }
  const followed = await follow({ from: fromMysql2(pool), tables: ['item'], capture: 'triggers' });
  onTestFinished(() => followed.sync.close().then(drop));
  followed.copied();
  return { ...followed, pool };
}

test.skipIf(!mariadb)('a delete waits at a changed child, before its descendants', async () => {
  const { pool, rows, sync } = await start();
  const [writer, deleter] = [await pool.getConnection(), await pool.getConnection()];
  await writer.query('begin');
  await writer.query('update box set n = 1 where id = 1');
  const deleting = deleter.query('delete from shelf where id = 1');
  const waits = `select 1 from information_schema.innodb_trx
    where trx_mysql_thread_id = ${deleter.threadId} and trx_state = 'LOCK WAIT'`;
  const isWaiting = async () => expect((await pool.query(waits))[0]).toHaveLength(1);
  // The server refreshes that table only if it has not been read for 100 ms.
  await vi.waitFor(isWaiting, { interval: 250, timeout: 20_000 });
  await writer.query('insert into item values (2, 1, 0)');
  await Promise.all([writer.query('commit'), deleting]);
  for (const each of [writer, deleter]) each.release();
  await sync.caughtUp();
  expect(rows('item')).toEqual([]);
});

test.skipIf(!mariadb)('a delete that reads the children itself causes no copy', async () => {
  const { copied, pool, rows, sync } = await start();
  await pool.query('delete from shelf where id in (select parent from box)');
  await sync.caughtUp();
  expect([rows('item'), copied()]).toEqual([[], []]);
});
