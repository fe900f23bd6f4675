// In which form a site writes the versions that it has received into its log.
import type { KvCommand } from 'coxswain/kv';
import type { SyncProposer } from 'coxswain/sync';
import { expect, test } from 'vitest';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

test('received versions are logged as a block', async () => {
  const world = new SyncWorld();
  const logged: KvCommand[] = [];
  const proposer = (own: SyncProposer): SyncProposer => ({
    ...own,
    propose: (command) => {
      logged.push(command);
      return own.propose(command);
    },
  });
  const eu = await world.site('eu', { peers: [{ site: 'us' }] });
  for (const key of ['a', 'b', 'c']) await eu.keys().set(key, key);
  const us = await world.site('us', { peers: ['eu'], proposer });
  await world.clock.until(() => us.get('c') === 'c');
  expect(us.text()).toBe(eu.text());
  expect(logged.some((command) => 'taken' in command)).toBe(true);
  await world.close();
});
