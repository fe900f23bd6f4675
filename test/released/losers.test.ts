// What 0.9.0 stores about the losers of other sites, and about purged tombstones.
import { readFileSync } from 'node:fs';
import { ConflictStore } from 'coxswain/sync';
import { expect, test } from 'vitest';
import { forgottenIn, SyncMetadata } from '../../src/sync/protocol/index.ts';
import { restoreChain } from '../support/kv/chains.ts';
import { TestMachine } from '../support/kv/machine.ts';

test("a site opens with its peer's loser, and with what both sites have forgotten", async () => {
  const { snapshot } = JSON.parse(
    readFileSync(new URL('losers-0.9.json', import.meta.url), 'utf8'),
  );
  const site = await TestMachine.create();
  await restoreChain(site, [Buffer.from(snapshot, 'base64')]);
  const { machine } = site;
  const proposer = { propose: expect.unreachable, read: async (query) => machine.query(query) };
  const { value } = await new ConflictStore({ proposer, namespace: 'shop' }).list().next();
  expect(value).toMatchObject({ decidedIn: 'us', conflict: { target: { content: 'us' } } });
  const forgotten = Object.entries(
    forgottenIn(new SyncMetadata(machine.siteLog, ['shop']), 'shop'),
  );
  expect(forgotten.map(([id, revision]) => [id.slice(0, 2), revision]).sort()).toEqual([
    ['eu', machine.revision],
    ['us', 2],
  ]);
});
