// What 0.9.0 stores about a device's grants, and about a restore of the site or of its hub.
import { expect, test } from 'vitest';
import { DeviceSession } from '../../src/sync/peers/device-session.ts';
import { owedLosers } from '../../src/sync/protocol/index.ts';
import { SyncMetadata } from '../../src/sync/protocol/metadata/sync-metadata.ts';
import { isDiscarded, storedDiscards } from '../../src/sync/status/discards.ts';
import { jointWritesAfter } from '../../src/sync/status/joint-writes.ts';
import { NAMESPACES, openHub } from '../support/sync/open-hub.ts';

const ACCESS = `{"format":1,"denied":["prices","north"],
"hubs":[["hub",[["prices","read"],["shop","write"],["north","none"]]]]}`;
const DEVICE = `{"format":1,"grants":[{"may":"read","namespaces":["prices"]}],
"former":["north.*"]}`;
const FROM = `{"format":1,"namespaces":["prices"],"known":{},"marks":[],"hasLines":true,
"place":{"cursor":{"site":"van@1","revision":7,"mark":1},"namespaces":["prices"]},
"hasLosers":true,"owesLosers":["north"],"grantedAt":1}`;
const DISCARDS = '{"format":1,"discards":[["prices",AFTER,LAST]]}';
const RESTORED = '{"format":1,"cause":"point-in-time"}';
const SENT = `{"format":1,"revision":REVISION,"lastSyncedAt":1577836803001,"clockOffsetMs":-1,
"held":0,"confirmed":[["prices",REVISION],["shop",REVISION]],"isInDoubt":true}`;

test('the records of 0.9.0 refuse writes, and keep a site waiting', async () => {
  const { openTill, world } = await openHub();
  world.lines.cut('hub');
  const { engine, machine, proposer } = await openTill();
  await world.value(engine.close());
  const writes = Object.entries({ access: ACCESS, restored: RESTORED }).map(([key, text]) => {
    return { namespace: '.sync', key, content: Buffer.from(text) };
  });
  await proposer.propose({ type: 'write', writes });
  const till = await openTill({ machine });
  const answers = [...NAMESPACES, 'north'].map((each) => till.engine.mayWrite(each));
  expect(answers).toEqual([false, true, false]);
  await expect(till.keys('north').set('a', 1)).rejects.toMatchObject({ code: 'ERR_ACCESS_DENIED' });
  expect([till.engine.pendingRestore, till.status().state]).toEqual(['point-in-time', 'waiting']);
});

test('a record of 0.9.0 that doubts the hub makes a confirmed write count as unsent', async () => {
  const { openTill, pass, world } = await openHub();
  const before = await openTill();
  await before.keys().set('order', 1);
  await pass();
  const { engine, machine, proposer } = before;
  expect(before.status().unsent).toBe(0);
  await world.value(engine.close());
  const content = Buffer.from(SENT.replaceAll('REVISION', `${machine.revision}`));
  const writes = [{ namespace: '.sync', key: 'sent hub', content }];
  await proposer.propose({ type: 'write', writes });
  world.lines.cut('hub');
  expect((await openTill({ machine })).status().unsent).toBe(1);
});

test('a record of 0.9.0 tells a hub which namespaces a device has had before', async () => {
  const { machine, proposer } = (await openHub()).hub;
  const writes = [{ namespace: '.sync', key: 'device van', content: Buffer.from(DEVICE) }];
  await proposer.propose({ type: 'write', writes });
  const van = new DeviceSession(machine.siteLog, 'van');
  expect(['north.jobs', 'prices'].map((each) => van.wasGranted(each))).toEqual([true, false]);
});

test('a record of 0.9.0 tells a hub which losers a device still owes from 0.8.0', async () => {
  const { machine, proposer } = (await openHub()).hub;
  const writes = [{ namespace: '.sync', key: 'from van', content: Buffer.from(FROM) }];
  await proposer.propose({ type: 'write', writes });
  expect(owedLosers(new SyncMetadata(machine.siteLog, []), 'van')).toEqual(['north']);
});

test('a record of 0.9.0 tells a device which transactions it has discarded', async () => {
  const { machine, proposer } = (await openHub()).hub;
  const after = machine.revision;
  const write = (namespace, key, text = '1') => ({ namespace, key, content: Buffer.from(text) });
  for (const key of ['discarded', 'later'])
    await proposer.propose({ type: 'write', writes: NAMESPACES.map((each) => write(each, key)) });
  const record = DISCARDS.replace('AFTER', after).replace('LAST', after + 2);
  await proposer.propose({ type: 'write', writes: [write('.sync', 'discards', record)] });
  const discards = storedDiscards(machine.siteLog);
  const transactions = [...jointWritesAfter(machine.siteLog, after)];
  const versions = transactions.filter((each) => isDiscarded(discards, each)).flat();
  expect(versions.map(({ key }) => key)).toEqual(['discarded', 'discarded']);
});
