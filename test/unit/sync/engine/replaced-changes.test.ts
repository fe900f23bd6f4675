// A change need not be sent if the peer has a later version of its key.
import { expect, test, vi } from 'vitest';
import { GRANTS, NAMESPACES, openHub } from '../../../support/sync/open-hub.ts';

async function withTwoDevices() {
  const opened = await openHub();
  await opened.hub.engine.devices.add('other', { grants: GRANTS });
  const other = await opened.world.site('other', { namespaces: NAMESPACES, peers: ['hub'] });
  const till = await opened.openTill();
  await opened.pass();
  return { ...opened, other, till };
}

test.each(['a', 'abc'])(
  'a device that missed the restore of its hub is current: %s',
  async (keys) => {
    const { hub, other, pass, start, till, world } = await withTwoDevices();
    const write = async (value) => {
      for (const key of keys) await till.keys().set(key, value);
      await pass();
    };
    await write(1);
    const image = await hub.image();
    other.engine.pause();
    await write(2);
    await world.value(hub.engine.close());
    await start(image);
    await pass(10_000);
    other.engine.resume();
    await pass(130_000);
    expect(other.get('a')).toBe(2);
    expect(other.status()).toMatchObject({ state: 'current', unsent: 0 });
    expect(other.engine.unsentChanges().get('hub')).toBe(0);
    await world.value(other.engine.waitFor('hub'));
  },
);

test('a wait does not read the whole backlog of a key that is written often', async () => {
  const { till, world } = await withTwoDevices();
  till.engine.pause();
  for (let count = 0; count < 300; count++) await till.keys().set('counter', count);
  const reads = vi.spyOn(till.machine.siteLog, 'after');
  await expect(world.value(till.engine.waitFor('hub', {}, { timeoutMs: 100 }))).rejects.toThrow();
  expect(reads).toHaveBeenCalled();
  expect(reads.mock.calls.length).toBeLessThan(100);
});
