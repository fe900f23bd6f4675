// Dead letters of timers and kept leases, as 0.5 logs and stores them.
import { readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { msgpack } from '../../src/formats/index.ts';
import { libraryCommand } from '../../src/machines/index.ts';
import { entryAt, holdsOf, RETRY_ALL, saveDeadTimers } from './dead-timers.ts';

const stored = JSON.parse(readFileSync(new URL('dead-timers-0.5.json', import.meta.url), 'utf8'));
const codec = msgpack();

test.each(['log', 'snapshot'])('a dead timer from the %s runs after a fix', async (source) => {
  const machine = holdsOf(false).create();
  if (source === 'log') {
    for (const [at, set] of stored.sets.entries()) {
      machine.commit(codec.decode(Buffer.from(set, 'hex')), entryAt(at + 1));
    }
  } else await machine.restore(Readable.from([Buffer.from(stored.snapshot, 'hex')]));
  expect(machine.digest()).toBe(stored.digest);
  expect(machine.outbox).toMatchObject([{ running: 2 }, { name: 'expire', dead: 1 }]);
  machine.apply(libraryCommand({ type: 'retry', id: 'timer-2', after: 0, limit: 1 }), entryAt(20));
  expect(machine.state).toEqual(['b']);
});

test('a machine writes them as 0.5 did, but adds skipsTimers to a retry of all', () => {
  const { sets } = saveDeadTimers((set) => codec.encode(set));
  expect(sets.toSpliced(4, 1)).toEqual(stored.sets.toSpliced(4, 1));
  const [request] = codec.decode(Buffer.from(sets[4], 'hex'))[7];
  expect(request).toEqual({ ...RETRY_ALL[2], skipsTimers: true });
});
