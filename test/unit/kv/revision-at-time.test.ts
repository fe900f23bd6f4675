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
  return (ms) => own.machine.query({ type: 'revision', beforeMs: own.timeMs + ms }).revisionThen;
}

test('the answer is the last write before that time', async () => {
  const ask = await writtenAt([10, 20, 20, 30]);
  expect([10, 11, 20, 21, 30, 31].map(ask)).toEqual([undefined, 1, 1, 3, 3, 4]);
});

test('compacted writes give no answer, because their times are unknown', async () => {
  const ask = await writtenAt([10, 20, 30, 40], 2);
  expect([30, 31].map(ask)).toEqual([undefined, 3]);
});

test('a query without a time is refused', async () => {
  const ask = await writtenAt([]);
  expect(() => ask(Number.NaN)).toThrow('beforeMs is a time');
});

test('an old write from another site is no answer, because it may have just arrived', async () => {
  const own = await TestMachine.create({ site: 'hub@1' });
  const other = await TestMachine.create({ site: 'till@1' });
  own.set('own', 'value');
  other.set('first', 'value');
  other.set('order', 'value');
  const [version] = other.machine.query({ type: 'get', namespace: 'n', key: 'order' }).versions;
  const received = { version, take: 'source', seen: 0 };
  expect(own.write([{ key: 'order', received }])).toMatchObject({ ok: true, revision: 2 });
  expect(own.machine.query({ type: 'revision', beforeMs: own.timeMs + 1 }).revisionThen).toBe(1);
});
