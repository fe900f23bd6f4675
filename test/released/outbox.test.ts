// An outbox with a message in each state, as 0.3 stores it.
import { readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { entryAt, exchange, Shop, saveOutbox } from './outbox.ts';

const stored = JSON.parse(readFileSync(new URL('outbox-0.3.json', import.meta.url), 'utf8'));

test('a defined machine restores the outbox of 0.3, and goes on with its attempts', async () => {
  const machine = Shop.create();
  await machine.restore(Readable.from([Buffer.from(stored.snapshot, 'hex')]));
  expect(machine.digest()).toBe(stored.digest);
  const [, { handed }] = machine.apply(exchange(3, 9, [[3, 1, 'done', 0]]), entryAt(200));
  expect(handed).toEqual([
    [4, 1, stored.ids[3], 'k4', 4],
    [2, 2, stored.ids[1], 'ktwo', 'two'],
  ]);
  expect(machine.outbox).toMatchObject([
    { name: 'charge', pending: 1 },
    { name: 'mail', pending: 0, running: 2, dead: 1 },
  ]);
});

test('a defined machine writes its outbox and the ids of messages as 0.3 did', () => {
  expect(saveOutbox()).toEqual(stored);
});
