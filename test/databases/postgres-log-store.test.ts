// The example's log store, on a real server.
import { logStoreSuite } from 'coxswain/testkit';
import pg from 'pg';
import { describe, expect, onTestFinished, test } from 'vitest';
import { PostgresLogStore } from '../../examples/23-websocket-cluster/postgres-log-store.ts';
import { server } from '../support/databases/pair.ts';
import { createDatabase } from '../support/databases/postgres-url.ts';

const url = await createDatabase('log_store');
let count = 0;

async function make() {
  const schema = `log "${count++}"`;
  let store = await PostgresLogStore.open(url, schema);
  const reopen = async () => {
    await store.close();
    store = await PostgresLogStore.open(url, schema);
    return store;
  };
  return { schema, store, reopen, dispose: () => store.close() };
}

describe.skipIf(server === undefined)('PostgresLogStore', () => {
  for (const { name, run } of logStoreSuite(make)) test(name, run);

  test('a second owner is refused, and an owner without its connection cannot write', async () => {
    const { dispose, schema, store } = await make();
    onTestFinished(dispose);
    await store.load();
    const second = PostgresLogStore.open(url, schema);
    await expect(second).rejects.toMatchObject({ code: 'ERR_STORE_LOCKED' });
    const admin = new pg.Client({ connectionString: url });
    await admin.connect();
    await admin.query(`select pg_terminate_backend(pid) from pg_stat_activity
      where datname = current_database() and pid <> pg_backend_pid()`);
    await admin.end();
    const write = store.write({ meta: Uint8Array.of(1) });
    await expect(write).rejects.toMatchObject({ code: 'ERR_STORE_FAILED' });
  });
});
