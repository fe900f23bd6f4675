// What a patch does to each kind of value, and when it is refused.
import { replayMachine } from 'coxswain';
import { expect, test } from 'vitest';
import { pageOf, patchCallOf } from '../../../../src/machines/index.ts';
import { patchRequestOf } from '../../../../src/machines/inspection/patch-calls.ts';
import { entryAt } from '../../../released/outbox.ts';
import { Office } from '../../../support/cluster/office.ts';

function office(fields = {}, machine = Office.create()) {
  Object.assign(machine.state, fields);
  const patch = (order) => {
    const call = patchCallOf(patchRequestOf({ by: 'ann', reason: 'why', ...order }, 1), true);
    const [kind, id, message] = machine.apply(call, entryAt(1));
    if (kind !== 0) throw new Error(message);
    return id;
  };
  const get = (path) => pageOf(machine.state, { path, limit: 1 }, undefined).value;
  return { get, machine, patch };
}

const odd = () => JSON.parse('{"__proto__":1,"":2,"a/b~":3,"\\u0000":4}');

test.each([
  ['count', '1', '2'],
  ['bookings/4711/cents', '{"$bigint":"900"}', '{"$bigint":"90"}'],
  ['bookings/4711/tags/0', '"a"', undefined, 'bookings/4711/tags', '["b"]'],
  ['bookings/4711/tags/2', undefined, '"c"'],
  ['bookings/1', undefined, '{"email":"ben"}'],
  ['seats/12', '"ann"', undefined, 'seats', '{"$map":[]}'],
  ['seats/~=13', undefined, '"ben"'],
  ['vips/ben', undefined, '"ben"'],
  ['odd/__proto__', '1', '5'],
  ['odd/~=""', '2', '5'],
  ['odd/a~1b~0', '3', '5'],
  ['odd/~="\\u0000"', '4', undefined, 'odd', '{"__proto__":1,"":2,"a/b~":3}'],
  ['keyed/~#0', '1', '2'],
])('%s is patched, and the undo restores it', (path, old, value, seen = path, shown = value) => {
  const { get, machine, patch } = office({ odd: odd(), keyed: new Map([[{}, 1]]) });
  const all = () => ['bookings/4711', 'seats', 'vips', 'odd', 'keyed', 'count'].map(get);
  const before = all();
  const id = patch({ path, old, value });
  expect(get(seen)).toBe(shown);
  expect(() => patch({ path, old, value })).toThrow(/old value|exist/);
  patch({ undo: id });
  expect(all()).toEqual(before);
  expect(machine.state.bookings.size).toBe(1);
  expect(() => patch({ undo: id })).toThrow('was undone');
});

test.each([
  [{ path: 'count', old: '2', value: '3' }, 'count does not have the old value'],
  [{ path: 'cuont', old: '1', value: '3' }, 'cuont does not exist'],
  [{ path: 'no/such', value: '3' }, 'no does not exist'],
  [{ path: 'count/x', value: '3' }, 'count has the type number'],
  [{ path: 'count', value: '3' }, 'count exists'],
  [{ path: '__proto__', value: '{"polluted":1}' }, 'a property of a prototype'],
  [{ path: '__proto__/polluted', value: '1' }, '__proto__ does not exist'],
  [{ path: 'constructor/prototype/polluted', value: '1' }, 'constructor does not exist'],
  [{ path: 'bookings/4711/tags/length', old: '2', value: '0' }, 'does not exist'],
  [{ path: 'bookings/4711/tags/5', value: '"x"' }, 'the next item of bookings/4711/tags is 2'],
  [{ path: 'bookings/1', value: '{"email":"ann"}' }, 'is unique'],
  [{ path: 'bookings', old: '{}', value: '{}' }, 'does not have the old value'],
  [{ path: 'seats/13', value: '"ben"' }, 'seats has keys of the type number'],
  [{ path: 'vips/ben', value: '"eve"' }, 'its value must be its key'],
  [{ path: 'count', old: '1', value: '"1"' }, 'type of count from number to string'],
  [
    { path: 'a', old: '{"b":[{"$bigint":"1"}]}', value: '{"b":[1]}' },
    'a/b/0 from bigint to number',
  ],
  [{ path: 'a', old: '{"$map":[[1,1]]}', value: '{"$map":[["1",1]]}' }, 'from number to string'],
  [{ path: 'count', old: '1', value: '2', version: 2 }, 'for version 2, but 1 is in force'],
  [{ path: 'count', old: '1', value: '2', reason: ' ' }, 'needs a reason'],
  [{ path: '/', old: '1', value: '2' }, 'needs the path'],
  [{ undo: 1 }, 'no patch 1'],
])('%j is refused, and changes nothing', (order, message) => {
  const { machine, patch } = office();
  const before = machine.digest();
  expect(() => patch(order)).toThrow(message);
  expect(machine.digest()).toBe(before);
  expect({}).not.toHaveProperty('polluted');
});

test('another type is accepted if the patch says so', () => {
  const { get, patch } = office();
  patch({ path: 'count', old: '1', value: 'null', changesType: true });
  expect(get('count')).toBe('null');
});

test('a frozen object and its restored copy end equal', async () => {
  const [one, other] = [office(), office()];
  one.machine.apply(Office.call('freeze'), entryAt(1));
  await other.machine.restore(one.machine.snapshot());
  for (const { patch } of [one, other]) patch({ path: 'rules/limits/1', old: '2', value: '3' });
  expect(one.get('rules')).toBe('{"limits":[1,3]}');
  expect(one.machine.digest()).toBe(other.machine.digest());
});

test('a read-only value from a LargeMap is patched as a copy', () => {
  const { get, machine, patch } = office();
  machine.state.last = machine.state.bookings.get('4711');
  patch({ path: 'last/tags/0', old: '"a"', value: '"z"' });
  expect([get('last/tags'), get('bookings/4711/tags')]).toEqual(['["z","b"]', '["a","b"]']);
});

test('the list keeps 1,000 patches, and fewer long ones', () => {
  const { machine, patch } = office({ text: '' });
  const { patches } = machine.contents;
  for (let at = 1; at <= 1001; at++) patch({ path: 'count', old: `${at}`, value: `${at + 1}` });
  expect([patches.get(1), patches.get(2)?.old]).toEqual([undefined, '2']);
  const long = JSON.stringify('x'.repeat(100_000));
  for (let at = 0; at < 45; at++) patch({ path: 'text', old: at ? long : '""', value: long });
  expect([patches.get(1005), patches.get(1006)?.id]).toEqual([undefined, 1006]);
});

// Only a state from logged commands can share objects.
test('a patch within a frozen object shows at all its paths, as after a restore', async () => {
  const plan = Object.freeze({ limit: 1 });
  const account = Object.freeze({ plan });
  const names = Object.freeze(new Map([['a', 1]]));
  const holders = { list: [account], keyed: new Map([[plan, account]]), set: new Set([1, plan]) };
  const one = office(
    { plan, account, ...holders, again: { ...holders }, names, alias: names },
    replayMachine(Office),
  );
  const other = office({}, replayMachine(Office));
  await other.machine.restore(one.machine.snapshot());
  for (const { patch } of [one, other]) {
    patch({ path: 'set/~#1/limit', old: '1', value: '2' });
    patch({ path: 'list/0/paid', value: 'true' });
    patch({ path: 'names/a', old: '1', value: '2' });
  }
  expect(one.get('account')).toBe('{"plan":{"limit":2},"paid":true}');
  expect(one.machine.digest()).toBe(other.machine.digest());
  expect(one.machine.state.keyed.get(one.machine.state.plan)).toBe(one.machine.state.account);
});

test('a repeated undo is refused, also after a restore, and if the value is back', async () => {
  const [one, other] = [office({ queue: [1, 2, 3] }), office()];
  const id = one.patch({ path: 'queue/1', old: '2' });
  one.patch({ undo: id });
  one.machine.state.queue.pop();
  await other.machine.restore(one.machine.snapshot());
  for (const { get, patch } of [one, other]) {
    expect(() => patch({ undo: id })).toThrow('patch 1 was undone by patch 2');
    expect(get('queue')).toBe('[1,2]');
  }
});

test('a patch that makes a value of a LargeMap too long to read can be undone', () => {
  const { get, machine, patch } = office();
  machine.state.bookings.set('long', { text: 'x'.repeat(500_000) });
  const id = patch({ path: 'bookings/long/more', value: JSON.stringify('€'.repeat(130_000)) });
  expect(() => get('bookings/long/more')).toThrow('takes more than');
  patch({ undo: id });
  expect(Object.keys(machine.state.bookings.get('long'))).toEqual(['text']);
});

test("the deletion of an array's named property can be undone", () => {
  const { get, patch } = office({ list: Object.assign([1], { total: 2 }) });
  patch({ undo: patch({ path: 'list/total', old: '2' }) });
  expect(get('list/total')).toBe('2');
});

test('a value is shown whole and can be patched with up to 4,000 parts', () => {
  const rows = (count) => Array.from({ length: count }, () => ({ a: 1 }));
  const { get, patch } = office({ most: rows(2000), more: [...rows(2000), 1] });
  patch({ path: 'most', old: get('most') });
  expect(get('more')).toBeUndefined();
  const old = JSON.stringify([...rows(2000), 1]);
  expect(() => patch({ path: 'more', old })).toThrow('more has over 4000 parts');
});

test('a patch that names the latest one is applied once, although its old value is back', () => {
  const { get, patch } = office({ twins: [1, 1] });
  const order = { path: 'twins/0', old: '1', after: 0 };
  patch(order);
  expect(() => patch(order)).toThrow('the latest patch is 1, and not 0');
  expect(get('twins')).toBe('[1]');
  expect(patch({ undo: 1, after: 1 })).toBe(2);
});
