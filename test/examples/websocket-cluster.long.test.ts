// Processes on a WebSocket transport and a custom storage are killed under load, and restored.
import { expect, test } from 'vitest';
import { createDatabase } from '../support/databases/postgres-url.ts';
import { prepareExample } from '../support/run-example.ts';

const runExample = await prepareExample('23-websocket-cluster', 'member');
const url = await createDatabase('websocket_cluster');
const storages = url === '' ? 'LevelDB' : 'LevelDB and PostgreSQL';

test(`members on ${storages} keep every call through kills, growth and a restore`, async () => {
  const { stdout } = await runExample('--postgres', url);
  const count = Number(/the cluster has each of the (\d+) confirmed/.exec(stdout)?.[1]);
  expect(count).toBeGreaterThanOrEqual(150);
  expect(stdout).toContain('the outbox has sent every receipt');
  expect(stdout).toContain(`the restored cluster has each of the ${count} confirmed orders once`);
  expect(Number(/the number (\d+)/.exec(stdout)?.[1])).toBeGreaterThan(1e9);
});
