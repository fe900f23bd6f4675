// Writes go to the primary, and reads to the standby, unless that is behind.
import { ReadWriteRouter } from 'coxswain/databases';
import type pg from 'pg';
import type { Output } from '../01-memory-cluster/terminal/output.ts';
import type { Servers } from './servers.ts';

const insert = (item: string) => (client: pg.PoolClient) =>
  client.query('insert into orders (item, price) values ($1, 4)', [item]);

async function ask(client: pg.PoolClient): Promise<readonly [server: string, orders: string]> {
  const { rows } = await client.query(`select count(*) as count,
    case when pg_is_in_recovery() then 'standby' else 'primary' end as server from orders`);
  return [rows[0].server, rows[0].count];
}

export async function routeReads(out: Output, { shop, standby }: Servers): Promise<void> {
  if (standby === undefined) {
    out.say('This step is left out: a standby needs the programs of PostgreSQL, such as initdb.');
    await shop.query("insert into orders (item, price) values ('tea', 4), ('coffee', 4)");
    return;
  }
  const router = new ReadWriteRouter({ servers: [shop, standby] });
  const untilCopied = async (token: string) => {
    while ((await router.read(ask, { token }))[0] !== 'standby');
  };
  await untilCopied((await router.write(insert('tea'))).token);

  // From here on the standby lags behind, as it would under load.
  await standby.query('select pg_wal_replay_pause()');
  const { token } = await router.write(insert('coffee'));
  const anyRead = await router.read(ask);
  const ownRead = await router.read(ask, { token });
  await standby.query('select pg_wal_replay_resume()');
  await untilCopied(token);
  const laterRead = await router.read(ask, { token });

  out.table(
    ['after the second order', 'answered by', 'orders'],
    [
      ['any read', ...anyRead],
      ['with the token of the write', ...ownRead],
      ['the same a moment later', ...laterRead],
    ],
    [2],
  );
  if (ownRead[1] !== '2') throw new Error('the read has missed the write before it');
  out.proved('a customer sees the order that she has just made');
}
