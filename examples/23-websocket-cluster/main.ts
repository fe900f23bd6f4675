// Members on WebSockets and LevelDB keep every order through kills, a new member and a restore.
// With `--postgres URL`, the logs of a and c are in that database, which must be empty.
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { openCluster } from 'coxswain/cluster';
import { recover } from 'coxswain/maintenance';
import { freePorts, Processes, until } from './processes.ts';
import { Shop } from './shop.ts';
import { storageOpener } from './storage.ts';

const FIRST = ['a', 'b', 'c'];
const ALL = [...FIRST, 'd'];
const PATIENTLY = { timeoutMs: 120_000 };

const { postgres } = parseArgs({ options: { postgres: { type: 'string' } } }).values;
const root = await mkdtemp(join(tmpdir(), 'websocket-cluster-'));
const processes = new Processes({ root, postgres, ports: await freePorts(ALL) });
const urls = ALL.map((id) => processes.urlOf(id));
const { token } = processes;
const worker = await openCluster({ urls, token, machines: { shop: Shop } });
const { shop } = worker.machines;
const confirmed = new Map<number, string>();
let isOrdering = true;

async function keepOrdering(customer: string): Promise<void> {
  for (let count = 1; isOrdering; count++) {
    const item = `${customer} ${count}`;
    confirmed.set(await shop.order(item, PATIENTLY), item);
    await setTimeout(10);
  }
}

async function ordersGoOn(event: string): Promise<void> {
  const wanted = confirmed.size + 50;
  await until('more orders are confirmed', () => confirmed.size >= wanted);
  console.log(`${event}: ${confirmed.size} orders are confirmed`);
}

async function killAndGrow(): Promise<void> {
  await ordersGoOn('three members have started');
  const headers = { authorization: `Bearer ${token}` };
  const status = await (await fetch(`${urls[0]}/v1/status`, { headers })).json();
  const { leader = 'a' } = status as { leader?: string };
  await processes.stop([leader], 'SIGKILL');
  await ordersGoOn(`the leader ${leader} was killed`);
  await processes.stop(FIRST, 'SIGKILL');
  await Promise.all(ALL.map((id) => processes.start('shop', id, ALL)));
  await ordersGoOn('all were killed and restarted, and d has joined');
  isOrdering = false;
}

async function checkOrders(where: string): Promise<void> {
  assert.deepEqual(new Map(await shop.orders(undefined, PATIENTLY)), confirmed);
  console.log(`${where} has each of the ${confirmed.size} confirmed orders once`);
}

async function restore(): Promise<void> {
  // A member that closes archives its last entries.
  await processes.stop(ALL, 'SIGTERM');
  await recover(join(root, 'shop', 'backups'), join(root, 'restored', 'a'), {
    cluster: 'restored',
    id: 'a',
    address: processes.addressOf('a'),
    openStorage: storageOpener(postgres, 'restored_a'),
  });
  await processes.start('restored', 'a', ['a']);
}

try {
  await Promise.all(FIRST.map((id) => processes.start('shop', id, FIRST)));
  // A real handler would send an email here.
  worker.consume('shop', 'receipt', async () => undefined);
  await Promise.all([killAndGrow(), ...['ann', 'bob', 'cy', 'di'].map(keepOrdering)]);
  await checkOrders('the cluster');
  await until('all receipts are sent', async () => (await shop.unsent(undefined, PATIENTLY)) === 0);
  console.log('the outbox has sent every receipt');
  await restore();
  await checkOrders('the restored cluster');
  console.log(`its next order has the number ${await shop.order('tea', PATIENTLY)}`);
} finally {
  isOrdering = false;
  await worker.close();
  await processes.stop(ALL, 'SIGKILL');
  await rm(root, { recursive: true });
}
