// Replicated keys fill a table of PostgreSQL, whose full-text index finds them by their words.
import { createMemoryCluster } from 'coxswain';
import { fromPg, KvSource, syncTables, tableMap } from 'coxswain/databases';
import { KvClient, KvMachine } from 'coxswain/kv';
import type { Output } from '../01-memory-cluster/terminal/output.ts';
import type { Servers } from './servers.ts';

/** PostgreSQL computes `words` from the key and from every string in the value. */
const SETTINGS = `
  create table settings (key text primary key, value jsonb, words tsvector generated always as (
    to_tsvector('english', translate(key, '/._', '   ')) || to_tsvector('english', value)) stored);
  create index on settings using gin (words)`;
const SEARCH = `select key from settings, websearch_to_tsquery('english', $1) query
  where words @@ query order by ts_rank(words, query) desc, key`;

const settings = tableMap({
  table: 'settings',
  namespace: 'settings',
  key: ['key'],
  columns: { key: 'text', value: 'jsonb' },
  value: 'value',
});

export async function searchKeys(out: Output, servers: Servers): Promise<void> {
  const search = await servers.create('search');
  await search.query(SETTINGS);
  const machine = await KvMachine.create();
  await using cluster = await createMemoryCluster({ size: 1, stateMachine: () => machine });
  const proposer = await cluster.leader();
  const from = new KvSource({ proposer, machine, tables: [settings] });
  await using sync = await syncTables({ from, to: fromPg(search), tables: ['settings'] });
  const find = async (words: string) => {
    // The table is behind the keys.
    await sync.caughtUp();
    const { rows } = await search.query(SEARCH, [words]);
    out.say(`"${words}" finds: ${rows.map(({ key }) => key).join(', ') || 'nothing'}`);
  };
  const keys = new KvClient<unknown>({ proposer, namespace: 'settings' });
  await keys.set('security/lockout', { note: 'Limits for failed logins', attempts: 5 });
  await keys.set('shop/banner', 'Log in to see our teas');
  await keys.set('shop/limit', 20);
  await find('login limit');
  await find('limits');
  await keys.delete('security/lockout');
  await find('login limit');
}
