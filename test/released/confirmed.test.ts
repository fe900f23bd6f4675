// What 0.8.0 stores and sends about the changes that a peer has confirmed.
import { expect, test } from 'vitest';
import { readRequest } from '../../src/sync/protocol/index.ts';
import { openHub } from '../support/sync/open-hub.ts';

const SENT = `{"format":1,"revision":REVISION,"lastSyncedAt":0,"clockOffsetMs":0,"held":0,
"confirmed":[["shop",REVISION],["north",1]],"deleted":[["north",1,7,REVISION]]}`;
const REQUEST = `{"type":"meet","standing":{"site":"us@1","known":{},"namespaces":["shop"],
"lines":{},"revision":3,"wallMs":0,"isDrained":true}}`;

test("a device's record of 0.8.0 has the unsent deletions of each namespace", async () => {
  const { openTill, pass, world } = await openHub();
  const namespaces = ['north', 'shop'];
  const { engine, machine, proposer } = await openTill({ namespaces });
  await pass();
  await world.value(engine.close());
  const content = Buffer.from(SENT.replaceAll('REVISION', `${machine.revision}`));
  const writes = [{ namespace: '.sync', key: 'sent hub', content }];
  await proposer.propose({ type: 'write', writes });
  world.lines.cut('hub');
  expect((await openTill({ machine, namespaces })).status().unsent).toBe(7);
});

test('a batch of 0.8.0 says that a change was left out', () => {
  const next = { cursor: { site: 'us@1', revision: 3, mark: 0 }, namespaces: ['shop'] };
  const batch = { next, isMore: false, floor: 0, hasOmissions: true, versions: new Uint8Array() };
  const request = readRequest({ ...JSON.parse(REQUEST), type: 'push', batch }, () => []);
  expect(request.batch.hasOmissions).toBe(true);
});

test('a pull of 0.8.0 asks for a linearizable read', () => {
  const pull = {
    type: 'pull',
    limits: { maxKeys: 1, maxBytes: 1 },
    waitMs: 0,
    isLinearizable: true,
  };
  expect(readRequest({ ...JSON.parse(REQUEST), ...pull }, () => []).isLinearizable).toBe(true);
});

test('a header of 0.8.0 says that no batch follows', () => {
  expect(readRequest(JSON.parse(REQUEST), () => []).header.isDrained).toBe(true);
});
