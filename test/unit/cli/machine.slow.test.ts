// The commands `machine …` and their paths, on a member with tokens.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { CoxswainError, defineMachine, LargeMap } from 'coxswain';
import { connect } from 'coxswain/client';
import { expect, onTestFinished, test, vi } from 'vitest';
import { patchOf } from '../../released/patches.ts';
import { start } from '../../support/cli.ts';
import { Office } from '../../support/cluster/office.ts';
import type { Untyped } from '../../support/defined/bank.ts';
import { fetchSigned } from '../../support/http/own-token.ts';
import { open, PATIENTLY, tempFolder } from '../../support/open-cluster/members.ts';
import { mounted } from '../../support/open-cluster/shared.ts';

const tokens = (['admin', 'write', 'read'] as const).map((may) => {
  return { name: `${may}-user`, token: may.repeat(4), may };
});
const PATCH = { path: 'count', old: 1, value: 2, reason: 'why' };

async function served(options: object = { tokens }) {
  const member: Untyped = await open({ data: ':memory:', machines: { shop: Office }, ...options });
  const url = String(await mounted(member.handler)).replace(/\/$/, '');
  await member.machines.shop.get('count');
  const cli = (name, ...more) =>
    start(['machine', name, 'shop', ...more, '--url', url, '--token', 'admin'.repeat(4)]).ended;
  const send = (part, may, body?, headers = {}) =>
    fetchSigned(`${url}/v1/machine-data/shop/${part}`, {
      method: body === undefined ? 'GET' : 'POST',
      headers: { ...(may && { authorization: `Bearer ${may.repeat(4)}` }), ...headers },
      body: typeof body === 'object' ? JSON.stringify(body) : body,
    });
  return { cli, member, send, shop: member.machines.shop, url };
}

test('an operator finds a booking, patches it, lists the patch and undoes it', async () => {
  const { cli, shop } = await served();
  expect((await cli('get')).out).toMatch(/bookings +LargeMap +\(size 1\)/);
  const found = await cli('get', 'bookings', '--index', 'email', '--equals', '"ann"');
  expect(found.out).toMatch(/bookings\/4711 +object +\{"email":"ann"/);
  const search = (value) => cli('get', 'bookings', '--index', 'email', '--equals', value);
  expect((await search('ann')).out).toBe(found.out);
  expect((await search('"ann')).code).toBe(2);
  const { out: old } = await cli('get', 'bookings/4711/cents');
  const patch = (value) =>
    cli('patch', 'bookings/4711/cents', value, '--old', old, '--reason', 'a\u001bb');
  expect(await patch('90')).toMatchObject({
    code: 2,
    complaint: expect.stringContaining('from bigint to number'),
  });
  expect((await patch('{"$bigint":"90"}')).out).toContain('patch 1 was applied');
  expect((await patch('{"$bigint":"91"}')).code).toBe(1);
  expect(await shop.find('ann')).toMatchObject([['4711', { cents: 90n }]]);
  const { out: list } = await cli('patches');
  expect(list).toMatch(/admin-user +bookings\/4711\/cents +\{"\$bigint":"900"\}/);
  expect(list).not.toContain('\u001b');
  expect((await cli('undo', '1', '--reason', 'back')).code).toBe(0);
  expect(await shop.find('ann')).toMatchObject([['4711', { cents: 900n }]]);
});

test('violations are listed across pages and tables, and a patch must repair its row', async () => {
  const rows = Array.from({ length: 5100 }, (_, at) => [`k${at}`, at % 5000 === 0 ? -1 : 1]);
  const isPositive = (row, { kind }) => kind === 'command' || row > 0;
  const shop = defineMachine({
    transactional: true,
    state: () => ({ large: new LargeMap(), list: [1, -1, -1], count: -1 }),
    constraints: { large: isPositive, list: isPositive, count: isPositive },
    commands: { get: (state) => void Object.assign(state, { large: new LargeMap(rows) }) },
  });
  const { cli } = await served({ tokens, machines: { shop } });
  const list = async (...flags) => JSON.parse((await cli('violations', '--json', ...flags)).out);
  const first = await list('--limit', '3');
  const pages = [first, await list('--cursor', first.next)];
  expect(pages.map(({ entries }) => entries.map(({ path }) => path))).toEqual([
    ['large/k0', 'large/k5000', 'list/1'],
    ['list/2', 'count'],
  ]);
  for (const path of ['large/k0', 'list/1', 'count']) {
    const patch = (value) => cli('patch', path, value, '--old=-1', '--reason', 'repair');
    expect(await patch('0')).toMatchObject({
      code: 1,
      complaint: expect.stringMatching(/the constraint "\w+" refuses/),
    });
    expect((await patch('2')).code).toBe(0);
  }
  expect((await cli('violations')).out).toMatch(/^PATH.*\nlarge\/k5000 .*false\nlist\/2 .*\n$/);
});

test('a call takes and gives typed JSON, and a long number is not rounded', async () => {
  const { cli, shop } = await served();
  await cli('call', 'put', '["when",[{"$set":[{"$date":"2030-01-31T00:00:00Z"}]}]]');
  expect(await shop.get('when')).toEqual([new Set([new Date('2030-01-31')])]);
  const { out } = await cli('call', 'get', '"seats"', '--json');
  expect(JSON.parse(out)).toEqual({ result: { $map: [[12, 'ann']] } });
  const long = await cli('patch', 'count', '9007199254740993', '--old', '1', '--reason', 'x');
  expect(long.complaint).toContain('cannot hold the number');
});

test('timers and messages are listed in pages, exported, and a dead one is retried', async () => {
  const { cli, member, send, shop } = await served();
  for (const hours of [3, 1, 2]) await shop.remind(hours * 3_600_000);
  const first = await (await send('timers?limit=2', 'admin')).json();
  const second = await (await send(`timers?cursor=${first.next}`, 'admin')).json();
  expect([first, second].map(({ entries }) => entries.map(({ id }) => id))).toEqual([[2, 3], [1]]);
  expect(new Date(first.entries[0].dueMs).getUTCFullYear()).toBeGreaterThan(2020);
  const id = await shop.send(5n);
  const consumer = member.consume('shop', 'mail', () => Promise.reject(new Error('down')));
  await vi.waitFor(async () => expect((await cli('messages')).out).toContain('dead'), PATIENTLY);
  await consumer.stop();
  const to = join(tempFolder(), 'shop.jsonl');
  expect((await cli('export', '--to', to)).code).toBe(0);
  expect(readFileSync(to, 'utf8')).toMatch(
    /"path":"bookings\/4711".*"timer":.*"state":"dead".*"end":true/s,
  );
  expect((await send('messages', 'admin', { retry: id })).status).toBe(200);
  expect((await send('messages', 'admin', { retry: id })).status).toBe(409);
  expect((await (await send('messages?state=pending', 'admin')).json()).entries).toMatchObject([
    { id, value: { $bigint: '5' } },
  ]);
  expect((await send('messages', 'admin', { retry: id, cancel: id })).status).toBe(400);
  expect(await (await send('messages', 'admin', { cancel: id })).json()).toEqual({ cancelled: 1 });
  expect((await send('messages', 'admin', { cancel: id })).status).toBe(409);
});

test('a token that is not an admin’s sees nothing, and cannot log a patch as a call', async () => {
  const { send, shop, url } = await served();
  for (const may of ['write', 'read']) {
    for (const part of [
      'state',
      'export',
      'timers',
      'messages',
      'patches',
      'violations',
      'unknown',
    ]) {
      expect((await send(part, may)).status).toBe(403);
    }
    expect((await send('patches', may, PATCH)).status).toBe(403);
  }
  const client = await connect({ urls: [url], token: 'write'.repeat(4) });
  onTestFinished(() => client.close());
  const call = patchOf({ path: 'count', old: '1', value: '2' });
  const smuggled = client.propose({ type: 'machine', machine: 'shop', call } as never);
  await expect(smuggled).rejects.toMatchObject({ code: 'ERR_ACCESS_DENIED' });
  expect(await shop.get('count')).toBe(1);
});

test('the generated token reads and patches, under the name admin', async () => {
  const { send } = await served({});
  expect(await (await send('state?path=count', undefined)).json()).toMatchObject({ value: 1 });
  expect((await send('patches', undefined, PATCH)).status).toBe(200);
  expect(await (await send('patches', undefined)).text()).toContain('"by":"admin"');
});

test.each([
  { ...PATCH, old: undefined },
  { ...PATCH, value: undefined },
  { ...PATCH, delete: true },
  { ...PATCH, by: 'somebody else' },
  { ...PATCH, undo: 1 },
  { ...PATCH, reason: undefined },
  { ...PATCH, path: 7 },
  `{"path":"count","old":1,"reason":"x","value":${'['.repeat(20_000)}${']'.repeat(20_000)}}`,
])('the malformed patch %# is refused', async (body) => {
  const { send, shop } = await served();
  expect((await send('patches', 'admin', body)).status).toBe(400);
  expect(await shop.get('count')).toBe(1);
});

test('a call shows what its command or query has thrown', async () => {
  const { cli } = await served();
  const threw = (pattern) => ({ code: 2, complaint: expect.stringMatching(pattern) });
  expect(await cli('call', 'put', '1')).toMatchObject(threw(/command ran, and threw TypeError: /));
  const query = await cli('call', 'get', '{"$dictionary":{}}');
  expect(query).toMatchObject(threw(/query threw TypeError: Cannot convert/));
});

test('an argument that is not intact JSON is refused with its own cause', async () => {
  const { cli, send, shop } = await served();
  for (const [value, cause] of [
    ['word', 'put a string in double quotes'],
    ['{"a":1,}', 'line 1, column 7: Remove the comma'],
    ['{\n// why\n"a":1}', 'line 2, column 1: JSON has no comments'],
    ['@value.json', '$(cat FILE)'],
    ['"M\ufffdller"', 'not UTF-8'],
    ['{"a":1,"\\u0061":2}', 'twice'],
  ]) {
    expect((await cli('patch', 'x', value, '--new', '--reason', 'x')).complaint).toContain(cause);
  }
  const twice = '{"path":"x","new":true,"reason":"x","value":{"a":1,"a":2}}';
  expect(await (await send('patches', 'admin', twice)).text()).toContain('occurs twice');
  await cli('call', 'put', '\ufeff["x","M\\ufffdller"]\r');
  await cli('patch', 'x', '"Müller"', '--old', '"M\ufffdller"', '--reason', 'x');
  expect(await shop.get('x')).toBe('Müller');
});

test('an operator passes the guard of an item', async () => {
  const { cli, shop } = await served();
  await shop.put(['orders', [{ id: 1, paid: false }]]);
  const guard = /--guard (\w+)/.exec((await cli('get', 'orders/0')).complaint)?.[1];
  expect((await cli('get', 'orders', '--limit', '1')).out).toContain(` ${guard} `);
  const pay = ['patch', 'orders/0/paid', 'true', '--old', 'false', '--reason', 'x'] as const;
  expect((await cli(...pay)).code).toBe(2);
  await cli(...pay, '--guard', guard);
  expect(await shop.get('orders')).toEqual([{ id: 1, paid: true }]);
});

test('an export escapes control characters, and a listed path leads to its key', async () => {
  const { cli, shop } = await served();
  await shop.put(['odd', { 'a\u202e/b': '\u009b' }]);
  const { out } = await cli('export');
  expect(out).not.toMatch(/[\u202e\u009b]/);
  expect(out).toContain('"odd/a\\u202e~1b","value":"\\u009b"');
  const [path] = /^odd\/\S+/m.exec((await cli('get', 'odd', '--limit', '9')).out) ?? [];
  expect((await cli('get', path)).out).toBe('"\\u009b"\n');
});

test('a failed condition in a call exits with 1', async () => {
  const refuse = () => {
    throw new CoxswainError('ERR_CONDITION', 'sold out');
  };
  const indexes = { seat: { fields: ['seat'], unique: true } };
  const Shop = defineMachine({
    state: () => ({ rows: new LargeMap([['a', { seat: 1 }]], { indexes }) }),
    commands: { book: ({ rows }) => void rows.set('b', { seat: 1 }), refuse },
    queries: { get: () => 0, ask: refuse },
  });
  const { cli } = await served({ tokens, machines: { shop: Shop } });
  const complaint = expect.stringMatching(/^ERR_CONDITION: .*\n$/);
  for (const name of ['book', 'refuse', 'ask']) {
    expect(await cli('call', name)).toMatchObject({ code: 1, complaint });
  }
});
