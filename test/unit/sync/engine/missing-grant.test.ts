// A device that replicates a namespace which its hub does not let it read.
import { expect, test } from 'vitest';
import { GRANTS, openHub } from '../../../support/sync/open-hub.ts';

const ONLY_SHOP = { grants: [{ may: 'write', namespaces: ['shop'] }] };
const LACKING = {
  state: 'syncing',
  isComplete: false,
  reason: expect.stringContaining('may not read "prices"'),
};

test.each(['withdrawn', 'never given'])('it is not current if the grant was %s', async (how) => {
  const { hub, openTill, pass, world } = await openHub();
  if (how === 'never given') await hub.engine.devices.update('till', ONLY_SHOP);
  const till = await openTill();
  await pass();
  await hub.engine.devices.update('till', ONLY_SHOP);
  await hub.keys('prices').set('tea', 4);
  await till.keys().set('order', 1);
  await world.value(till.engine.waitFor('hub'));
  await pass();
  expect(till.status()).toMatchObject({ ...LACKING, unsent: 0 });
  await hub.engine.devices.update('till', { grants: GRANTS });
  await pass();
  expect(till.status()).toMatchObject({ state: 'current', isComplete: true });
  expect(till.get('tea', 'prices')).toBe(4);
});

test('its copy stays incomplete offline, until it no longer asks for the namespace', async () => {
  const { hub, openTill, pass, world } = await openHub();
  await hub.engine.devices.update('till', ONLY_SHOP);
  let till = await openTill();
  const restart = async (options) => {
    await pass();
    await world.value(till.engine.close());
    till = await openTill({ machine: till.machine, ...options });
    await pass();
    return till.status();
  };
  await pass();
  world.lines.cut('hub');
  expect(await restart({})).toMatchObject({ isComplete: false, lastSyncedAt: 0 });
  world.lines.heal();
  const peers = [{ site: 'hub', addresses: ['hub'], unsharedNamespaces: ['prices'] }];
  for (const options of [{ peers }, { namespaces: ['shop'] }])
    expect(await restart(options)).toMatchObject({ state: 'current', isComplete: true });
});
