// Pages and exports of a state.
import { LargeMap } from 'coxswain';
import { expect, test } from 'vitest';
import { pageOf, StateExport } from '../../../../src/machines/index.ts';
import { Office } from '../../../support/cluster/office.ts';

const pairs = (count) => Array.from({ length: count }, (_, at) => [`k${at}`, { at }] as const);
const page = (state, path, more = {}) => pageOf(state, { path, limit: 7, ...more }, undefined);

function* pages(state, path, more = {}) {
  let cursor: string | undefined;
  do {
    const each = page(state, path, { ...more, cursor });
    yield each;
    cursor = each.next;
  } while (cursor !== undefined);
}

function exported(state, meanwhile = () => {}) {
  const view = new StateExport();
  for (const _ of view.capture({ ...Office.create().contents, state }));
  meanwhile();
  const pieces = [...view.pieces({}, 0)];
  const lines = pieces
    .join('')
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
  return { lines: lines.slice(1, -1), end: lines.at(-1), pieces };
}

function nested(levels: number) {
  let value: unknown = 'bottom';
  for (let left = levels; left > 0; left--) value = { a: value };
  return value;
}

test.each([
  ['LargeMap', new LargeMap(pairs(2000))],
  ['sorted LargeMap', new LargeMap(pairs(2000), { sorted: true })],
  ['Map', new Map(pairs(2000))],
  ['Set', new Set(pairs(2000).map(([key]) => key))],
  ['object', Object.fromEntries(pairs(2000))],
])('the pages of a %s have each key once, and so has a search', (_, all) => {
  const keysOf = (more) =>
    [...pages({ all }, 'all', more)].flatMap(({ entries }) => entries.map(({ key }) => key)).sort();
  const keys = pairs(2000)
    .map(([key]) => key)
    .sort();
  expect(keysOf({ limit: 300 })).toEqual(keys);
  expect(keysOf({ prefix: 'k19' })).toEqual(keys.filter((key) => key.startsWith('k19')));
});

test('a search without an order ends its page after a bounded number of keys', () => {
  const all = [...pages({ all: new Map(pairs(50_000)) }, 'all', { prefix: 'k49999' })];
  expect(all.map(({ entries }) => entries.length)).toEqual([0, 0, 1]);
});

test('every listed path leads to its value', () => {
  const keys = [
    '',
    'a/b',
    '~=1',
    '~#0',
    '\ud800',
    '\n',
    '<b>',
    '__proto__',
    '1',
    1,
    1n,
    NaN,
    null,
    {},
  ];
  const state = { map: new Map(keys.map((key, at) => [key, at])) };
  const { entries } = page(state, 'map', { limit: 100 });
  expect(entries.map(({ path }) => page(state, path).value)).toEqual(keys.map((_, at) => `${at}`));
});

test('what is too long or too deep is shown in part, or refused with its path', () => {
  const text = '😀'.repeat(200_000);
  const wide = { a: 1 };
  const state = { text: `a${text}`, deep: nested(500), wide, large: new LargeMap([['k', text]]) };
  expect([...pages(state, 'text')].map(({ piece }) => piece).join('')).toBe(state.text);
  expect(page(state, 'deep').partial).toMatch(/^deep(\/a){100} is 100 levels further down/);
  expect(page(state, `deep${'/a'.repeat(500)}`).value).toBe('"bottom"');
  expect(page(state, 'large').entries).toMatchObject([{ path: 'large/k', type: 'unread' }]);
  expect(() => page(state, 'large/k')).toThrow('large/k takes more than');
  const unlisted = pageOf(state, { path: 'wide', limit: 1 }, new Set([wide]));
  expect(unlisted).toMatchObject({ partial: expect.stringContaining('wide has too many keys') });
  expect(unlisted).not.toHaveProperty('entries');
});

test('an export is one view, with a line for each entry', () => {
  const state = { large: new LargeMap(pairs(2)), list: [1n], holes: new Array(3), n: 1 };
  const { end, lines } = exported(state, () => {
    state.large.set('k0', { at: 9 }).delete('k1');
    state.list.push(2n);
  });
  expect(lines).toEqual([
    { path: '', value: {} },
    { path: 'large', value: { $largeMap: { sorted: false, indexes: {} } } },
    { path: 'large/k0', value: { at: 0 } },
    { path: 'large/k1', value: { at: 1 } },
    { path: 'list', value: [] },
    { path: 'list/0', value: { $bigint: '1' } },
    { path: 'holes', value: { $array: [3, {}] } },
    { path: 'n', value: 1 },
  ]);
  expect(end).toEqual({ end: true, lines: 8, omitted: 0 });
});

test('an export has cycles, shared objects, objects as keys, and long values in pieces', () => {
  const [shared, text] = [{ x: 1 }, `a${'😀'.repeat(500_000)}`];
  const large = new LargeMap([['k', { text, items: new Array(40_000).fill('item') }]]);
  const state = { a: [{ shared }], keyed: new Map([[shared, 1]]), large, self: {}, again: large };
  state.self = state;
  const { end, lines, pieces } = exported(state);
  const at = (path) => lines.find((line) => line.path === path);
  expect(at('keyed/~#0')).toMatchObject({ key: { $same: 'a/0/shared' }, value: 1 });
  expect([at('self').value, at('again').value]).toEqual([{ $same: '' }, { $same: 'large' }]);
  expect([at('large/k/text').value === text, at('large/k/items/39999').value]).toEqual([
    true,
    'item',
  ]);
  expect(pieces.filter(({ length }) => length > 70_000)).toEqual([]);
  expect(end.omitted).toBe(0);
});

test('an export says what it lacks', () => {
  expect(exported({ deep: nested(500) }).end.omitted).toBe(0);
  expect(exported({ deep: nested(1200) }).end.omitted).toBe(1);
  expect(exported({ run() {} }).end).toMatchObject({
    omitted: 1,
    unsaved: expect.stringContaining('run'),
  });
});
