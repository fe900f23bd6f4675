// The parts of the example that need no server: the shop and its reports are databases of SQLite.
import { fromSqlite, type SqliteDriver, syncTables } from 'coxswain/databases';
import type { Output } from '../01-memory-cluster/terminal/output.ts';
import type { SqliteUnderTest } from './local/sqlite-drivers.ts';

const ORDERS =
  'create table orders (id integer primary key, item text not null, price int not null';

function rowsOf(database: SqliteDriver): string {
  const rows = database.prepare('select item, price from orders order by id').all();
  return rows.map((row) => Object.values(Object(row)).join(' ')).join(', ');
}

export async function runOnSqlite(out: Output, driver: SqliteUnderTest): Promise<void> {
  const [shop, reports] = [driver.open(':memory:'), driver.open(':memory:')];
  shop.exec(`${ORDERS}); insert into orders (item, price) values ('tea', 4), ('coffee', 4)`);
  reports.exec(`${ORDERS}, constraint is_cheap check (price < 100))`);
  const options = { from: fromSqlite(shop), to: fromSqlite(reports), tables: ['orders'] };
  await using sync = await syncTables(options);
  const expectEqual = async (when: string) => {
    await sync.caughtUp();
    if (rowsOf(reports) !== rowsOf(shop)) throw new Error(`${when}, the databases differ`);
    out.say(`${when}, the reports have ${rowsOf(reports)}`);
  };

  out.section('Change capture', 'The rows are copied, and triggers capture every later change.');
  await expectEqual('at first');
  shop.exec("update orders set price = 5 where item = 'tea'");
  shop.exec("insert into orders (item, price) values ('milk', 2)");
  await expectEqual('after two changes');

  out.section('Full synchronisation', 'All rows are compared, and those that differ are written.');
  reports.exec("delete from orders where item = 'tea'; update orders set price = 0");
  out.say(`somebody has changed the copy: ${rowsOf(reports)}`);
  await sync.copy();
  await expectEqual('after sync.copy()');

  out.section('Monitoring', 'The target refuses a row, and all others are written.');
  shop.exec("insert into orders (item, price) values ('samovar', 250), ('sugar', 1)");
  await sync.caughtUp().catch(({ code }) => out.say(`caughtUp rejects with ${code}`));
  for (const { key, message } of await sync.rejected()) {
    out.say(`order ${key['id']} was refused: ${message}`);
  }
  shop.exec("update orders set price = 99 where item = 'samovar'");
  await expectEqual('after its price was lowered');
  out.proved('the copy is equal to the original');
}
