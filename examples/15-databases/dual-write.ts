// Every write reaches two databases, even if one of them is away for a while.
import { DualWriter, fromPg, syncTables } from 'coxswain/databases';
import type pg from 'pg';
import type { Output } from '../01-memory-cluster/terminal/output.ts';
import type { Servers } from './servers.ts';

export async function writeToBoth(out: Output, servers: Servers): Promise<void> {
  const { shop } = servers;
  const successor = await servers.create('successor');
  const options = { from: fromPg(shop), to: fromPg(successor), tables: ['orders'] };
  await using sync = await syncTables(options);
  await sync.caughtUp();
  const writer = new DualWriter({ primary: shop, sync, mode: 'strict', timeoutMs: 2000 });
  const order = async (item: string) => {
    const text = 'insert into orders (item, price) values ($1, 2)';
    const { isCopied } = await writer.write((client) => client.query(text, [item]));
    out.say(`${item} is ordered; the second database has it: ${isCopied ? 'yes' : 'not yet'}`);
  };

  await order('milk');
  const { database } = successor.options;
  await shop.query(`alter database ${database} allow_connections false;
    select pg_terminate_backend(pid) from pg_stat_activity where datname = '${database}'`);
  out.say('the second database is shut');
  await order('sugar');
  out.say(`the replication says: ${sync.status().recentErrors.at(-1)?.message}`);
  await shop.query(`alter database ${database} allow_connections true`);
  await sync.caughtUp();

  const items = async (pool: pg.Pool) => {
    const { rows } = await pool.query(
      "select string_agg(item, ', ' order by id) as all from orders",
    );
    return String(rows[0].all);
  };
  const [first, second] = [await items(shop), await items(successor)];
  if (first !== second) throw new Error(`the databases differ: ${first}; ${second}`);
  out.proved(`it is open again, and both have ${second}`);
}
