// `/v1/machines/`, as a program without this library sees it.
import { defineMachine, LargeMap } from 'coxswain';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { exactJson } from '../../../src/http/paths/exact-json.ts';
import { findInexactNumber } from '../../../src/lib/json-numbers.ts';
import { fetchSigned } from '../../support/http/own-token.ts';
import { CheckedTotal, served, totalWith } from '../../support/open-cluster/hand-written.ts';

const Shop = defineMachine({
  state: () => ({ orders: [] as unknown[] }),
  commands: {
    order: ({ orders }, item: unknown) => orders.push(item),
    counted: { input: z.object({ count: z.number().default(1) }), run: (_, input) => input },
    'größe/ändern': () => undefined,
    refuse() {
      throw Object.assign(new RangeError('sold out'), { code: 'ERR_CLOSED' });
    },
    stamp: ({ orders }) => ({ count: orders.push('stamp'), at: [new Date(0)] }),
  },
  queries: { orders: ({ orders }) => orders, large: () => 1n },
});
const MACHINES = { shop: Shop, 'my shop/2': Shop, total: CheckedTotal, private: totalWith() };

async function start(more = {}) {
  const { url } = await served(MACHINES, more);
  const send = async (path: string, init: RequestInit) => {
    const response = await fetchSigned(`${url}/v1/machines${path}`, init);
    return { status: response.status, ...(await response.json()) };
  };
  const post = (path: string, body?: string, headers = {}) =>
    send(path, { method: 'POST', body, headers });
  return { post, get: (path: string, headers = {}) => send(path, { headers }) };
}

const refusal = (status: number, pattern: RegExp, outcome = 'not-applied') => ({
  status,
  error: { message: expect.stringMatching(pattern), outcome },
});

test('commands and queries of both kinds of machines take and give JSON', async () => {
  const { get, post } = await start();
  expect(await post('/shop/order', '{"__proto__":"é"}')).toEqual({ status: 200, result: 1 });
  expect(JSON.stringify(await post('/shop/orders?consistency=local'))).toContain(
    '[{"__proto__":"é"}]',
  );
  expect((await post('/shop/counted', '{}')).result).toEqual({ count: 1 });
  expect(await post('/my%20shop%2F2/gr%C3%B6%C3%9Fe%2F%C3%A4ndern')).toEqual({ status: 200 });
  const position = { index: expect.any(Number), term: expect.any(Number) };
  expect(await post('/total/propose', '5')).toEqual({ status: 200, result: 5, ...position });
  expect(await post('/total/read')).toEqual({ status: 200, result: 5 });
  expect((await get('')).machines).toEqual([
    expect.objectContaining({ name: 'shop', kind: 'defined', queries: ['orders', 'large'] }),
    expect.objectContaining({ name: 'my shop/2', commands: expect.arrayContaining(['order']) }),
    { name: 'private', kind: 'hand-written', commands: [], queries: [] },
    { name: 'total', kind: 'hand-written', commands: ['propose'], queries: ['read'] },
  ]);
});

test('a refused call over HTTP names its cause, and changes nothing', async () => {
  const { get, post } = await start();
  for (const [response, status, pattern] of [
    [post('/shops/order'), 404, /no machine 'shops'; its machines: shop, my shop/],
    [post('/shop/constructor'), 404, /no call 'constructor'; its calls: order, /],
    [post('/shop/order', 'tea'), 400, /not JSON/],
    [post('/shop/order', '[9007199254740993]'), 400, /9007199254740993/],
    [post('/shop/order', '1', { 'content-type': 'text/csv' }), 415, /application\/json/],
    [post('/shop/order', `"${'x'.repeat(3_000_000)}"`), 413, /bytes/],
    [post('/shop/order', `[${'{},'.repeat(300_000)}0]`), 413, /objects and arrays/],
    [post('/shop/order', JSON.stringify({ ...Array(70_000).fill(0) })), 413, /dictionaries/],
    [post('/shop/order?consistency=local'), 400, /accepted: typed/],
    [post('/shop/counted', '{"count":"1"}'), 400, /shop.counted: input.count/],
    [post('/total/propose', '"1"'), 400, /total.propose: command/],
    [post('/private/propose', '1'), 403, /property input/],
    [get('/shop/order'), 405, /POST/],
  ]) {
    expect(await response).toMatchObject(refusal(status, pattern));
  }
  expect([(await post('/shop/orders')).result, (await post('/total/read')).result]).toEqual([
    [],
    0,
  ]);
});

test('an error of a command, and a result that is not JSON, say that it was applied', async () => {
  const total = totalWith({ input: z.number(), apply: () => ({ sums: [1n] }) });
  const { post } = await start({ machines: { shop: Shop, total } });
  const error = { name: 'RangeError', message: 'sold out', code: 'ERR_CLOSED', retryable: false };
  expect(await post('/shop/refuse')).toEqual({
    status: 422,
    error: { ...error, outcome: 'applied' },
  });
  const pattern = /shop.stamp: the command was applied.*result.at\[0\] is an instance of Date/;
  expect(await post('/shop/stamp')).toMatchObject(refusal(406, pattern, 'applied'));
  const unencoded = /applied, but its result is not JSON: result.sums\[0\]: a/;
  expect(await post('/total/propose', '0')).toMatchObject(refusal(406, unencoded, 'applied'));
  expect(await post('/shop/large')).toMatchObject(refusal(406, /result is a bigint/));
  expect((await post('/shop/orders')).result).toEqual(['stamp']);
});

test('the error for a duplicate names its index', async () => {
  const Users = defineMachine({
    state: () => new LargeMap([], { indexes: { byEmail: { fields: ['email'], unique: true } } }),
    commands: { add: (users, id: string) => void users.set(id, { email: 'ann@example.org' }) },
  });
  const { post } = await start({ machines: { users: Users } });
  expect(await post('/users/add', '"ann"')).toEqual({ status: 200 });
  expect(await post('/users/add', '"anna"')).toMatchObject({
    status: 422,
    error: { code: 'ERR_CONDITION', uniqueIndex: 'byEmail', outcome: 'applied' },
  });
});

test('a token calls and sees only the machines in its namespaces, with its rights', async () => {
  const token = 'a-token-of-sixteen-characters';
  const tokens = [{ name: 'reader', token, may: 'read', namespaces: ['shop', 'total'] }];
  const { get, post } = await start({ tokens });
  const as = { authorization: `Bearer ${token}` };
  expect((await get('', as)).machines.map(({ name }) => name)).toEqual(['shop', 'total']);
  expect(await post('/none/x', '', as)).toMatchObject(refusal(404, /machines: shop, total$/));
  const paths = ['/shop/orders', '/shop/order', '/total/propose', '/my%20shop%2F2/orders'];
  const responses = await Promise.all([
    ...paths.map((path) => post(path, '1', as)),
    post(paths[0]),
  ]);
  expect(responses.map(({ status }) => status)).toEqual([200, 403, 403, 403, 401]);
});

const cycle = { next: [] as unknown[] };
cycle.next.push(cycle);
test.each([
  [{ 'a b': [Number.NaN] }, 'result["a b"][0] is NaN'],
  [[1, undefined], 'result[1] is undefined'],
  [{ m: new Map() }, 'result.m is an instance of Map'],
  [Buffer.of(1), 'result is an instance of Buffer'],
  [{ toJSON: () => 1 }, 'result.toJSON is a function'],
  [/a/.exec('a'), 'result is an array with properties'],
  [{ [Symbol('s')]: 1 }, 'result has a symbol as a key'],
  [cycle, 'result.next[0] contains itself'],
])('a result that JSON would change is refused with its path: %#', (value, message) => {
  expect(() => exactJson(value, 'result')).toThrow(message);
});

test('JSON keeps -0, an object that occurs twice, and every number that a double holds', () => {
  const twice = { zero: -0, none: undefined };
  expect(exactJson([twice, twice], 'result')).toBe('[{"zero":-0},{"zero":-0}]');
  const exact = '["\\"9007199254740993",9007199254740992,0.30000000000000004,1e300,0e999]';
  const found = [exact, '{"a":-1e999}', '1e-999', '["\\\\",12345678901234567890]'].map(
    findInexactNumber,
  );
  expect(found).toEqual([undefined, '-1e999', '1e-999', '12345678901234567890']);
});

test('an input is limited by its values only if a schema will check it', async () => {
  const { post } = await start();
  const long = JSON.stringify(Array(300_000).fill(7));
  const tooMany = refusal(413, /more than 262144 values/);
  expect(await post('/shop/counted', long)).toMatchObject(tooMany);
  expect(await post('/total/propose', long)).toMatchObject(tooMany);
  expect(await post('/shop/counted?typed', '[{"$same":""}]')).toMatchObject(tooMany);
  expect(await post('/shop/orders', long)).toEqual({ status: 200, result: [] });
  const holes = await post('/shop/orders?typed', '{"$array":[300000,{}]}');
  expect(holes).toMatchObject(refusal(413, /expands to over/));
});
