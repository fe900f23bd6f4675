// The patches that a member refuses before it logs them, and the guards of positions.
import { expect, test } from 'vitest';
import { checkPatch, pageOf, patchCallOf } from '../../../../src/machines/index.ts';
import { entryAt } from '../../../released/outbox.ts';
import { patchOf } from '../../../released/patches.ts';
import { Office } from '../../../support/cluster/office.ts';

function office(fields = {}, declared = {}) {
  const machine = Office.create();
  Object.assign(machine.state, fields);
  const check = (order) => {
    const steps = checkPatch(
      machine.contents,
      { by: 'ann', reason: 'why', ...order },
      () => declared,
    );
    for (;;) {
      const { done, value } = steps.next();
      if (done === true) return value;
    }
  };
  const apply = (call) => {
    const [kind, id, message] = machine.apply(call, entryAt(1));
    if (kind !== 0) throw new Error(message);
    return id;
  };
  const patch = (order) => apply(patchCallOf(check(order), true));
  const read = (path) => pageOf(machine.state, { path, limit: 9 }, undefined);
  return { apply, check, machine, patch, read, state: machine.state };
}

const orders = (...ids) => ids.map((id) => ({ id, status: 'open', lines: [{ count: 1 }] }));
const REFUND = { path: 'orders/1/status', old: '"open"', value: '"refunded"' };

test.each([
  REFUND,
  { path: 'orders/1/note', value: '"late"' },
  { path: 'orders/1/lines/0/count', old: '1', value: '2' },
  { path: 'orders/1/lines/0', old: '{"count":1}' },
  { path: 'orders/1/lines/1', value: '{"count":2}' },
])('$path needs the guard of its item, which fails once the array has shifted', (order) => {
  const { apply, check, patch, read, state } = office({ orders: orders(1, 2, 3) });
  const guard = read('orders').entries?.[1]?.guard;
  expect(read('orders/1/lines').guard).toBe(guard);
  expect(() => check(order)).toThrow('orders/1 is a position');
  const logged = patchCallOf(check({ ...order, guard }), true);
  const shipped = state.orders.shift();
  expect(() => check({ ...order, guard })).toThrow('orders/1 has moved');
  expect(() => apply(logged)).toThrow('orders/1 has moved');
  state.orders.unshift(shipped);
  const id = patch({ ...order, guard });
  expect(state.orders[1]).not.toEqual(orders(2)[0]);
  patch({ undo: patch({ undo: patch({ undo: id }) }) });
  expect(state.orders).toEqual(orders(1, 2, 3));
});

test('an undo is refused if another item with the same value has taken the position', () => {
  const { patch, read, state } = office({ orders: orders(1, 2, 3) });
  state.orders[2].status = 'refunded';
  const id = patch({ ...REFUND, guard: read('orders/1').guard });
  state.orders.shift();
  expect(() => patch({ undo: id })).toThrow('orders/1 has moved or changed since patch 1');
});

test('a guard covers the key of a map that is an object', () => {
  const keyed = new Map([1, 2].map((id) => [{ id }, 0]));
  const { patch, read } = office({ keyed });
  const order = { path: 'keyed/~#0', old: '0', value: '1', guard: read('keyed/~#0').guard };
  patch({ undo: patch(order) });
  keyed.delete([...keyed.keys()][0]);
  expect(() => patch(order)).toThrow('has moved');
  expect(() => patch({ path: 'seats/~#0', old: '"ann"' })).toThrow('by its key: seats/~=12');
});

test('the guard within a large item also covers the next position', () => {
  const shops = [{ orders: orders(...Array.from({ length: 3000 }, (_, at) => at)) }];
  const { patch, read } = office({ shops });
  const guard = read('shops/0/orders/2900').guard;
  shops[0].orders.splice(2899, 2, shops[0].orders[2900], shops[0].orders[2899]);
  expect(() => patch({ ...REFUND, path: 'shops/0/orders/2900/status', guard })).toThrow('moved');
  expect(patch({ ...REFUND, path: 'shops/0/orders/2899/status', guard })).toBe(1);
});

test('a logged guard and its stored patch mean the same in every release', async () => {
  const item = {
    id: 2n,
    at: new Date(0),
    tags: new Set(['é']),
    bytes: Buffer.of(1),
    status: 'open',
  };
  const [one, other] = [office({ orders: [0, item] }), office()];
  one.apply(patchOf({ ...REFUND, guard: '8a6b74b5b552' }));
  expect(one.machine.contents.patches.get(1).around).toBe('c4dea743a03b');
  await other.machine.restore(one.machine.snapshot());
  expect(other.patch({ undo: 1 })).toBe(2);
});

test.each([
  [{ path: 'count', old: '1' }, 'count'],
  [{ path: 'bookings/4711/email', old: '"ann"' }, 'bookings/4711/email'],
  [{ path: 'rules', old: '{"a":{"b":1,"c":2}}', value: '{"a":{"c":2}}' }, 'rules/a/b'],
  [{ path: 'users/ann/age', old: '1' }, 'users/ann/age'],
])('%j deletes a field, which is a change of type', (order, field) => {
  const fields = { rules: { a: { b: 1, c: 2 } }, users: { ann: { age: 1 } } };
  const { patch } = office(fields, { count: 1, users: {} });
  expect(() => patch(order)).toThrow(`deletes the field ${field},`);
  expect(patch({ ...order, changesType: true })).toBe(1);
});

test('an entry of an object that is declared empty is deleted like that of a map', () => {
  const { patch, state } = office({ users: { ann: 1, ben: 2, eve: 3 } }, { users: {} });
  patch({ path: 'users/ann', old: '1' });
  patch({ path: 'users', old: '{"ben":2,"eve":3}', value: '{"eve":3}' });
  patch({ undo: patch({ path: 'added', value: '1' }) });
  expect([state.users, 'added' in state]).toEqual([{ eve: 3 }, false]);
});

test.each([
  [{ path: 'byId/1', old: '{"tags":[]}' }, (one) => [one], 'other/0'],
  [{ path: 'byId/1', old: '{"tags":[]}', value: '{"tags":[1]}' }, (one) => one.tags, 'other'],
  [
    { path: 'byId', old: '{"$map":[[1,{"tags":[]}]]}', value: '{"$map":[]}' },
    (one) => new Map([[one, 1]]),
    'other/~^0',
  ],
])('%j would split a shared object, and needs consent', (order, hold, other) => {
  const one = { tags: [] };
  const { patch } = office({ byId: new Map([[1, one]]), other: hold(one) });
  expect(() => patch(order)).toThrow(`shares an object with ${other}.`);
  expect(patch({ ...order, unshares: true })).toBe(1);
});

test('sharing is found within a value of a LargeMap, and before an undo', () => {
  const { patch, state } = office();
  const tags = ['a'];
  state.bookings.set('1', { tags, same: tags });
  expect(() => patch({ path: 'bookings/1/tags', old: '["a"]', value: '[]' })).toThrow('1/same');
  const id = patch({ path: 'added', value: '[]' });
  state.alias = state.added;
  expect(() => patch({ undo: id })).toThrow('shares an object with alias');
});

test('an undo restores the sharing within a value, even if the old value omitted it', () => {
  const tags = ['a'];
  const { patch, state } = office({ list: [{ tags, same: tags }] });
  patch({ undo: patch({ path: 'list/0', old: '{"tags":["a"],"same":["a"]}' }) });
  expect(state.list[0].same).toBe(state.list[0].tags);
});

test.each([
  { path: 'bookings//note', value: '{}' },
  { path: 'vips/', old: '{"$set":["ann"]}', changesType: true },
  { path: '/note', value: '1' },
])('the path $path has an empty step', (order) => {
  expect(() => office().patch(order)).toThrow('has an empty step');
});

test('a leading slash is accepted, and a logged path with an empty step replays as it ran', () => {
  const { apply, patch, read, state } = office();
  patch({ path: '/count', old: '1', value: '2' });
  apply(patchOf({ path: '//count/', old: '2', value: '3' }));
  expect(state.count).toBe(3);
  expect(() => read('bookings//4711')).toThrow('has an empty step');
});

test('a patch cannot store an array with billions of holes', () => {
  const order = { path: 'list', value: '{"$array":[4000000000,{}]}' };
  expect(() => office().patch(order)).toThrow('expands to over');
});
