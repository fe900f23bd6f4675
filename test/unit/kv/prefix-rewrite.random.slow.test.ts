// `deletePrefix` and `rollbackPrefix`, on a machine without a cluster.
import { KvClient, proposeWrites } from 'coxswain/kv';
import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { howMany } from '../../support/how-many.ts';
import { setUp } from '../../support/kv/proposer.ts';

const nameOf = (at) => `k${String(at).padStart(5, '0')}`;
const valuesOf = async (keys, options) => {
  const all = {};
  for await (const { content, key } of keys.list('', options)) all[key] = content;
  return all;
};

function fill(kv, count, text = '1') {
  for (let from = 0; from < count; from += 1000) {
    const length = Math.min(1000, count - from);
    kv.write(
      Array.from({ length }, (_, at) => ({ key: nameOf(from + at), content: Buffer.from(text) })),
    );
  }
}

/** Calls `before` with the number of each proposal, ahead of it. */
function intercept(keys, before) {
  const { propose } = keys.proposer;
  let count = 0;
  return vi.spyOn(keys.proposer, 'propose').mockImplementation(async (...given) => {
    await before(++count);
    return propose(...given);
  });
}

test('a rollback gives the keys of any earlier revision, and can itself be undone', async () => {
  const step = fc.tuple(
    fc.constantFrom('a', 'a/', 'a/b', 'ab', 'b', 'é', '😀', '\uffff'),
    fc.nat(3),
  );
  const property = fc.property(
    fc.array(step, { maxLength: 30 }),
    fc.nat(),
    fc.constantFrom('', 'a', 'a/'),
    async (steps, choice, prefix) => {
      const { client, kv } = await setUp({ keepVersions: 1 });
      const states = [{}];
      for (const [key, value] of steps) {
        const { [key]: was, ...others } = states.at(-1);
        if (value > 0) await client.set(key, value);
        else if (was === undefined) continue;
        else await client.delete(key);
        states.push(value > 0 ? { ...others, [key]: value } : others);
      }
      const revision = choice % states.length;
      const part = (state, isInside) =>
        Object.entries(state).filter(([key]) => key.startsWith(prefix) === isInside);
      const wanted = [...part(states[revision], true), ...part(states.at(-1), false)];
      if (states.every((state) => part(state, true).length === 0)) {
        await expect(client.rollbackPrefix(prefix, revision)).rejects.toThrow('nor history');
        return;
      }
      const result = await client.rollbackPrefix(prefix, revision);
      expect(await valuesOf(client)).toEqual(Object.fromEntries(wanted));
      const written = result.created + result.changed + result.deleted;
      expect(kv.machine.revision).toBe(states.length - 1 + written);
      expect(await client.rollbackPrefix(prefix, revision)).not.toHaveProperty('undoRevision');
      if (written > 0) await client.rollbackPrefix(prefix, result.undoRevision);
      expect(await valuesOf(client)).toEqual(states.at(-1));
    },
  );
  await fc.assert(property, { numRuns: howMany(60, 5000) });
});

test('a deletion is one transaction, and spares other prefixes and namespaces', async () => {
  const { client, kv } = await setUp({}, { by: 'anna' });
  for (const key of ['a', 'b/c', 'b/d', 'b0']) await client.set(key, 1);
  const other = new KvClient({ proposer: client.proposer, namespace: 'nb' });
  await other.set('b/c', 1);
  const changes = ['b/c', 'b/d'].map((key) => ({ key, action: 'delete' }));
  expect(await client.deletePrefix('b/', { dryRun: true })).toMatchObject({ changes, deleted: 2 });
  expect(kv.machine.revision).toBe(5);
  const result = await client.deletePrefix('b/', { reason: 'tidy' });
  expect(result).toMatchObject({ atomic: true, deleted: 2, revision: 7, undoRevision: 5 });
  const { versions } = kv.machine.changeAfter(5, { name: 'n/', isPrefix: true });
  expect(versions).toMatchObject([{ createdBy: 'anna', reason: 'tidy' }, { key: 'b/d' }]);
  await client.deletePrefix('');
  expect([await valuesOf(client), await valuesOf(other)]).toEqual([{}, { 'b/c': 1 }]);
  await expect(client.deletePrefix()).rejects.toThrow('prefix is undefined');
});

test('a deletion goes through although others write and delete its keys meanwhile', async () => {
  const { client, kv } = await setUp();
  fill(kv, 3);
  intercept(client, () => {
    kv.set(nameOf(0), '2');
    kv.write([{ key: nameOf(1), delete: true }]);
  });
  expect(await client.deletePrefix('')).toMatchObject({ deleted: 2, undoRevision: 5 });
  expect(kv.list()).toEqual([]);
});

test('a deletion whose keys are all gone writes nothing', async () => {
  const { client, kv } = await setUp();
  fill(kv, 1);
  intercept(client, () => kv.write([{ key: nameOf(0), delete: true }]));
  const result = await client.deletePrefix('');
  expect([result.deleted, result.undoRevision, kv.machine.revision]).toEqual([0, undefined, 2]);
  expect((await kv.copy()).machine.digest()).toBe(kv.machine.digest());
});

test('a long deletion outlasts keepRevisions, and ends although new keys follow', async () => {
  const { client, kv } = await setUp({ keepRevisions: 10 });
  fill(kv, 5000);
  intercept(client, (count) => {
    kv.write(
      Array.from({ length: 1024 }, (_, at) => ({
        key: `z${count + 1000}-${at}`,
        content: Buffer.from('1'),
      })),
    );
  });
  const told = [];
  const onPlan = ({ atomic, undoShortages }) => told.push([atomic, undoShortages[0].setting]);
  await client.deletePrefix('', { onPlan, onProgress: (written) => told.push(written) });
  expect(told.slice(0, 3)).toEqual([[false, 'keepRevisions'], 1024, 2048]);
  expect(kv.list('k')).toEqual([]);
});

test('a rollback that stops midway says so, and a repetition completes it', async () => {
  const { client, kv } = await setUp();
  fill(kv, 2500);
  fill(kv, 3000, '2');
  const atomic = client.rollbackPrefix('', 2500, { atomic: true });
  await expect(atomic).rejects.toMatchObject({ code: 'ERR_COMMAND_TOO_LARGE' });
  const spy = intercept(client, (count) => count === 2 && client.get('', { signal: 1 }));
  await expect(client.rollbackPrefix('', 2500)).rejects.toMatchObject({
    outcome: 'unknown',
    message: expect.stringMatching(/1024 of 3000 keys were written.* back to revision 5500/),
  });
  spy.mockRestore();
  const result = await client.rollbackPrefix('', 2500);
  expect(result).toMatchObject({ changed: 1476, deleted: 500, unchanged: 1024, more: true });
  expect(await valuesOf(client)).toEqual(await valuesOf(client, { revision: 2500 }));
});

test.each([
  ['keepRevisions', 3999, 4000, /--keep-revisions 5000/],
  ['keepBytes', 1_027_999, 1_028_000, /--keep-bytes 1300000/],
])('a rollback that %s would cut off writes nothing', async (setting, low, enough, advice) => {
  const { client, kv } = await setUp({ [setting]: low });
  fill(kv, 2000);
  fill(kv, 2000, '2');
  await expect(client.rollbackPrefix('', 2000)).rejects.toMatchObject({
    code: 'ERR_COMPACTED',
    outcome: 'not-applied',
    message: expect.stringMatching(advice),
  });
  expect(kv.machine.revision).toBe(4000);
  kv.apply({ type: 'configure', settings: { [setting]: enough } });
  expect(await client.rollbackPrefix('', 2000)).toMatchObject({ changed: 2000 });
  expect(await client.rollbackPrefix('', 2000)).toMatchObject({ unchanged: 2000 });
});

test('a rollback that maxBytes would stop midway writes nothing', async () => {
  const { client, kv } = await setUp();
  fill(kv, 2000);
  await client.deletePrefix('');
  kv.apply({ type: 'configure', settings: { maxBytes: 1500 * 257 } });
  await expect(client.rollbackPrefix('', 2000)).rejects.toMatchObject({
    code: 'ERR_QUOTA_EXCEEDED',
  });
  expect(kv.list()).toEqual([]);
});

test('ifRevision refuses a later write under the prefix, also during the call', async () => {
  const { client, kv } = await setUp();
  for (const key of ['a', 'a', 'b', 'c']) await client.set(key, kv.machine.revision);
  const { revision: ifRevision } = await client.rollbackPrefix('', 1, { dryRun: true });
  await client.delete('c');
  const refusal = { code: 'ERR_CONDITION', outcome: 'not-applied' };
  await expect(client.rollbackPrefix('', 1, { ifRevision })).rejects.toMatchObject(refusal);
  intercept(client, () => kv.set('a', '9'));
  await expect(client.rollbackPrefix('', 1, { ifRevision: 5 })).rejects.toMatchObject(refusal);
  expect(await valuesOf(client)).toEqual({ a: 9, b: 2 });
});

test('a rollback takes a transaction whole, and needs a stored revision', async () => {
  const { client, kv } = await setUp();
  const writes = ['a', 'b'].map((key) => ({ namespace: 'n', key, content: Buffer.from('1') }));
  await proposeWrites(client.proposer, { writes });
  await client.deletePrefix('');
  await client.rollbackPrefix('', 1);
  expect(await valuesOf(client)).toEqual({ a: 1, b: 1 });
  await expect(client.rollbackPrefix('', 7)).rejects.toThrow('does not exist yet');
  kv.apply({ type: 'compact', revision: 4 });
  await expect(client.rollbackPrefix('', 2)).rejects.toMatchObject({ code: 'ERR_COMPACTED' });
});

test('a rollback does not make an expired key permanent', async () => {
  const { client, kv } = await setUp();
  await client.set('timed', 1, { ttlMs: 50 });
  await client.set('leased', 1, { lease: await client.grant(50) });
  await client.set('renewed', 1, { ttlMs: 50 });
  await client.set('renewed', 1);
  kv.timeMs += 51;
  kv.tick();
  expect(await client.rollbackPrefix('', 4)).toMatchObject({ created: 0, expired: 2 });
  expect(await valuesOf(client)).toEqual({ renewed: 1 });
  await expect(client.delete('renewed', { ttlMs: 1 })).rejects.toThrow('ttlMs');
});

test('a rollback does not revive a key that was written again before it expired', async () => {
  const { client, kv } = await setUp();
  const lease = await client.grant(50);
  const lives = { prolonged: { ttlMs: 50 }, leased: { lease }, again: { ttlMs: 50 } };
  for (const [key, life] of Object.entries(lives)) await client.set(key, 1, life);
  await client.set('returned', 1, { ttlMs: 50 });
  await client.set('permanent', 1);
  await client.delete('again');
  for (const [key, life] of Object.entries(lives)) await client.set(key, 2, life);
  for (const key of ['returned', 'permanent']) await client.set(key, 2, { ttlMs: 50 });
  kv.timeMs += 51;
  kv.tick();
  await client.set('returned', 3, { ttlMs: 50 });
  await client.set('permanent', 3);
  expect(await client.rollbackPrefix('', 5)).toMatchObject({ created: 0, expired: 3, deleted: 1 });
  expect(await valuesOf(client)).toEqual({ permanent: 1 });
});

test('one query compares a bounded number of keys', async () => {
  const { kv } = await setUp();
  fill(kv, 5000);
  const { changes } = kv.machine.query({
    type: 'changes',
    namespace: 'n',
    prefix: '',
    since: 5000,
  });
  expect(changes).toMatchObject({ keys: [], unchanged: 4096, after: nameOf(4095) });
});
