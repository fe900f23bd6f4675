// A restarted mirror reads all its keys, to find out whether it has anything to send.
import { PullStrategy } from 'coxswain/sync';
import { expect, test, vi } from 'vitest';
import { SyncWorld } from '../../support/sync/sync-world.ts';

const KEYS = 9000;

test('a restarted mirror is syncing while it reads in slices, and then current', async () => {
  const world = new SyncWorld();
  const peers = [{ site: 'eu', addresses: ['eu'], strategies: [new PullStrategy()] }];
  const eu = await world.site('eu', { peers: [{ site: 'us' }] });
  for (let from = 0; from < KEYS; from += 100) {
    const writes = Array.from({ length: 100 }, (_, at) => ({
      namespace: 'shop',
      key: `k${from + at}`,
      content: Buffer.from('1'),
    }));
    await eu.proposer.propose({ type: 'write', writes });
  }
  let us = await world.site('us', { peers });
  await world.agree();
  const { machine } = us;
  const behind = machine.siteLog.behind.bind(machine.siteLog);
  const turns = [];
  let keys = 0;
  const endTurn = () => {
    const turn = { keys, state: '' };
    keys = 0;
    turns.push(turn);
    turn.state = us.engine.peers()[0]?.state;
  };
  vi.spyOn(machine.siteLog, 'highestBehind').mockImplementation(function* (namespace, key) {
    for (const version of behind(namespace, key)) {
      if (namespace === 'shop' && keys++ === 0) world.clock.soon(endTurn);
      yield version;
    }
  });
  const restart = async () => {
    await world.value(us.engine.close());
    us = await world.unstarted('us', { peers, machine });
    await world.value(us.engine.start());
    await world.clock.advance(1000);
  };
  await restart();
  expect(turns.slice(-3).map(({ state }) => state)).toEqual(['syncing', 'syncing', 'current']);
  expect(Math.max(...turns.map((turn) => turn.keys))).toBeLessThan(KEYS * 0.6);
  expect([eu.status().state, us.status().state]).toEqual(['current', 'current']);

  await us.keys().set('only in the last slice', 1);
  await restart();
  expect([eu.status().state, us.status().state]).not.toContain('current');
  expect(await world.close()).toBe(0);
});

test('a mirror has an unsent write even if only a merge still contains that write', async () => {
  const world = new SyncWorld();
  const peers = [{ site: 'eu', addresses: ['eu'], strategies: [new PullStrategy()] }];
  const eu = await world.site('eu', { peers: [{ site: 'us' }] });
  const us = await world.site('us', { peers, settings: { keepRevisions: 4, keepVersions: 1 } });
  for (let stock = 0; stock < 12; stock++) {
    await eu.keys().set('tea', { stock });
    await world.clock.advance(2000);
    if (stock === 0) await us.keys().set('tea', { stock, note: 'recalled' });
  }
  await world.value(us.engine.close());
  const { engine } = await world.site('us', { peers, machine: us.machine });
  expect(us.get('tea')).toEqual({ stock: 11, note: 'recalled' });
  await expect(world.value(engine.waitFor('eu'))).rejects.toMatchObject({ code: 'ERR_TIMEOUT' });
  await world.close();
});
