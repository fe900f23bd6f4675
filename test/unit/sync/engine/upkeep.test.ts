// When deletions may be forgotten.
import { expect, test } from 'vitest';
import { Peer } from '../../../../src/sync/engine/peer.ts';
import { Upkeep } from '../../../../src/sync/engine/upkeep.ts';
import { ManualClock } from '../../../../src/testkit/index.ts';

const DAY_MS = 86_400_000;

test('a new leader waits for peers that have only talked to other members so far', async () => {
  const clock = new ManualClock();
  const proposed = [];
  const site = {
    clock,
    limits: {},
    machine: { lastDeletionBeyond: () => 0 },
    log: { revision: 10 },
    books: { known: () => ({}) },
    propose: async (command) => {
      proposed.push(command);
      return { removed: 0 };
    },
  };
  const peers = [{ peer: new Peer('us'), expiryMs: 30 * DAY_MS }];
  const upkeep = new Upkeep(site, {}, () => peers, expect.unreachable);
  await clock.advance(40 * DAY_MS);
  upkeep.start();
  await upkeep.forget();
  expect(proposed).toEqual([]);
  upkeep.stop();
  await clock.advance(31 * DAY_MS);
  await upkeep.forget();
  expect(proposed).toMatchObject([{ type: 'forget', revision: 10 }]);
});
