import { copyFile, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { KeyTransaction } from 'coxswain/cluster';
import { describe, expect, test } from 'vitest';
import { checkWorkerOptions } from '../../src/cluster/options/check-options.ts';
import { ask, listen, until } from '../support/http/served.ts';
import { Bank } from '../support/open-cluster/bank.ts';
import { open, recordingLogger, tempFolder } from '../support/open-cluster/members.ts';

const token = '0123456789abcdef';
const machines = { bank: Bank };
const tokens = [{ name: 'shop', token, may: 'write', namespaces: ['flags', 'bank', 'services'] }];

/** A member behind a server that drops every connection while `door.member` is undefined. */
async function centre() {
  const member = await open({ data: ':memory:', machines, tokens });
  const door = { member };
  const { url } = await listen((request, response) => {
    if (door.member === undefined) response.destroy();
    else door.member.handler(request, response);
  });
  await member.ready();
  return { door, member, url, worker: (more) => open({ urls: url, token, machines, ...more }) };
}

describe.each(['member', 'worker'])('a %s from openCluster', (kind) => {
  async function opened() {
    const { member, worker } = await centre();
    const cluster = kind === 'member' ? member : await worker();
    await cluster.ready();
    return { cluster, member };
  }

  test('reads, writes, watches and follows keys', async () => {
    const { cluster, member } = await opened();
    await cluster.keys('flags').set('beta', 1);
    const [live, next] = [
      await cluster.live('flags'),
      cluster.keys('flags').watch({ key: 'beta' }).next(),
    ];
    expect(live.get('beta')).toBe(1);
    await member.keys('flags').set('beta', 2);
    expect((await next).value.versions).toMatchObject([{ content: 2 }]);
    await until(() => expect(live.get('beta')).toBe(2));
  });

  test('runs transactions beside another process, and hears of their keys', async () => {
    const { cluster, member } = await opened();
    const changes: (readonly string[])[] = [];
    (await cluster.live('bank')).on('change', (keys) => changes.push(keys));
    const move = async (tx: KeyTransaction) => {
      const moved = ((await tx.get<number>('bank', 'to')) ?? 0) + 1;
      tx.set('bank', 'from', -moved);
      tx.set('bank', 'to', moved);
      return moved;
    };
    const all = Array.from({ length: 40 }, (_, at) =>
      (at % 2 ? cluster : member).transaction(move),
    );
    expect(new Set(await Promise.all(all)).size).toBe(40);
    await until(() => expect(changes).toEqual(all.map(() => ['from', 'to'])));
  });

  test('takes locks, calls custom machines and runs jobs', async () => {
    const { cluster } = await opened();
    const pay = () => cluster.machines.bank.pay({ to: 'shop', cents: 5n });
    const paid = await Promise.all([1, 2, 3].map(() => cluster.locks.run('flags/pay', pay)));
    expect(paid.sort((a, b) => Number(a - b))).toEqual([5n, 10n, 15n]);
    const runs = new Set();
    cluster.every('flags/report', 200, (dueAt) => void runs.add(dueAt.getTime()));
    await until(() => expect(runs.size).toBeGreaterThan(1));
  });

  test('registers a service, and ends its watches when it closes', async () => {
    const { cluster, member } = await opened();
    const view = member.services.view('shop');
    await cluster.services.register({ service: 'shop', id: 'x', address: 'x:1' });
    await until(() => expect(view.nodes).toHaveLength(1));
    const next = cluster.keys('flags').watch({ prefix: '' }).next();
    await cluster.close();
    expect(await next).toMatchObject({ done: true });
  });
});

test('a worker starts from its cache file in an outage, and then catches up', async () => {
  const { door, member, worker } = await centre();
  const cache = join(tempFolder(), 'new', 'flags.json');
  const first = await worker();
  await first.live('flags', { cache });
  await member.keys('flags').set('beta', 'cached');
  await until(async () => expect(await readFile(cache, 'utf8')).toContain('beta'));
  expect((await stat(cache)).mode & 0o077).toBe(0);
  await first.close();
  door.member = undefined;
  await member.keys('flags').set('beta', 'new');
  const live = await (await worker()).live('flags', { cache, defaults: { beta: 'default' } });
  expect([live.get('beta'), live.state.source]).toEqual(['cached', 'cache']);
  door.member = member;
  await until(() => expect([live.get('beta'), live.state.source]).toEqual(['new', 'cluster']));
});

test('a stored cache opens, even one ahead of the cluster; a damaged one is reported', async () => {
  const { door, member, worker } = await centre();
  const [stored, damaged] = ['stored', 'damaged'].map((name) => join(tempFolder(), name));
  await copyFile(new URL('../released/live-cache-0.2.json', import.meta.url), stored);
  await writeFile(damaged, '{"format":1');
  door.member = undefined;
  const { lines, logger } = recordingLogger();
  const cluster = await worker({ logger });
  const [old, plain] = await Promise.all(
    [stored, damaged].map((cache) => cluster.live('flags', { cache, defaults: { beta: false } })),
  );
  expect([old.get('beta'), plain.get('beta'), plain.state.source]).toEqual([
    true,
    false,
    'defaults',
  ]);
  expect(lines.filter((line) => line.includes('cannot use its cache'))).toHaveLength(1);
  await member.keys('flags').set('gamma', true);
  door.member = member;
  await until(() => expect([...old, ...plain].flat()).toEqual(['gamma', true, 'gamma', true]));
  await cluster.close();
});

test('a wrong token fails ready and live, even with defaults', async () => {
  const { url, worker } = await centre();
  const cluster = await worker({ token: `${token}!` });
  const denied = { code: 'ERR_ACCESS_DENIED' };
  await expect(cluster.ready()).rejects.toMatchObject(denied);
  await expect(cluster.live('flags', { defaults: {} })).rejects.toMatchObject(denied);
  expect((await ask(url, 'GET /v1/keys/.cluster/members/x', { token })).status).toBe(403);
});

test('data or urls in code wins over the variables, and a worker refuses member options', () => {
  const urls = 'https://a.invalid';
  const variables = { COXSWAIN_URLS: urls, COXSWAIN_DATA: 'folder' };
  expect(checkWorkerOptions({ data: 'folder' }, variables)).toBeUndefined();
  expect(checkWorkerOptions({ urls }, variables).connect.urls).toBe(urls);
  expect(checkWorkerOptions({}, { COXSWAIN_URLS: urls }).connect.urls).toBe(urls);
  expect(() => checkWorkerOptions({}, variables)).toThrow(/remove COXSWAIN_DATA/);
  expect(() => checkWorkerOptions({ urls, members: 'a=b:1' }, {})).toThrow(/remove members/);
});

test('the transaction of a worker has the rights and the name of its token', async () => {
  const { member, worker } = await centre();
  const cluster = await worker();
  const mistakes = [
    (tx: KeyTransaction) => tx.get('secrets', 'a').catch(() => 'caught'),
    (tx: KeyTransaction) => tx.set('secrets', 'a', 1),
    (tx: KeyTransaction) => tx.delete('secrets', 'a'),
  ];
  for (const mistake of mistakes) {
    const failing = cluster.transaction((tx) => {
      tx.set('flags', 'a', 1);
      return mistake(tx);
    });
    await expect(failing).rejects.toMatchObject({ code: 'ERR_ACCESS_DENIED' });
  }
  const forged = cluster.keys('flags', { by: 'admin' });
  await cluster.transaction((tx) => tx.set(forged, 'a', 2), { by: 'admin' });
  expect(await member.keys('flags').history('a')).toMatchObject([
    { content: 2, createdBy: 'shop' },
  ]);
});
