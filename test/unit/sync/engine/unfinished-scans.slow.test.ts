// A device is cut off while its hub scans its keys. The hub then has only some of its writes.
import { PullStrategy, PushStrategy } from 'coxswain/sync';
import { expect, test } from 'vitest';
import { GRANTS, NAMESPACES, openHub } from '../../../support/sync/open-hub.ts';

const keysAt = (site) => Array.from(site.machine.siteLog.behind('shop', ''), ({ key }) => key);
const liveKeysAt = (site) => keysAt(site).filter((key) => site.get(key) !== undefined);

/** The till writes its keys backwards, so the first page has the highest revisions. */
async function openSlowTill(world, pulls = [new PullStrategy()]) {
  const strategies = [new PushStrategy({ batchSize: 2 }), ...pulls];
  const peers = [{ site: 'hub', addresses: ['hub'], strategies }];
  const till = await world.unstarted('till', { namespaces: NAMESPACES, peers });
  const writeKeys = async () => {
    for (const key of 'hgfedcba') await till.keys().set(key, 1);
  };
  return { till, writeKeys };
}

/** Runs `act` once, before the hub answers the batch that has brought the key. */
function whenHubHas(hub, key, act) {
  const { propose } = hub.proposer;
  let isDone = false;
  hub.proposer.propose = async (command) => {
    const outcome = await propose(command);
    if (isDone || hub.get(key) === undefined) return outcome;
    isDone = true;
    await act();
    return outcome;
  };
}

async function deleteAndPurge(pass, hub, ...others) {
  for (const key of keysAt(hub)) await hub.keys().delete(key);
  await pass(30_000);
  for (const site of [hub, ...others]) await site.purgeTombstones();
}

test("its keys' tombstones are purged, and its return revives and loses nothing", async () => {
  const { hub, pass, world } = await openHub();
  await hub.engine.devices.add('other', { grants: GRANTS });
  const other = await world.site('other', { namespaces: NAMESPACES, peers: ['hub'] });
  const { till, writeKeys } = await openSlowTill(world);
  await writeKeys();
  whenHubHas(hub, 'a', () => till.keys().set('z', 1));
  whenHubHas(hub, 'c', () => hub.engine.devices.remove('till'));
  await world.value(till.engine.start());
  await pass();
  expect(keysAt(other)).toEqual([...'abcd']);
  await deleteAndPurge(pass, hub, other);
  expect([keysAt(hub), keysAt(other)]).toEqual([[], []]);
  expect((await hub.image()).digest()).toBe(hub.machine.digest());

  await hub.engine.devices.add('till', { grants: GRANTS });
  await world.agree(till, other);
  for (const site of [hub, till, other]) {
    expect(liveKeysAt(site)).toEqual([...'efghz']);
  }
  expect([...hub.machine.siteLog.knowledge.rangesIn('shop')]).toEqual([]);
});

test.each([
  ['offers them again', () => [new PushStrategy()], [...'ab']],
  ['learns of their deletion', () => [new PullStrategy()], []],
])('the keys stay deleted if another device was away, and %s', async (_, strategies, left) => {
  const { hub, pass, world } = await openHub();
  await hub.engine.devices.add('other', { grants: GRANTS });
  const other = await world.site('other', { namespaces: NAMESPACES, peers: ['hub'] });
  const { till, writeKeys } = await openSlowTill(world);
  await writeKeys();
  whenHubHas(hub, 'a', () => hub.engine.devices.remove('till'));
  await world.value(till.engine.start());
  await pass();
  await world.value(other.engine.close());
  await hub.engine.devices.remove('other');
  await deleteAndPurge(pass, hub);
  expect([keysAt(hub), keysAt(other)]).toEqual([[], [...'ab']]);

  await hub.engine.devices.add('other', { grants: GRANTS });
  const peers = [{ site: 'hub', addresses: ['hub'], strategies: strategies() }];
  await world.site('other', { namespaces: NAMESPACES, peers, machine: other.machine });
  await pass(30_000);
  expect([liveKeysAt(hub), liveKeysAt(other)]).toEqual([[], left]);
});

test('a scan after a widened grant vouches for no write that it has yet to bring', async () => {
  const { hub, pass, world } = await openHub();
  const { till, writeKeys } = await openSlowTill(world, []);
  await world.value(till.engine.start());
  await pass();
  till.engine.pause();
  await writeKeys();
  await hub.engine.devices.update('till', { grants: [{ may: 'read', namespaces: ['*'] }] });
  till.engine.resume();
  await pass();
  expect(keysAt(hub)).toEqual([]);
  await hub.engine.devices.update('till', { grants: GRANTS });
  await world.clock.until(() => till.engine.mayWrite('shop'), 30_000);
  await till.keys().set('z', 1);
  await pass(30_000);
  expect(keysAt(hub)).toEqual([...'abcdefghz']);
});
