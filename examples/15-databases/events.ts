// Each changed row is an event in a stream of Redis, which any number of processes can read.
import { setTimeout as sleep } from 'node:timers/promises';
import { fromPg, RedisEventSink, RedisEventSource, syncTables } from 'coxswain/databases';
import { Redis } from 'ioredis';
import type { Output } from '../01-memory-cluster/terminal/output.ts';
import { consumeOrders, POSITIONS } from './event-consumer.ts';
import type { Servers } from './servers.ts';

const { REDIS_HOST: host = '127.0.0.1', REDIS_PORT: port = '6379' } = process.env;

export async function sendEvents(out: Output, servers: Servers): Promise<void> {
  const { shop } = servers;
  const options = { host, port: Number(port), lazyConnect: true, retryStrategy: () => null };
  const redis = new Redis(options).on('error', () => undefined);
  try {
    await redis.connect();
  } catch {
    out.say(`This step is left out, because no Redis answers at ${host}:${port}.`);
    return;
  }
  const stream = `coxswain-example-${process.pid}`;
  const to = new RedisEventSink({ redis, stream });
  const sync = await syncTables({ from: fromPg(shop), to, tables: ['orders'] });
  try {
    await sync.caughtUp();
    const events = new RedisEventSource({ redis, stream });
    // The present rows are in the stream as well. This reader only wants what happens from now on.
    const after = await events.end();
    await shop.query("update orders set price = 5 where item = 'tea'");
    await shop.query("delete from orders where item = 'sugar'");
    const rows: string[][] = [];
    for await (const { changes } of events.read({ after })) {
      for (const change of changes) {
        if (change.type === 'truncate') continue;
        const values = change.type === 'put' ? change.row : change.key;
        rows.push([change.type, change.table, JSON.stringify(values)]);
      }
      if (rows.length === 2) break;
    }
    out.table(['event', 'table', 'values'], rows);
    await fillWarehouse(out, events, servers);
  } finally {
    await sync.uninstall();
    redis.disconnect();
  }
}

/** Another database applies all events, from the first one. */
async function fillWarehouse(
  out: Output,
  events: RedisEventSource,
  servers: Servers,
): Promise<void> {
  const warehouse = await servers.create('warehouse');
  await warehouse.query(POSITIONS);
  const end = await events.end();
  const done = new AbortController();
  const stopAtEnd = async () => {
    const text = 'select from positions where position = $1';
    while (!done.signal.aborted && (await warehouse.query(text, [end])).rowCount === 0)
      await sleep(10);
  };
  const both = [consumeOrders(events, warehouse, done.signal), stopAtEnd()];
  await Promise.all(both.map((work) => work.finally(() => done.abort())));
  const { rows } = await warehouse.query('select item, price from orders order by id');
  const orders = rows.map(({ item, price }) => `${item} ${price}`);
  out.say(`a consumer has applied all events to another database: ${orders.join(', ')}`);
}
