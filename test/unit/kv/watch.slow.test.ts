// How a watch begins, and how it ends: nobody is left waiting, and nothing is held for those who
// have gone.
import { Readable } from 'node:stream';
import { createMemoryCluster } from 'coxswain';
import { KvClient, KvMachine, type KvProposer, type KvQuery } from 'coxswain/kv';
import { expect, test } from 'vitest';
import { TestMachine } from '../../support/kv/machine.ts';
import { proposerOf, setUp } from '../../support/kv/proposer.ts';

const done = { done: true, value: undefined };

test('return() ends a waiting watch, and the machine forgets it', async () => {
  const { kv } = await setUp();
  let waiting = 0;
  const machine = {
    revision: 0,
    changeAfter: kv.machine.changeAfter.bind(kv.machine),
    onChange: (...watched: Parameters<KvMachine['onChange']>) => {
      waiting++;
      const cancel = kv.machine.onChange(...watched);
      return () => {
        waiting--;
        cancel();
      };
    },
  };
  const client = new KvClient({ proposer: proposerOf(kv), namespace: 'n', machine });
  const watches = Array.from({ length: 100 }, () => client.watch({ key: 'a' }));
  const asked = watches.flatMap((watch) => [watch.next(), watch.next()]);
  expect(waiting).toBe(100);
  for (const watch of watches) expect(await watch.return()).toEqual(done);
  expect(waiting).toBe(0);
  for (const next of asked) expect(await next).toEqual(done);
  expect(await watches[0]?.next()).toEqual(done);
});

test('a watch that was left, or never read, yields nothing more', async () => {
  const { client, kv } = await setUp();
  const watch = client.watch({ key: 'a' });
  await watch.return();
  kv.set('a', '1');
  expect(await watch.next()).toEqual(done);
  for await (const { versions } of client.watch({ key: 'a' }, { after: 0 })) {
    expect(versions).toHaveLength(1);
    break;
  }
});

test('concurrent calls of next() are answered in order', async () => {
  const { client, kv } = await setUp();
  const watch = client.watch({ key: 'a' });
  const asked = [watch.next(), watch.next(), watch.next()];
  for (const text of ['1', '2', '3']) kv.set('a', text);
  const seen = (await Promise.all(asked)).map(({ value }) => value?.versions[0]?.content);
  expect(seen).toEqual([1, 2, 3]);
});

test('a watch ends when its member closes, after all applied changes', async () => {
  const machine = await KvMachine.create();
  const cluster = await createMemoryCluster({ size: 1, stateMachine: () => machine });
  const client = new KvClient({ proposer: await cluster.leader(), machine, namespace: 'n' });
  const [waits, isBusy] = [client.watch({ key: 'a' }), client.watch({ key: 'b' })];
  const next = waits.next();
  await client.set('b', 1);
  await cluster.close();
  expect(await next).toEqual(done);
  expect((await isBusy.next()).value?.versions[0]?.content).toBe(1);
  expect(await isBusy.next()).toEqual(done);
  // Whoever begins anew, in a loop, has to notice.
  await expect(client.watch({ key: 'a' }).next()).rejects.toMatchObject({ code: 'ERR_CLOSED' });
});

test('a watch fails with the error that stopped its member', async () => {
  const { client, kv } = await setUp();
  const next = client.watch({ key: 'a' }).next();
  const fault = new Error('the disk is gone');
  kv.machine.memberEnded(fault);
  await expect(next).rejects.toBe(fault);
});

test('a listener that throws does not keep changes from others', async () => {
  const { client, kv } = await setUp();
  const thrown: unknown[] = [];
  const before = process.listeners('uncaughtException');
  process.removeAllListeners('uncaughtException');
  process.once('uncaughtException', (error) => thrown.push(error));
  kv.machine.onChange({ name: 'n/a', isPrefix: false }, () => {
    throw new Error('of the listener');
  });
  const next = client.watch({ key: 'a' }).next();
  expect(kv.set('a', '1')).toMatchObject({ ok: true });
  expect((await next).value?.versions).toHaveLength(1);
  await new Promise(setImmediate);
  for (const listener of before) process.on('uncaughtException', listener);
  expect(thrown).toEqual([new Error('of the listener')]);
});

test('a watch with initial events has no gap and no repetition', async () => {
  const { client, kv } = await setUp();
  for (let at = 0; at < 2500; at++) kv.set(`k${10_000 + at}`, `${at}`);
  const state = new Map<string, unknown>();
  let writes = 0;
  let revision = 0;
  for await (const event of client.watch({ prefix: 'k' }, { sendInitialEvents: true })) {
    for (const { content, deleted, key, version } of event.versions) {
      if (event.isInitial) expect([state.has(key), version]).toEqual([false, 1]);
      if (deleted) state.delete(key);
      else state.set(key, content);
    }
    if (event.isInitial && event.revision > 0) revision = event.revision;
    if (writes === 5) break;
    // Written while the state is read, and afterwards: behind, before and at what was read.
    writes++;
    kv.write([
      { key: 'k10000', content: Buffer.from(`${writes}`) },
      { key: `k1${writes}`, content: Buffer.from('"new"') },
      { key: `k1249${writes}` },
    ]);
  }
  expect(revision).toBe(2500);
  for (;;) {
    const { value } = await client.watch({ prefix: 'k' }, { after: revision }).next();
    if (value === undefined) break;
    for (const { content, deleted, key } of value.versions) {
      if (deleted) state.delete(key);
      else state.set(key, content);
    }
    revision = value.revision;
    if (revision === kv.machine.revision) break;
  }
  const now = new Map<string, unknown>();
  for await (const { content, key } of client.list('k')) now.set(key, content);
  expect(state).toEqual(now);
});

test('the initial events of one key, or of none, end with their revision', async () => {
  const { client, kv } = await setUp();
  kv.set('b', '1');
  const options = { sendInitialEvents: true };
  const first = async (key: string) => (await client.watch({ key }, options).next()).value;
  expect(await first('a')).toEqual({ revision: 1, versions: [], isInitial: true });
  expect(await first('b')).toMatchObject({ revision: 1, versions: [{ content: 1 }] });
  const empty = client.watch({ prefix: 'x' }, options);
  expect((await empty.next()).value).toEqual({ revision: 1, versions: [], isInitial: true });
});

test('a watch can go on from the revision of a list', async () => {
  const { client, kv } = await setUp();
  kv.set('a', '1');
  const list = client.list();
  expect(await list.revision()).toBe(1);
  kv.set('a', '2');
  const seen: unknown[] = [];
  for await (const { content } of list) seen.push(content);
  const changes = client.watch({ key: 'a' }, { after: await list.revision() });
  seen.push((await changes.next()).value?.versions[0]?.content);
  expect(seen).toEqual([1, 2]);
  expect(await client.list('', { revision: 1 }).revision()).toBe(1);
  await expect(client.list('', { revision: 3 }).revision()).rejects.toThrow('does not exist yet');
});

test('long values are read a few at a time', async () => {
  const { kv } = await setUp();
  for (let at = 0; at < 250; at++) kv.set(`k${at}`, JSON.stringify('x'.repeat(500_000)));
  const limits: number[] = [];
  const proposer: KvProposer = {
    ...proposerOf(kv),
    read: async (query: KvQuery) => {
      if (query.type !== 'get') limits.push(query.limit);
      return kv.machine.query(query);
    },
  };
  let count = 0;
  for await (const _ of new KvClient({ proposer, namespace: 'n' }).list()) count++;
  expect(count).toBe(250);
  expect(limits.slice(0, 3)).toEqual([100, 8, 8]);
});

test('return() ends a list and a watch whose member does not answer', async () => {
  const { kv } = await setUp();
  const signals: (AbortSignal | undefined)[] = [];
  const proposer: KvProposer = {
    ...proposerOf(kv),
    read: (_query, options) => {
      signals.push(options?.signal);
      return new Promise((_resolve, reject) => {
        options?.signal?.addEventListener('abort', () => reject(new Error('aborted')));
      });
    },
  };
  const client = new KvClient({ proposer, machine: kv.machine, namespace: 'n' });
  for (const each of [client.list(), client.watch({ prefix: '' }, { sendInitialEvents: true })]) {
    const next = each.next();
    await new Promise(setImmediate);
    expect(await each.return()).toEqual(done);
    expect(await next).toEqual(done);
  }
  expect(signals.map((signal) => signal?.aborted)).toEqual([true, true]);
  const over = new AbortController();
  const next = client.list('', { signal: over.signal }).next();
  over.abort();
  await expect(next).rejects.toThrow('aborted');
});

test('a machine that is behind the initial events catches up silently', async () => {
  const [ahead, behind] = [await setUp(), await setUp()];
  for (const text of ['1', '2', '3']) ahead.kv.set('a', text);
  const { machine } = behind.kv;
  const client = new KvClient({ proposer: proposerOf(ahead.kv), machine, namespace: 'n' });
  const watch = client.watch({ key: 'a' }, { sendInitialEvents: true });
  expect((await watch.next()).value).toMatchObject({ revision: 3, versions: [{ content: 3 }] });
  const next = watch.next();
  for (const text of ['1', '2', '3', '4']) {
    behind.kv.set('a', text);
    await new Promise(setImmediate);
  }
  expect((await next).value).toMatchObject({ revision: 4, versions: [{ content: 4 }] });
});

test('a watch gives its codec aligned bytes, which are not the stored ones', async () => {
  const site = await TestMachine.create();
  const codec = {
    returnsCopies: true,
    encode: (numbers) => new Uint8Array(Float32Array.from(numbers).buffer),
    decode: ({ buffer, byteOffset, length }) => {
      const numbers = new Float32Array(buffer, byteOffset, length / 4);
      return Array.from(numbers.reverse());
    },
  };
  const keys = new KvClient({
    proposer: proposerOf(site),
    machine: site.machine,
    namespace: 'n',
    codec,
  });
  const changes = keys.watch({ prefix: '' });
  for (const key of ['a', 'ab']) {
    await keys.set(key, [1, 2]);
    expect((await changes.next()).value.versions[0].content).toEqual([2, 1]);
    expect((await keys.get(key)).content).toEqual([2, 1]);
  }
});

test('a waiting watch gets the changes that its member receives in a snapshot', async () => {
  const site = await TestMachine.create();
  const leader = await site.copy();
  const woken: number[] = [];
  site.machine.onChange({ name: 'n/a', isPrefix: false }, (seen) => woken.push(seen));
  leader.set('a', '1');
  await site.machine.restore(Readable.from(leader.machine.snapshot()));
  expect(woken).toEqual([0]);
  expect(site.machine.changeAfter(0, { name: 'n/a', isPrefix: false })?.revision).toBe(1);
});
