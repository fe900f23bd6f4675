// Applies events from Redis to a database. Its position is stored in the same transaction as the
// rows, so a consumer that crashes resumes exactly where the database is.
import type { Change, RedisEventSource } from 'coxswain/databases';
import type pg from 'pg';

export const POSITIONS = `create table positions (consumer text primary key, position text);
  insert into positions values ('orders', null)`;

/** Runs until the signal is aborted. After an error, call it again. */
export async function consumeOrders(
  events: RedisEventSource,
  pool: pg.Pool,
  signal: AbortSignal,
): Promise<void> {
  const { rows } = await pool.query("select position from positions where consumer = 'orders'");
  let after: string | undefined = rows[0]?.position ?? undefined;
  for await (const { changes, position } of events.read({ after, signal })) {
    const client = await pool.connect();
    try {
      await client.query('begin');
      // The comparison stops a second consumer, which would apply older rows over newer ones.
      const move = `update positions set position = $1
        where consumer = 'orders' and position is not distinct from $2`;
      const { rowCount } = await client.query(move, [position, after]);
      if (rowCount !== 1) throw new Error('another consumer has moved the position');
      for (const change of changes) await apply(client, change);
      await client.query('commit');
      client.release();
    } catch (error) {
      // Closing the connection undoes the transaction.
      client.release(true);
      throw error;
    }
    after = position;
  }
}

function apply(client: pg.PoolClient, change: Change): Promise<unknown> {
  if (change.type === 'truncate') return client.query('delete from orders');
  const { id } = change.key;
  if (change.type === 'delete') return client.query('delete from orders where id = $1', [id]);
  const upsert = `insert into orders (id, item, price) values ($1, $2, $3)
    on conflict (id) do update set item = excluded.item, price = excluded.price`;
  return client.query(upsert, [id, change.row['item'], change.row['price']]);
}
