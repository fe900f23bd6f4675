import { createMemoryCluster } from 'coxswain';
import { exportKeys, importKeys } from 'coxswain/config';
import { changeSettings, KvClient, KvMachine } from 'coxswain/kv';
import { expect, onTestFinished, test, vi } from 'vitest';
import { compactHistory, listNamespaces, readSettings } from '../../../src/kv/index.ts';
import { ask, connected, served } from '../../support/http/served.ts';
import { setUp } from '../../support/kv/proposer.ts';

const content = Buffer.from('1');
const fileOf = (count, value = 1) =>
  JSON.stringify(Object.fromEntries(Array.from({ length: count }, (_, at) => [`k${at}`, value])));

async function shop(settings) {
  const { client, kv } = await setUp(settings);
  const keys = { proposer: client.proposer, namespace: 'n' };
  const load = (text, more) => importKeys({ ...keys, content: text, format: 'json', ...more });
  return { client, kv, keys, load, proposer: client.proposer };
}

test('namespaces are listed over pages, without empty and internal ones', async () => {
  const { kv, proposer } = await shop();
  const names = ['a', 'a-b', 'a.b', 'a0', '.mine', '__proto__', 'é'];
  for (let at = 0; at < 1100; at++) names.push(`n${at}`);
  for (const namespace of [...names, '.jobs', '.cluster', 'gone']) {
    kv.apply({ type: 'write', writes: ['x', 'y/z'].map((key) => ({ namespace, key, content })) });
  }
  await new KvClient({ proposer, namespace: 'gone' }).deletePrefix('');
  const listed = await listNamespaces(proposer);
  expect(listed.map(({ name }) => name).sort()).toEqual(names.sort());
  expect(listed[0]).toEqual({ name: '.mine', keys: 2 });
});

test('a token sees only its namespaces, whatever it asks for', async () => {
  const token = 'shop-0123456789abcdef';
  const tokens = [{ name: 'shop', token, may: 'read', namespaces: ['b', 'c', 'empty'] }];
  const { leader, url } = await served({ handler: { tokens } });
  for (const namespace of 'abcd') await new KvClient({ proposer: leader, namespace }).set('k', 1);
  const page = async (query) => (await ask(url, `GET /v1/namespaces${query}`, { token })).json();
  expect(await page('?limit=1')).toMatchObject({ namespaces: [{ name: 'b' }], more: true });
  expect(await page('?after=b')).toMatchObject({ namespaces: [{ name: 'c' }], more: false });
  const client = await connected({ urls: url, token });
  const asked = await client.read({ type: 'namespaces', limit: 9, only: ['a', 'c'] });
  expect(asked.namespaces).toEqual([{ name: 'c', keys: 1 }]);
});

test('compaction takes short steps, and so does a lower keepRevisions', async () => {
  const { client, load, proposer } = await shop();
  await load(fileOf(5000));
  await client.deletePrefix('');
  const propose = vi.spyOn(proposer, 'propose');
  await changeSettings(proposer, { keepRevisions: 5000 });
  expect(await compactHistory(proposer)).toEqual({
    oldestRevision: 10_000,
    historyBytes: 0,
    freedBytes: 5000 * 257,
  });
  const steps = propose.mock.calls.map(([{ revision, type }]) => revision ?? type);
  expect(steps).toEqual(['configure', 4096, 5000, 'configure', 9096, 10_000]);
  expect((await readSettings(proposer)).settings.keepRevisions).toBe(5000);
  await expect(compactHistory(proposer, { revision: 10_001 })).rejects.toThrow('not exist yet');
});

test('a much lower keepBytes is reached in steps, which keep the latest revisions', async () => {
  const { client, load, proposer } = await shop();
  await load(fileOf(12_000));
  await client.deletePrefix('');
  const propose = vi.spyOn(proposer, 'propose');
  await changeSettings(proposer, { keepBytes: 1_500_000 });
  const { historyBytes, oldestRevision } = await readSettings(proposer);
  expect(propose.mock.calls.filter(([{ type }]) => type === 'compact').length).toBeGreaterThan(2);
  expect(historyBytes).toBeLessThanOrEqual(1_500_000);
  expect(oldestRevision).toBeLessThan(21_000);
});

test('a key with ttlMs expires although it is the first write of a new cluster', async () => {
  const cluster = await createMemoryCluster({ stateMachine: () => KvMachine.create() });
  onTestFinished(() => cluster.close());
  const keys = new KvClient({ proposer: await cluster.leader(), namespace: 'n' });
  await keys.set('k', 1, { ttlMs: 1 });
  await expect.poll(() => keys.get('k'), { timeout: 20_000 }).toBeUndefined();
});

test('deleteMissing deletes under the prefix only, and a rollback undoes the import', async () => {
  const { client, keys, kv, load } = await shop();
  await load('{"app.a":1,"app.b":2,"other":3}');
  const before = await exportKeys(keys);
  const result = await load('{"a":5,"c":6}', {
    prefix: 'app.',
    overwrite: true,
    deleteMissing: true,
  });
  expect(result).toMatchObject({
    added: ['app.c'],
    deleted: ['app.b'],
    atomic: true,
    undoRevision: 3,
  });
  expect(kv.list()).toEqual(['app.a=5@2', 'app.c=6@1', 'other=3@1']);
  expect(await exportKeys({ ...keys, revision: 1 })).toBe(before);
  await expect(exportKeys({ ...keys, revision: 7 })).rejects.toThrow('not exist yet');
  await client.rollbackPrefix('app.', result.undoRevision);
  expect(await exportKeys(keys)).toBe(before);
});

test('an empty file deletes nothing without force', async () => {
  const { kv, load } = await shop();
  await load(fileOf(2));
  for (const [text, format] of [
    ['{}', 'json'],
    ['# none', 'env'],
    ['', 'yaml'],
  ]) {
    await expect(load(text, { format, deleteMissing: true })).rejects.toMatchObject({
      code: 'ERR_INVALID_OPTION',
    });
  }
  expect(kv.list()).toHaveLength(2);
  expect((await load('{}', { deleteMissing: true, force: true })).deleted).toEqual(['k0', 'k1']);
});

test.each([
  [1000, 1, false],
  [1000, 1000, true],
  [1500, 2999, false],
  [1500, 3000, true],
])(
  'an import of %i keys under keepRevisions %i foresees its undo',
  async (count, keepRevisions, works) => {
    const { client, kv, load } = await shop({ keepRevisions });
    let told = [];
    const onPlan = ({ undoShortages }) => {
      told = [kv.machine.revision, undoShortages.length === 0];
    };
    const { undoRevision } = await load(fileOf(count), { onPlan });
    expect(told).toEqual([0, works]);
    // The last transaction is always kept.
    await (works || client.set('k0', 2));
    const undone = await client.rollbackPrefix('', undoRevision).then(
      () => true,
      () => false,
    );
    expect(undone).toBe(works);
  },
);

test('the paths delete, roll back, import, export, compact and expire', async () => {
  const { url } = await served();
  const json = async (line, body, headers) => (await ask(url, line, { body, headers })).json();
  const status = async (line, body, headers) => (await ask(url, line, { body, headers })).status;
  expect(await json('POST /v1/import/a?format=yaml', 'x: 1\ny: 2')).toMatchObject({
    undoRevision: 0,
  });
  for (const line of ['a/', 'a', 'a/?prefix=&dryRun=yes', 'a/?prefix=&dry-run', 'a/x?ttl=1']) {
    expect(await status(`DELETE /v1/keys/${line}`), line).toBe(400);
  }
  expect(await json('DELETE /v1/keys/a/?prefix=&dryRun')).toMatchObject({
    deleted: 2,
    revision: 2,
  });
  expect(await status('DELETE /v1/keys/a/?prefix=', '', { 'if-match': '"1"' })).toBe(412);
  expect(await json('DELETE /v1/keys/a/?prefix=x', '', { 'if-match': '"2"' })).toMatchObject({
    deleted: 1,
  });
  expect(await json('GET /v1/export/a')).toEqual({ y: 2 });
  expect(await json('GET /v1/export/a?revision=2')).toEqual({ x: 1, y: 2 });
  expect(await json('GET /v1/keys/a/x?revision=2')).toBe(1);
  expect(await json('POST /v1/rollback/a/', '{"revision":2}')).toMatchObject({ created: 1 });
  expect(await json('POST /v1/settings', '{"keepVersions":3}')).toMatchObject({
    settings: { keepVersions: 3 },
  });
  expect(await json('POST /v1/compact')).toMatchObject({ oldestRevision: 4 });
  expect(await status('POST /v1/rollback/a/', '{"revision":2}')).toBe(410);
  expect(await status('POST /v1/import/a?format=yaml', `x: ${'1'.repeat(40_000)}`)).toBe(413);
  expect(await status('PUT /v1/keys/a/t?ttl=soon', '1')).toBe(400);
  expect(await status('PUT /v1/keys/a/t?ttl=1ms', '1')).toBe(200);
  await expect.poll(() => status('GET /v1/keys/a/t'), { timeout: 20_000 }).toBe(404);
});
