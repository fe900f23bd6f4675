// Processes on a WebSocket transport and a custom storage are killed under load, and restored.
import { expect, test } from 'vitest';
import { server } from '../support/databases/pair.ts';
import { createDatabase } from '../support/databases/postgres-url.ts';
import { prepareExample } from '../support/run-example.ts';

const runExample = await prepareExample('23-websocket-cluster', 'member');
const url = await createDatabase('websocket_cluster');

async function expectAllKept(...args: readonly string[]): Promise<void> {
  const { stdout } = await runExample(...args);
  const count = Number(/the cluster has each of the (\d+) confirmed/.exec(stdout)?.[1]);
  expect(count).toBeGreaterThanOrEqual(300);
  expect(stdout).toContain('the outbox has sent every receipt');
  expect(stdout).toContain(`the restored cluster has each of the ${count} confirmed orders once`);
  expect(Number(/the number (\d+)/.exec(stdout)?.[1])).toBeGreaterThan(1e9);
}

test.concurrent('members on LevelDB keep every call through kills, growth and a restore', () =>
  expectAllKept());

test.concurrent.skipIf(server === undefined)(
  'members on PostgreSQL keep every call through kills, growth and a restore',
  () => expectAllKept('--postgres', url),
);
