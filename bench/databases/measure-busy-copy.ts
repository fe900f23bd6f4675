// Measures the first copy of a shop that takes orders, into a target with or without foreign keys.
import { setTimeout } from 'node:timers/promises';
import { fromPg, syncTables } from 'coxswain/databases';
import type pg from 'pg';
import type { ServerPair } from './server-pair.ts';

export const ORDERS_PER_SECOND = 100;

const TABLES = `
  create table customers (id bigint primary key, name text not null);
  create table orders (id bigint primary key, customer bigint not null, note text not null);
  create table items (id bigint primary key, of_order bigint not null, note text not null)`;
const FOREIGN_KEYS = `
  alter table orders add foreign key (customer) references customers;
  alter table items add foreign key (of_order) references orders`;
const TEXT = "rpad(md5(n::text), 85, 'x')";

/** Inserts the orders with these numbers, each with one item, in one transaction. */
function ordering(first: number, last: number, customers: number): string {
  const numbers = `generate_series(${first}::bigint, ${last}) n`;
  return `insert into orders select n, 1 + n * 7919 % ${customers}, ${TEXT} from ${numbers};
    insert into items select n, n, ${TEXT} from ${numbers}`;
}

/** Each of the three tables has `rows` rows. Returns the time until `caughtUp` resolves, in ms. */
export async function measureBusyCopy(
  servers: ServerPair,
  rows: number,
  hasForeignKeys: boolean,
): Promise<number> {
  const pair = await servers.create('bench', TABLES);
  const ended = new AbortController();
  try {
    await pair.from.query(`
      insert into customers select n, ${TEXT} from generate_series(1, ${rows}) n;
      ${ordering(1, rows, rows)}; ${FOREIGN_KEYS}; analyze`);
    if (hasForeignKeys) await pair.to.query(FOREIGN_KEYS);
    const began = performance.now();
    const databases = { from: fromPg(pair.from), to: fromPg(pair.to) };
    // That is how an ordinary role writes, and the target then checks its foreign keys.
    await using sync = await syncTables({ ...databases, tables: 'all', writeAs: 'origin' });
    const copying = sync
      .caughtUp()
      .then(() => performance.now() - began)
      .finally(() => ended.abort());
    const [tookMs] = await Promise.all([copying, takeOrders(pair.from, rows, ended.signal)]);
    await sync.caughtUp();
    await sync.retry();
    if (!(await sync.verify()).equal) throw new Error('the copy differs from its source');
    return tookMs;
  } finally {
    ended.abort();
    await pair.drop();
  }
}

async function takeOrders(source: pg.Pool, rows: number, signal: AbortSignal): Promise<void> {
  const began = performance.now();
  for (let count = 1; !signal.aborted; count++) {
    await source.query(ordering(rows + count, rows + count, rows));
    const waitMs = began + (count * 1000) / ORDERS_PER_SECOND - performance.now();
    if (waitMs > 0) await setTimeout(waitMs);
  }
}
