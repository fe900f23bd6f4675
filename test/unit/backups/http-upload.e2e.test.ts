// Scheduled backups to an object store over HTTP, which refuses, hangs and then works.
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { FileVersionStore } from 'coxswain/file';
import { KvClient } from 'coxswain/kv';
import { type BackupStore, recover, scheduleBackups, verify } from 'coxswain/maintenance';
import { ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { listOf, open, PATIENTLY, tempFolder } from '../../support/open-cluster/members.ts';

const OLD = 'shop_20190101T000000.000Z.backup';

async function objectStore() {
  const state = { mode: 'refuse', objects: new Map([[OLD, Buffer.of()]]), hanging: 0 };
  const server = createServer(async (request, response) => {
    const name = request.url?.slice(1) ?? '';
    if (request.method === 'GET') return response.end(JSON.stringify([...state.objects.keys()]));
    if (request.method === 'DELETE') return response.end(`${state.objects.delete(name)}`);
    // The whole body is read first, so that only the answer shows what became of it.
    const body = await buffer(request);
    if (state.mode === 'refuse') return response.writeHead(403).end();
    if (state.mode === 'work') return response.end(`${state.objects.set(name, body).size}`);
    state.hanging++;
    return response.on('close', () => state.hanging--);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const call = async (name: string, init: RequestInit) => {
    const { port } = server.address() as AddressInfo;
    const response = await fetch(`http://127.0.0.1:${port}/${name}`, init);
    if (!response.ok) throw new Error(`status ${response.status}`);
    return response.json();
  };
  const to: BackupStore = {
    put: (name, body, signal) => call(name, { method: 'PUT', body, duplex: 'half', signal }),
    list: (signal) => call('', { signal }),
    remove: (name, signal) => call(name, { method: 'DELETE', signal }),
  };
  return { state, to };
}

test('refused and hanging uploads do not count, and the next one can be recovered', async () => {
  const [{ state, to }, folder, clock] = [await objectStore(), tempFolder(), new ManualClock()];
  await using node = await FileVersionStore.open(join(folder, 'data'));
  const keys = new KvClient<string>({ proposer: node, namespace: 'shop' });
  const values = Array.from({ length: 20 }, () => randomBytes(50_000).toString('hex'));
  for (const [at, value] of values.entries()) await keys.set(`key-${at}`, value);
  const errors: string[] = [];
  const quiet = () => undefined;
  const error = ({ err }: { err: Error }) => errors.push(err.message);
  const logger = { debug: quiet, info: quiet, warn: quiet, error };
  const limits = { everyMs: 3_600_000, keep: 1, timeoutMs: 300_000 };
  const backups = scheduleBackups({ node, to, prefix: 'shop', clock, logger, ...limits });
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const running = backups.run(stop);
  await expect.poll(() => errors, PATIENTLY).toEqual(['status 403']);

  state.mode = 'hang';
  await clock.advance(60_000);
  await expect.poll(() => state.hanging, PATIENTLY).toBe(1);
  await clock.advance(300_000);
  expect(errors[1]).toMatch(/^the backup shop_.* took over 300000 ms$/);
  await expect.poll(() => state.hanging, PATIENTLY).toBe(0);
  expect([[...state.objects.keys()], backups.lastBackupAt]).toEqual([[OLD], Date.UTC(2019, 0)]);

  state.mode = 'work';
  await clock.advance(60_000);
  const name = 'shop_20200101T000700.000Z.backup';
  await expect.poll(() => [...state.objects.keys()], PATIENTLY).toEqual([name]);
  stop.abort();
  await running;

  const [file, member] = [join(folder, name), (await listOf('a'))('a')];
  writeFileSync(file, state.objects.get(name) ?? '');
  expect((await verify(file)).findings).toEqual([]);
  await recover(file, member.data, { cluster: 'again', ...member.members[0] });
  const again = (await open({ ...member, name: 'again' })).keys('shop');
  for (const [at, value] of values.entries()) {
    expect((await again.get(`key-${at}`))?.content).toBe(value);
  }
});
