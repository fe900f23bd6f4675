import { expect, test } from 'vitest';
import { loadKeysView } from '../../../../src/inspector/page/edit/api-views.ts';
import { page } from '../../../support/inspector/edits.ts';

test('the editor lists numbers with all digits, and only what the token may read', async () => {
  const { api, curl, put } = await page();
  const text = '{"value":[1.0,12345678901234567890],"a":"\\"value\\":"}';
  await put('"value":', text);
  await curl('PUT /v1/keys/vault/k', '1');
  const view = (place) => loadKeysView(api, new URLSearchParams(place));
  expect((await view({ namespace: 'shop' })).items).toMatchObject([{ key: '"value":', text }]);
  expect((await view({})).items).toEqual([{ name: 'shop', keys: 1 }]);
  expect((await view({ prefix: 'shop' })).items).toHaveLength(1);
  expect((await view({ prefix: 'r' })).items).toEqual([]);
  await expect(view({ namespace: 'vault' })).rejects.toThrow('no permissions');
});

test('the editor knows that a key ends with a lease or a TTL', async () => {
  const { begin, cluster, put } = await page();
  const { lease } = (await cluster.node.propose({ type: 'grant', ttlMs: 60_000 })).result;
  const write = { namespace: 'shop', content: Buffer.from('1'), contentType: 'application/json' };
  const writes = [
    { ...write, key: 'leased', lease },
    { ...write, key: 'timed', keepMs: 60_000 },
  ];
  await cluster.node.propose({ type: 'write', writes });
  await put('plain', '1');
  const edits = await Promise.all(['leased', 'timed', 'plain'].map((key) => begin('change', key)));
  expect(edits.map(({ base }) => [base.lease, base.expiresAt - base.createdAt >= 60_000])).toEqual([
    [lease, false],
    [undefined, true],
    [undefined, false],
  ]);
});
