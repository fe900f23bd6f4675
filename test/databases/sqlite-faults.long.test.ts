// Transactions on two files of SQLite that fail now and then: before they begin, before they are
// committed, or after it, as if the process had crashed there.
import { fromSqlite, type SqliteDatabase, syncTables } from 'coxswain/databases';
import { describe, expect, test } from 'vitest';
import { hasty } from '../support/databases/hasty-clock.ts';
import { createFolder, sqliteDrivers } from '../support/databases/sqlite.ts';
import { seededRandom } from '../support/seed.ts';

const random = seededRandom();

const ROWS = 2000;
const any = () => Math.floor(random() * ROWS);
describe.each(sqliteDrivers)('with $name', ({ open }) => {
  test('both files are equal in the end, although one transaction in seven fails', async () => {
    const folder = createFolder();
    const [from, to] = [open(folder.path('from.db')), open(folder.path('to.db'))];
    for (const each of [from, to]) {
      each.exec('create table busy (id integer primary key, u int unique, v int)');
    }
    const put = from.prepare('insert or replace into busy values (?, ?, ?)');
    for (let id = 0; id < ROWS; id++) put.run(id, id, 0);
    let rate = 0;
    const mayFail = () => {
      if (random() < rate) throw new Error('the process has crashed');
    };
    const faulty = (database: SqliteDatabase): SqliteDatabase => ({
      ...database,
      transact: (mode, work) => {
        mayFail();
        const result = database.transact(mode, (connection) => {
          const value = work(connection);
          mayFail();
          return value;
        });
        mayFail();
        return result;
      },
    });
    const sync = await syncTables({
      from: faulty(fromSqlite(from)),
      to: faulty(fromSqlite(to)),
      tables: ['busy'],
      pollMs: 1,
      clock: hasty,
    });
    rate = 0.05;
    const move = from.prepare('update or replace busy set id = ?, u = ? where id = ?');
    const remove = from.prepare('delete from busy where id = ?');
    for (let count = 0; count < 5000; count++) {
      const kind = count % 4;
      if (kind < 2) put.run(any(), any(), count);
      else if (kind === 2) move.run(any(), any(), any());
      else remove.run(any());
      if (count % 5 === 0) await new Promise((resolve) => setImmediate(resolve));
    }
    await sync.caughtUp();
    rate = 0;
    await sync.retry();
    const rows = (database: typeof from) =>
      database.prepare('select * from busy order by id').all();
    expect(rows(to)).toEqual(rows(from));
    expect(sync.status().errorCount).toBeGreaterThan(10);
    await sync.close();
    from.close();
    to.close();
    folder.remove();
  });
});
