// Every change is captured by triggers, in whatever order the transactions commit.
import { fromPg, syncTables } from 'coxswain/databases';
import type { Output } from '../01-memory-cluster/terminal/output.ts';
import { SearchIndex } from './search-index.ts';
import type { Servers } from './servers.ts';

const insert = (item: string) => `insert into orders (item, price) values ('${item}', 3)`;

export async function captureChanges(out: Output, { shop }: Servers): Promise<void> {
  const index = new SearchIndex();
  await using sync = await syncTables({ from: fromPg(shop), to: index, tables: ['orders'] });
  const search = async (when: string) => {
    await sync.caughtUp();
    out.say(`${when}, a search for tea finds: ${index.find('tea').join(', ')}`);
  };

  await search('at first');
  const slow = await shop.connect();
  await slow.query(`begin; ${insert('green tea')}`);
  await shop.query(insert('black tea'));
  await search('while green tea is in an open transaction');
  await slow.query('commit');
  slow.release();
  await search('after its commit');

  // Green tea has the smaller id. Whoever had asked for `id > last` would never have seen it.
  if (!index.find('tea').includes('green tea')) throw new Error('a late commit was missed');
  out.proved('a transaction that commits late is not skipped');
}
