// A hub that waits after a restore, or does not know a device, may lack what it has once confirmed.
import { once } from 'node:events';
import { CoxswainError } from 'coxswain';
import { expect, test } from 'vitest';
import { metadataWrite } from '../../../../src/sync/common/metadata-keys.ts';
import { keyOfStatus, storedStatus } from '../../../../src/sync/peers/stored-status.ts';
import { openHub } from '../../../support/sync/open-hub.ts';

/** The till has delivered two orders, of which the image of its hub has one. */
async function openShop() {
  const parts = await openHub();
  const { hub, openTill, pass } = parts;
  await hub.keys('prices').set('tea', 3);
  const till = await openTill();
  await till.keys().set('early', 1);
  await pass();
  const image = await hub.image();
  await till.keys().set('late', 1);
  await pass();
  return { ...parts, image, till };
}

test('all own changes count as unsent until the restored hub is resumed', async () => {
  const { hub, image, pass, start, till, world } = await openShop();
  till.engine.pause();
  await world.value(hub.engine.close());
  const restored = await start(image);
  const writes = [metadataWrite('restored', { cause: 'hub' })];
  await restored.proposer.propose({ type: 'write', writes });
  till.engine.resume();
  await pass();
  expect(till.status()).toMatchObject({ state: 'syncing', unsent: 2 });
  await expect(world.value(till.engine.waitFor('hub'))).rejects.toThrow('was restored');
  world.lines.cut('hub');
  await pass(70_000);
  expect(till.status().unsent).toBe(2);
  world.lines.heal();
  await world.value(restored.engine.confirmRestore());
  await pass(70_000);
  expect([restored.get('late'), till.status().unsent]).toEqual([1, 0]);
  world.lines.cut('hub');
  await till.keys().set('offline', 1);
  await pass(70_000);
  expect(till.status().unsent).toBe(1);
});

test('they also count while the hub does not know the secret', async () => {
  const { pass, till, world } = await openShop();
  world.lines.onRequest = () => {
    throw new CoxswainError('ERR_PEER_REFUSED', 'the secret is unknown');
  };
  await pass(70_000);
  expect(till.status()).toMatchObject({ state: 'refused', unsent: 2 });
});

test('the doubt outlasts a restart without a network, and ends with the next sync', async () => {
  const { openTill, pass, till, world } = await openShop();
  async function restartOffline(site) {
    const machine = await site.image();
    await world.value(site.engine.close());
    world.lines.heal();
    world.lines.cut('hub');
    const next = await openTill({ machine });
    await pass();
    return next;
  }
  world.lines.onRequest = () => {
    throw new CoxswainError('ERR_PEER_REFUSED', 'the secret is unknown');
  };
  await pass(70_000);
  const doubting = await restartOffline(till);
  expect(doubting.status().unsent).toBe(2);
  world.lines.heal();
  await pass(70_000);
  expect(doubting.status()).toMatchObject({ state: 'current', unsent: 0 });
  expect((await restartOffline(doubting)).status().unsent).toBe(0);
});

test('a member without contact to the hub ends its doubt when the stored status does', async () => {
  const { openTill, pass, till, world } = await openShop();
  const machine = await till.image();
  await world.value(till.engine.close());
  world.lines.cut('hub');
  const member = await openTill({ machine });
  const stored = storedStatus(machine.siteLog, 'hub');
  const unsentWith = async (status) => {
    const writes = [metadataWrite(keyOfStatus('hub'), status)];
    await member.proposer.propose({ type: 'write', writes });
    await pass();
    return member.status().unsent;
  };
  expect([await unsentWith({ ...stored, isInDoubt: true }), await unsentWith(stored)]).toEqual([
    2, 0,
  ]);
});

/** The members of one device are engines on one machine. Each leads when the test says so. */
async function openMembers() {
  const parts = await openShop();
  const { hub, image, openTill, start, till, world } = parts;
  await world.value(till.engine.close());
  async function openMember() {
    let work = (_) => {};
    const term = new AbortController();
    const whileLeader = (given, { signal }) => {
      work = given;
      return once(signal, 'abort');
    };
    const proposer = () => ({ ...till.proposer, whileLeader });
    return Object.assign(await openTill({ machine: till.machine, proposer }), {
      lead: () => void work({ signal: term.signal }),
      resign: () => term.abort(),
    });
  }
  async function restore() {
    await world.value(hub.engine.close());
    const restored = await start(image);
    const writes = [metadataWrite('restored', { cause: 'hub' })];
    await restored.proposer.propose({ type: 'write', writes });
    return restored;
  }
  const isStored = () => storedStatus(till.machine.siteLog, 'hub').isInDoubt === true;
  return { ...parts, isStored, openMember, restore };
}

test('a device that closes right after its first refusal stores the doubt', async () => {
  const { isStored, openMember, pass, restore, world } = await openMembers();
  await restore();
  const member = await openMember();
  member.lead();
  await pass(100);
  expect(member.status().unsent).toBe(2);
  await world.value(member.engine.close());
  expect(isStored()).toBe(true);
});

test('a former leader shares the doubt of its successor, and does not erase it', async () => {
  const { isStored, openMember, pass, restore, world } = await openMembers();
  const [former, successor] = [await openMember(), await openMember()];
  former.lead();
  await pass();
  former.resign();
  await restore();
  successor.lead();
  await pass(70_000);
  expect(former.status().unsent).toBe(2);
  successor.resign();
  await world.value(former.engine.close());
  expect(isStored()).toBe(true);
});

test('the doubt of a former leader ends when its successor has synced', async () => {
  const { isStored, openMember, pass, restore, world } = await openMembers();
  const [former, successor] = [await openMember(), await openMember()];
  former.lead();
  await pass();
  former.engine.pause();
  const hub = await restore();
  former.engine.resume();
  await pass();
  former.resign();
  expect(isStored()).toBe(true);
  successor.lead();
  await world.value(hub.engine.confirmRestore());
  await pass(70_000);
  expect([hub.get('late'), former.status().unsent]).toEqual([1, 0]);
  await world.value(former.engine.close());
  expect(isStored()).toBe(false);
});
