// Random changes, compared with a plain map whose keys are sorted each time.
import { expect, test } from 'vitest';
import { SortedMap } from '../../../src/kv/state/sorted-map.ts';

/** A few blocks of keys. Some runs add them in ascending order, which fills blocks differently. */
const KEYS = 2000;

function keyOf(number: number): string {
  return String(number % 7) + String(number).padStart(5, '0');
}

test.each([
  ['in ascending order', 1, 0],
  ['in descending order', KEYS - 1, 0],
  ['in no order', 919, 0],
  ['in no order, and a third of them are deleted', 919, 3],
  ['in ascending order, and half of them are deleted', 1, 2],
])('a sorted map finds and lists its keys when they are added %s', (_how, step, deleted) => {
  const [map, model] = [new SortedMap<number>(), new Map<string, number>()];
  const sorted = Array.from({ length: KEYS }, (_, at) => keyOf(at)).sort();
  const set = (key: string, value: number) => {
    if (!model.has(key)) model.set(key, value);
    expect(map.getOrAdd(key, () => value)).toBe(model.get(key));
  };
  for (let at = 0; at < KEYS; at++) set(sorted[(at * step) % KEYS] ?? '', at);
  for (let at = 0; deleted > 0 && at < KEYS; at += deleted) {
    const key = sorted[(at * 7) % KEYS] ?? '';
    map.delete(key);
    model.delete(key);
  }
  // Keys that exist, and keys that come back.
  for (let at = 0; at < KEYS; at += 5) set(sorted[at] ?? '', -at);
  const expected = [...model].sort(([a], [b]) => (a < b ? -1 : 1));
  for (const from of ['', '2', sorted[511], sorted[512], sorted[KEYS - 1], '9']) {
    const rest = expected.filter(([key]) => key >= (from ?? ''));
    expect([...map.entriesFrom(from ?? '')], `from '${from}'`).toEqual(rest);
  }
  expect(sorted.map((key) => map.get(key))).toEqual(sorted.map((key) => model.get(key)));
  expect([...map.values()]).toEqual(expected.map(([, value]) => value));
});
