import { KvClient } from 'coxswain/kv';
import { expect, test, vi } from 'vitest';
import { proposerOf, setUp } from '../../support/kv/proposer.ts';

const conditional = expect.objectContaining({ code: 'ERR_CONDITION', outcome: 'not-applied' });

test('KvClient reads values as they were written', async () => {
  const { client } = await setUp();
  for (const value of [{ a: [1, null] }, 'text', 0, false, null]) {
    await client.set('key', value);
    expect((await client.get('key'))?.content).toEqual(value);
  }
  expect(await client.get('other')).toBeUndefined();
});

test('one of two writers with the same revision wins, and the other is told', async () => {
  const { client } = await setUp();
  const { revision } = await client.set('key', 1, { ifRevision: 0 });
  await client.set('key', 2, { ifRevision: revision });
  await expect(client.set('key', 3, { ifRevision: revision })).rejects.toEqual(conditional);
  await expect(client.update('none', 1)).rejects.toEqual(conditional);
  await expect(client.delete('none')).rejects.toEqual(conditional);
  await expect(client.set('key', 'x'.repeat(5_000_000))).rejects.toMatchObject({
    code: 'ERR_INVALID_OPTION',
    outcome: 'not-applied',
  });
  expect((await client.get('key'))?.content).toBe(2);
});

test('a list shows one revision, however many pages it needs', async () => {
  const { client, kv } = await setUp();
  for (let at = 0; at < 2500; at++) kv.write([{ key: `k${at}`, content: Buffer.from(`${at}`) }]);
  const seen: unknown[] = [];
  for await (const { content } of client.list('k')) {
    seen.push(content);
    // What is written meanwhile is not in it.
    if (seen.length % 500 === 1)
      kv.write([{ key: `k${9000 + seen.length}`, content: Buffer.from('0') }]);
  }
  expect(new Set(seen).size).toBe(2500);
  expect(seen).toHaveLength(2500);
});

test('a slow watcher sees each transaction once, complete and in order', async () => {
  const { client, kv } = await setUp();
  const changes = client.watch({ prefix: 'a' });
  const put = (...keys: string[]) =>
    kv.write(keys.map((key) => ({ key, content: Buffer.from(`"${key}"`) })));
  put('b');
  const first = changes.next();
  put('a1', 'b', 'a2');
  put('b');
  put('a1');
  const seen = [await first, await changes.next()].map(({ value }) => [
    value?.revision,
    value?.versions.map(({ key, version }) => `${key}@${version}`),
  ]);
  expect(seen).toEqual([
    [4, ['a1@1', 'a2@1']],
    [6, ['a1@2']],
  ]);
});

test('a change is decoded once for all watchers of a client', async () => {
  const { client: writer, kv } = await setUp();
  const decode = vi.fn((bytes: Uint8Array) => Buffer.from(bytes).toString());
  const codec = { encode: (text: string) => Buffer.from(text), decode };
  const options = { proposer: proposerOf(kv), machine: kv.machine, namespace: 'n', codec };
  const client = new KvClient<string>(options);
  const watchers = [{ key: 'a' }, { key: 'a' }, { prefix: '' }].map((what) => client.watch(what));
  for (const value of [1, 2]) {
    const events = watchers.map((each) => each.next());
    await writer.set('a', value);
    for (const event of await Promise.all(events)) {
      expect(event.value?.versions.map(({ content }) => content)).toEqual([`${value}`]);
    }
    expect(decode).toHaveBeenCalledTimes(value);
  }
});

test('a watch goes on after a revision, and fails if the changes were removed', async () => {
  const { client, kv } = await setUp({ keepRevisions: 10 });
  for (let at = 1; at <= 5; at++) kv.set('key', `${at}`);
  const { value } = await client.watch({ key: 'key' }, { after: 3 }).next();
  expect(value?.versions.map(({ version }) => version)).toEqual([4]);
  for (let at = 6; at <= 30; at++) kv.set('key', `${at}`);
  await expect(client.watch({ key: 'key' }, { after: 3 }).next()).rejects.toMatchObject({
    code: 'ERR_COMPACTED',
  });
});

test('a watcher of a quiet key is not left behind by writes to other keys', async () => {
  const { client, kv } = await setUp({ keepRevisions: 10 });
  const quiet = client.watch({ key: 'quiet' });
  const change = quiet.next();
  for (let at = 0; at < 100; at++) kv.set('loud', `${at}`);
  kv.set('quiet', '"at last"');
  expect((await change).value?.versions[0]?.content).toBe('at last');
});

test('a watcher learns its revision after many writes to other keys', async () => {
  const { client, kv } = await setUp();
  const mark = client.watch({ key: 'quiet' }).next();
  for (let at = 0; at < 10_001; at++) kv.set('loud', '1');
  expect((await mark).value).toEqual({ revision: 10_000, versions: [] });
});

test('an aborted watch ends, and leaves no waiter behind', async () => {
  const { client } = await setUp();
  const over = new AbortController();
  const next = client.watch({ key: 'key' }, { signal: over.signal }).next();
  over.abort();
  expect(await next).toEqual({ done: true, value: undefined });
});
