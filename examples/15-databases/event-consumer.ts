// Applies events from Redis to a database. Its position is stored in the same transaction as the
// rows, so a consumer that crashes resumes exactly where the database is. A row that the
// database refuses is set aside in a dead-letter table, because it would be refused on every retry.
import type { Change, RedisEventSource } from 'coxswain/databases';
import type pg from 'pg';

export const POSITIONS = `create table positions (consumer text primary key, position text);
  insert into positions values ('orders', null);
  create table dead_letters (row_key text primary key, event text, reason text)`;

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
      // A deferred constraint would refuse the commit, and so the whole batch.
      await client.query('begin; set constraints all immediate');
      // The comparison stops a second consumer, which would apply older rows over newer ones.
      const move = `update positions set position = $1
        where consumer = 'orders' and position is not distinct from $2`;
      const { rowCount } = await client.query(move, [position, after]);
      if (rowCount !== 1) throw new Error('another consumer has moved the position');
      for (const change of changes) await applyOrSetAside(client, change);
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

/** The SQLSTATEs that blame a row: a value, a constraint, a limit, or an exception in a trigger. */
const REFUSED = /^(22|23|27|44|54|P0)/;

async function applyOrSetAside(client: pg.PoolClient, change: Change): Promise<void> {
  const key = change.type === 'truncate' ? null : JSON.stringify(change.key);
  await client.query('savepoint event');
  try {
    await apply(client, change);
    // An event has the present row, so it makes an earlier dead letter for that row obsolete.
    await client.query('delete from dead_letters where row_key = $1 or $1 is null', [key]);
  } catch (error) {
    // Other errors, such as a lost connection or a missing table, are not the fault of the row.
    if (!REFUSED.test(String(Object(error).code))) throw error;
    await client.query('rollback to savepoint event');
    const setAside = `insert into dead_letters values ($1, $2, $3)
      on conflict (row_key) do update set event = excluded.event, reason = excluded.reason`;
    await client.query(setAside, [key ?? 'truncate', JSON.stringify(change), String(error)]);
  }
  await client.query('release savepoint event');
}

function apply(client: pg.PoolClient, change: Change): Promise<unknown> {
  if (change.type === 'truncate') return client.query('delete from orders');
  const { id } = change.key;
  if (change.type === 'delete') return client.query('delete from orders where id = $1', [id]);
  const upsert = `insert into orders (id, item, price) values ($1, $2, $3)
    on conflict (id) do update set item = excluded.item, price = excluded.price`;
  return client.query(upsert, [id, change.row['item'], change.row['price']]);
}
