// Idempotency keys, timers for dates, and chosen or cancelled message IDs, as 0.9 stores them.
import { readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { msgpack } from '../../src/formats/index.ts';
import { openReply } from '../../src/machines/envelopes/open-reply.ts';
import { Bills, billOf, entryAt, keyed, saveKeyedCalls } from './keyed-calls.ts';

const stored = JSON.parse(readFileSync(new URL('keyed-calls-0.9.json', import.meta.url), 'utf8'));
const codec = msgpack();

test.each(['sets', 'snapshot', 'purged'])('they hold after loading the %s', async (source) => {
  const machine = Bills.create();
  if (source === 'sets') {
    for (const [at, set] of stored.sets.entries()) {
      machine.commit(codec.decode(Buffer.from(set, 'hex')), entryAt(at + 1));
    }
  } else await machine.restore(Readable.from([Buffer.from(stored[source], 'hex')]));
  expect(machine.digest()).toBe(stored.digest);
  const reply = machine.apply(keyed('one', 'bill', billOf('a')), entryAt(4));
  if (source === 'purged') expect(() => openReply('bill', reply)).toThrow('a purge has removed');
  else expect(openReply('bill', reply)).toEqual({ id: 'a', cents: 5n });
  expect(machine.contents.messages.copy()).toMatchObject([{ id: 'b' }]);
  machine.tick(entryAt(6000, 4999));
  expect(machine.state).toEqual([]);
  machine.tick(entryAt(6001, 5000));
  expect(machine.state).toEqual(['a', 'b']);
});

test('a machine writes them as 0.9 did', () => {
  expect(saveKeyedCalls((set) => codec.encode(set))).toEqual(stored);
});
