// The query `revision`, which finds where the watches of a new process begin.
import { expect, test } from 'vitest';
import { TestMachine } from '../../support/kv/machine.ts';

/** Writes one key at each of these times, and returns a function that asks the query. */
async function writtenAt(times, compacted = 0) {
  const own = await TestMachine.create();
  for (const wallMs of times) {
    own.wallMs = own.timeMs + wallMs;
    own.set('key', 'value');
  }
  if (compacted > 0) own.apply({ type: 'compact', revision: compacted });
  return (ms, atLeast = 0) =>
    own.machine.query({ type: 'revision', atMs: own.timeMs + ms, atLeast }).revisionThen;
}

test('the answer is the revision before the first write at that time or later', async () => {
  const ask = await writtenAt([10, 20, 20, 30]);
  expect([10, 11, 20, 21, 30, 31].map((ms) => ask(ms))).toEqual([0, 1, 1, 3, 3, 4]);
  expect([ask(10, 2), ask(31, 9)]).toEqual([2, 9]);
});

test('9,999 writes with older times do not hide a recent one', async () => {
  const ask = await writtenAt([10, 30, ...Array(9999).fill(10)]);
  expect(ask(20)).toBe(1);
});

test('the answer skips compacted writes only if an older write follows them', async () => {
  const ask = await writtenAt([10, 20, 30, 40], 2);
  expect([ask(30, 1), ask(31, 1)]).toEqual([1, 3]);
});

test('a query without a time is refused', async () => {
  const ask = await writtenAt([]);
  expect(() => ask(Number.NaN)).toThrow('atMs is a time');
});
