// Each start searches the keys for writes from before the site had a name.
import { changeSettings, KvMachine } from 'coxswain/kv';
import { expect, test, vi } from 'vitest';
import { RowStore } from '../../../../src/kv/state/rows/row-store.ts';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

const KEYS = 100_000;

test('the search yields to other work, and finds an unnamed key in its last slice', async () => {
  const world = new SyncWorld();
  const machine = await KvMachine.create();
  const eu = await world.unstarted('eu', { machine, namespaces: ['a', 'shop'], peers: [] });
  await eu.keys().set('last', 1);
  await changeSettings(eu.proposer, { site: 'eu@1' });
  for (let from = 0; from < KEYS; from += 100) {
    const writes = Array.from({ length: 100 }, (_, at) => ({
      namespace: from < KEYS / 2 ? 'a' : 'shop',
      key: `k${from + at}`,
      content: Buffer.from('1'),
    }));
    await eu.proposer.propose({ type: 'write', writes });
  }
  const { latest } = RowStore.prototype;
  const read = new Set();
  let readInFirstTurn = 0;
  const spy = vi.spyOn(RowStore.prototype, 'latest').mockImplementation(function (id) {
    if (read.add(id).size === 1000) world.clock.soon(endTurn);
    return latest.call(this, id);
  });
  const endTurn = () => {
    readInFirstTurn = read.size;
    spy.mockRestore();
  };
  await world.value(eu.engine.start());
  expect(readInFirstTurn).toBeGreaterThan(0);
  expect(readInFirstTurn).toBeLessThan(KEYS * 0.8);
  expect(machine.siteLog.latest('shop', 'last').stamp.dot.site).toMatch(/^eu@/);
  expect(await world.close()).toBe(0);
});
