// What the replication says of itself while the target refuses a row, and afterwards.
import { fromPg, syncTables, type TableSync } from 'coxswain/databases';
import type { Output } from '../01-memory-cluster/terminal/output.ts';
import type { Servers } from './servers.ts';

function show(out: Output, sync: TableSync): void {
  const { errorCount, lagMs, lastSyncTime, recordsSynced, rejected, state } = sync.status();
  const time = lastSyncTime?.toISOString().slice(11, 19) ?? '–';
  const values = [state, time, recordsSynced, rejected, errorCount, lagMs].map(String);
  const names = ['state', 'last sync', 'records synced', 'rejected', 'errors', 'lag in ms'];
  out.table(names, [values]);
}

export async function monitor(out: Output, servers: Servers): Promise<void> {
  const budget = await servers.create('budget');
  await budget.query('alter table orders add constraint is_cheap check (price < 100)');
  const tables = [{ from: 'orders', columns: ['id', 'item', 'price'] }];
  const options = { from: fromPg(servers.shop), to: fromPg(budget), tables };
  await using sync = await syncTables(options);
  await servers.shop.query("insert into orders (item, price) values ('samovar', 250)");
  await sync.caughtUp().catch(({ code }) => out.say(`caughtUp rejects with ${code}`));
  show(out, sync);
  for (const { key, message } of await sync.rejected()) {
    out.say(`order ${key['id']} was refused: ${message}`);
  }
  await budget.query('alter table orders drop constraint is_cheap');
  const left = await sync.retry();
  if (left !== 0) throw new Error(`${left} rows are still refused`);
  out.proved('the constraint is gone, and the row was written');
  show(out, sync);
}
