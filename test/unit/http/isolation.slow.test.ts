// A client can harm neither another client nor the member, whatever it sends.
import { defineMachine, replayMachine } from 'coxswain';
import { KvClient } from 'coxswain/kv';
import { expect, test, vi } from 'vitest';
import { CLOSE, COMMAND, OPEN, QUERY } from '../../../src/http/protocol/index.ts';
import { ask, connected, sendCalls, served } from '../../support/http/served.ts';

const secret = (name) => `${name}-0123456789abcdef`;
const tokens = ['shop', 'blog'].map((name) => ({
  name,
  token: secret(name),
  may: 'write',
  namespaces: [name, 'shared'],
}));
const denied = { code: 'ERR_ACCESS_DENIED', outcome: 'not-applied' };
const range = (length) => Array.from({ length }, (_, at) => at);
const keysOf = async (url, name) =>
  new KvClient({
    proposer: await connected({ urls: url, token: secret(name) }),
    namespace: 'shared',
  });

test('a limited token uses its own session through any member, and no other session', async () => {
  const { leader, urls } = await served({ size: 3, handler: { tokens } });
  const as = (name, url, head, call) => sendCalls(url, [call], { token: secret(name), ...head });
  const [[, [session, proof]]] = await as('shop', urls[0], {}, [OPEN, 0]);
  const [[, [, ownProof]]] = await as('blog', urls[1], {}, [OPEN, 0]);
  const { index } = await leader.propose({ type: 'grant', ttlMs: 60_000 });
  const grant = [COMMAND, 1, { type: 'grant', ttlMs: 60_000 }];
  for (const tried of [undefined, ownProof, proof]) {
    for (const call of [grant, [CLOSE, 0]]) {
      const [[, error]] = await as('blog', urls[2], { index, session, proof: tried }, call);
      expect(error).toMatchObject({ code: 'ERR_SESSION_EXPIRED', outcome: 'not-applied' });
    }
  }
  const leases = new Set();
  for (const url of urls) {
    const [[, [result]]] = await as('shop', url, { index, session, proof }, grant);
    expect(result).toEqual({ ok: true, revision: 1, lease: expect.any(Number) });
    leases.add(result.lease);
  }
  expect(leases.size).toBe(1);
});

test('a lease without keys is closed to other limited tokens, also before it exists', async () => {
  const { leader, url } = await served({ handler: { tokens, token: secret('admin') } });
  const [shop, blog] = [await keysOf(url, 'shop'), await keysOf(url, 'blog')];
  const ofShop = await shop.grant(60_000);
  const ofMember = (await leader.propose({ type: 'grant', ttlMs: 60_000 })).result.lease;
  for (const lease of [ofShop, ofMember, ofMember + 100]) {
    await expect(blog.revoke(lease)).rejects.toMatchObject(denied);
    await expect(blog.renew(lease)).rejects.toMatchObject(denied);
    await expect(blog.set('k', 1, { lease })).rejects.toMatchObject(denied);
  }
  const client = await connected({ urls: url, token: secret('shop') });
  expect((await client.read({ type: 'lease', lease: ofShop })).lease).toEqual({ ttlMs: 60_000 });
  const locks = await ask(url, 'GET /v1/locks', { token: secret('admin') });
  expect(locks.json().locks).toEqual([]);
  await shop.set('k', 1, { lease: ofShop });
  await shop.renew(ofShop);
  await shop.revoke(ofShop);
  expect(await shop.get('k')).toBeUndefined();
  await shop.revoke(ofShop);
});

test('a member copies only one page of a long history, and a client gets all of it', async () => {
  const { cluster, leader, url } = await served();
  const own = new KvClient({ proposer: leader, namespace: 'app' });
  for (const _ of range(12)) await own.set('k', 'x'.repeat(900_000));
  const page = (await ask(url, 'GET /v1/history/app/k')).json();
  expect([page.versions.length, page.more]).toEqual([5, true]);
  const keys = new KvClient({ proposer: await connected({ urls: url }), namespace: 'app' });
  const numbers = async (options) => (await keys.history('k', options)).map((one) => one.version);
  expect(await numbers({ before: 12 })).toEqual([11, 10, 9, 8, 7, 6, 5, 4, 3, 2, 1]);
  expect(await numbers({ after: 2, limit: 7 })).toEqual([3, 4, 5, 6, 7, 8, 9]);

  const copies = vi.spyOn(cluster.machine('a'), 'queryPage');
  const query = [{ type: 'history', namespace: 'app', key: 'k', limit: 100 }];
  const replies = await sendCalls(
    url,
    range(200).map(() => [QUERY, 0, query]),
  );
  expect([replies.length, copies.mock.calls.length]).toEqual([200, 1]);
});

test('a limit that is not a whole number still limits a list', async () => {
  const { leader, url } = await served();
  const own = new KvClient({ proposer: leader, namespace: 'app' });
  await Promise.all(range(5).map((at) => own.set(`k${at}`, at)));
  const client = await connected({ urls: url });
  const page = await client.read({ type: 'list', namespace: 'app', prefix: '', limit: 1.5 });
  expect([page.versions.length, page.more]).toEqual([2, true]);
});

test('a call that understates the version of its command does not stop the members', async () => {
  const Old = defineMachine({ state: () => ({}), commands: {} });
  const Next = defineMachine({ previous: Old, state: () => ({}), commands: { fresh: () => 1 } });
  const stateMachine = (id) => replayMachine(id === 'c' ? Old : Next);
  const { cluster, url } = await served({ size: 3, stateMachine, isUpgrading: true });
  const client = await connected({ urls: url });
  await expect(client.propose(['fresh', 1, undefined])).rejects.toMatchObject({
    code: 'ERR_VERSION_UNSUPPORTED',
    outcome: 'not-applied',
  });
  expect(cluster.nodes.map((node) => node.status().running)).toEqual([true, true, true]);
});
