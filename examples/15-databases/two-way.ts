// Two shops write the same table, also while they cannot reach each other.
import { fromPg, syncTwoWay, type TwoWayRule } from 'coxswain/databases';
import type pg from 'pg';
import type { Output } from '../01-memory-cluster/terminal/output.ts';
import type { Servers } from './servers.ts';

const PRICES = 'create table prices (item text primary key, price numeric not null)';

async function pricesOf(pool: pg.Pool): Promise<string> {
  const { rows } = await pool.query('select item, price from prices order by item');
  return rows.map(({ item, price }) => `${item} ${price}`).join(', ');
}

async function resolve(europe: pg.Pool, america: pg.Pool, conflicts: TwoWayRule): Promise<string> {
  await Promise.all([europe.query(PRICES), america.query(PRICES)]);
  await europe.query("insert into prices values ('tea', 3), ('milk', 2)");
  const [primary, secondary] = [fromPg(europe), fromPg(america)];
  const options = { primary, secondary, tables: ['prices'], conflicts };
  {
    await using first = await syncTwoWay(options);
    await first.caughtUp();
  }
  await europe.query("update prices set price = 4 where item = 'tea'");
  await america.query("update prices set price = 5 where item = 'tea'");
  await america.query("delete from prices where item = 'milk'");
  await using sync = await syncTwoWay(options);
  await sync.caughtUp();
  const [one, other] = [await pricesOf(europe), await pricesOf(america)];
  if (one !== other) throw new Error(`the databases differ: ${one} and ${other}`);
  await sync.uninstall();
  await Promise.all([europe, america].map((pool) => pool.query('drop table prices')));
  return one;
}

export async function writeInBoth(out: Output, servers: Servers): Promise<void> {
  const america = await servers.create('america');
  out.say('the primary sets tea to 4; then the secondary sets it to 5, and deletes milk');
  const rows: string[][] = [];
  for (const rule of ['newerWins', 'primaryWins'] as const) {
    rows.push([rule, await resolve(servers.shop, america, rule)]);
  }
  out.table(['rule', 'both databases have'], rows);
}
