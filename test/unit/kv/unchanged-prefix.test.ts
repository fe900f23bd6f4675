// Another write comes between the check of `ifRevision` and the first transaction.
import { importKeys } from 'coxswain/config';
import { KvClient } from 'coxswain/kv';
import { describe, expect, test } from 'vitest';
import { ask, connected, served } from '../../support/http/served.ts';
import { setUp } from '../../support/kv/proposer.ts';

const clientOf = (proposer, more = {}) => new KvClient({ proposer, namespace: 'n', ...more });
const importing = (proposer, ifRevision, content = '{ "min": 8 }') =>
  importKeys({
    proposer,
    namespace: 'n',
    prefix: 'db/',
    format: 'json',
    content,
    overwrite: true,
    ifRevision,
  });
const CALLS = {
  'an import': importing,
  'a rollback': (proposer, ifRevision) =>
    clientOf(proposer).rollbackPrefix('db/', 2, { ifRevision }),
  'a deletion': (proposer, ifRevision) => clientOf(proposer).deletePrefix('db/m', { ifRevision }),
};

/** `between` runs before the first proposal. */
async function raced(between) {
  const { client } = await setUp();
  const { proposer } = client;
  const other = clientOf(proposer, { by: 'ci' });
  await other.set('db/min', 1);
  await other.set('db/max', 10);
  const { revision } = await other.set('db/min', 2);
  let waiting = between;
  const propose = async (command) => {
    await waiting?.(other, proposer);
    waiting = undefined;
    return proposer.propose(command);
  };
  const min = async () => (await other.get('db/min'))?.content;
  return { min, revision, racing: { read: proposer.read, propose } };
}

describe.each(Object.entries(CALLS))('%s', (_, call) => {
  const reason = 'release 42';

  test.each([
    ['a new key', (keys) => keys.set('db/more', 1, { reason })],
    ['a changed key', (keys) => keys.set('db/max', 5, { reason })],
    ['a deleted key', (keys) => keys.delete('db/max', { reason })],
    [
      'a write that has left the change log',
      async (keys, proposer) => {
        const { revision } = await keys.set('db/more', 1, { reason });
        await proposer.propose({ type: 'compact', revision });
      },
    ],
  ])('writes nothing after %s, and names its author', async (_, between) => {
    const { min, racing, revision } = await raced(between);
    await expect(call(racing, revision)).rejects.toMatchObject({
      code: 'ERR_CONDITION',
      outcome: 'not-applied',
      message: expect.stringContaining('at revision 4 by ci (release 42)'),
    });
    expect(await min()).toBe(2);
  });

  test.each([false, true])(
    'passes writes outside its prefix, also compacted: %s',
    async (compacts) => {
      const { min, racing, revision } = await raced(async (keys, proposer) => {
        await keys.set('dc', 1);
        const { revision } = await clientOf(proposer, { namespace: 'n2' }).set('db/min', 1);
        if (compacts) await proposer.propose({ type: 'compact', revision });
      });
      await call(racing, revision);
      expect(await min()).not.toBe(2);
    },
  );

  test('names the author of a write before the call', async () => {
    const { racing } = await raced(undefined);
    await expect(call(racing, 2)).rejects.toThrow('at revision 3 by ci:');
  });
});

test('only the first of several transactions has the condition', async () => {
  const { racing, revision } = await raced(undefined);
  const file = JSON.stringify(Object.fromEntries(Array.from({ length: 1100 }, (_, at) => [at, 1])));
  expect(await importing(racing, revision, file)).toMatchObject({ atomic: false });
  const { deleted } = await clientOf(racing).deletePrefix('db/', { ifRevision: revision + 1100 });
  expect(deleted).toBe(1102);
});

test('the condition needs the permission to read its namespace', async () => {
  const token = 'shop-0123456789abcdef';
  const tokens = [{ name: 'shop', token, may: 'write', namespaces: ['n'] }];
  const { url } = await served({ handler: { tokens } });
  const client = await connected({ urls: url, token });
  const propose = (namespace) =>
    client.propose({
      type: 'write',
      writes: [{ namespace: 'n', key: 'k', content: Buffer.from('1') }],
      ifUnchanged: { namespace, prefix: '', revision: 0 },
    });
  await expect(propose('secrets')).rejects.toMatchObject({ code: 'ERR_ACCESS_DENIED' });
  expect((await ask(url, 'GET /v1/keys/n/k', { token })).status).toBe(404);
  expect((await propose('n')).result.ok).toBe(true);
});
