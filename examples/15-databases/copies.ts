// A copy of all rows, which repairs a table, and one that takes only what is new.
import { fromPg, syncTables } from 'coxswain/databases';
import type pg from 'pg';
import { counted, type Output } from '../01-memory-cluster/terminal/output.ts';
import type { Servers } from './servers.ts';

const DAMAGE = `delete from orders where item = 'tea';
  update orders set price = 0 where item = 'milk';
  insert into orders values (99, 'nobody ordered this', 1)`;

/** Only the server may set the time: the clocks of its clients differ. */
const TIMES = `
  alter table orders add updated_at timestamptz not null default '2026-01-01';
  alter table orders alter updated_at set default now();
  create index on orders (updated_at, id);
  create function set_time() returns trigger language plpgsql as
    'begin new.updated_at := now(); return new; end';
  create trigger set_time before update on orders for each row execute function set_time()`;

async function rowsOf(pool: pg.Pool): Promise<readonly string[]> {
  const { rows } = await pool.query('select item, price from orders order by id');
  return rows.map(({ item, price }) => `${item} ${price}`);
}

export async function copyEverything(out: Output, servers: Servers): Promise<void> {
  const reports = await servers.create('reports');
  const options = { from: fromPg(servers.shop), to: fromPg(reports), tables: ['orders'] };
  await using sync = await syncTables(options);
  await sync.caughtUp();
  await reports.query(DAMAGE);
  out.say(`somebody has changed the copy: ${(await rowsOf(reports)).join(', ')}`);
  await sync.copy();
  await sync.caughtUp();
  out.say(`after sync.copy():             ${(await rowsOf(reports)).join(', ')}`);
  const isEqual = `${await rowsOf(reports)}` === `${await rowsOf(servers.shop)}`;
  if (!isEqual) throw new Error('the copy was not repaired');
  out.proved('the copy is equal to the original again');
}

export async function copyWhatIsNew(out: Output, servers: Servers): Promise<void> {
  const archive = await servers.create('archive');
  await servers.shop.query(TIMES);
  await archive.query('alter table orders add updated_at timestamptz');
  const run = async (when: string) => {
    await using sync = await syncTables({
      from: fromPg(servers.shop),
      to: fromPg(archive),
      tables: ['orders'],
      capture: 'timestamps',
      // Deleted rows have no time, so they are found by a comparison of all keys.
      sweepMs: 3_600_000,
    });
    await sync.caughtUp();
    out.say(`${when}: ${counted(sync.status().recordsSynced, 'row')} copied`);
  };
  await run('the first run');
  await servers.shop.query("update orders set price = 6 where item = 'tea'");
  await run('after one order has changed');
  const [all, copied] = [await rowsOf(servers.shop), await rowsOf(archive)];
  if (`${all}` !== `${copied}`) throw new Error(`the archive has ${copied}, not ${all}`);
  out.proved(`the archive has ${copied.join(', ')}`);
}
