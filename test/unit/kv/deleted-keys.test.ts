// Lists skip long runs of deleted keys, and still find every key that exists.
import { afterEach, expect, test, vi } from 'vitest';
import { AddressTable } from '../../../src/kv/state/rows/address-table.ts';
import { RowCursor } from '../../../src/kv/state/rows/row.ts';
import { Random } from '../../../src/testkit/index.ts';
import { TestMachine } from '../../support/kv/machine.ts';

const content = Buffer.from('x');
const keyOf = (number: number) => String(number).padStart(6, '0');
const range = (from: number, count: number) => Array.from({ length: count }, (_, at) => from + at);

afterEach(() => void vi.restoreAllMocks());

function write(site: TestMachine, keys: readonly string[], isDeletion: boolean): void {
  const what = isDeletion ? ({ delete: true } as const) : { content };
  if (keys.length > 0) expect(site.write(keys.map((key) => ({ key, ...what }))).ok).toBe(true);
}

function list({ machine }: TestMachine, limit: number, more = {}) {
  const page = machine.query({ type: 'list', namespace: 'n', prefix: '', limit, ...more });
  return { keys: page.versions.map(({ key }) => key), more: page.more };
}

test('a list does not visit the deleted keys before or after the one that it finds', async () => {
  const site = await TestMachine.create();
  for (let from = 0; from < 6000; from += 1000) {
    const keys = range(from, 1000).map(keyOf);
    write(site, keys, false);
    write(site, keys, true);
  }
  site.set(keyOf(3000), 'x');
  const { revision } = site.machine;
  write(site, [keyOf(3000)], true);
  site.set(keyOf(3001), 'x');
  list(site, 1);
  const visits = [
    vi.spyOn(AddressTable.prototype, 'isDeleted'),
    vi.spyOn(RowCursor.prototype, 'moveTo'),
  ];
  expect(list(site, 1)).toEqual({ keys: [keyOf(3001)], more: false });
  expect(list(site, 1, { revision })).toEqual({ keys: [keyOf(3000)], more: false });
  expect(visits.reduce((sum, spy) => sum + spy.mock.calls.length, 0)).toBeLessThan(4000);
});

test.each([1])(
  'lists are exact among runs of deleted keys, at any revision: seed %i',
  async (seed) => {
    const draw = new Random(seed, 'deleted');
    const site = await TestMachine.create();
    const existing = new Set<string>();
    const states: { revision: number; keys: readonly string[] }[] = [];
    for (let step = 0; step < 36; step++) {
      // Single keys are written into, between and behind the runs.
      const count = draw.pick([1, 1, 1000]);
      const suffix = count === 1 ? draw.pick(['', '+']) : '';
      const keys = range(draw.integer(0, count === 1 ? 2200 : 1000), count).map(
        (n) => keyOf(n) + suffix,
      );
      write(site, keys, false);
      for (const key of keys) existing.add(key);
      const remember = () =>
        states.push({ revision: site.machine.revision, keys: [...existing].sort() });
      remember();
      expect(list(site, 10_000).keys).toEqual(states.at(-1)?.keys);
      write(site, keys, true);
      for (const key of keys) existing.delete(key);
      remember();
      expect(list(site, 10_000).keys).toEqual(states.at(-1)?.keys);
      const { keys: then, revision } = draw.pick(states.slice(-6));
      const after = keyOf(draw.integer(0, 1000));
      expect(list(site, 3, { after, revision }).keys).toEqual(
        then.filter((key) => key > after).slice(0, 3),
      );
    }
  },
);

test('a key that is appended to a run of deleted keys is listed', async () => {
  const site = await TestMachine.create();
  write(site, ['a', 'b'], false);
  write(site, ['a', 'b'], true);
  expect(list(site, 5).keys).toEqual([]);
  site.set('c', 'x');
  expect(list(site, 5).keys).toEqual(['c']);
});
