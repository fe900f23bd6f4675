// What 0.9.0 stores about the losers of other sites, and about purged tombstones.
import { readFileSync } from 'node:fs';
import { ConflictStore } from 'coxswain/sync';
import { expect, onTestFinished, test } from 'vitest';
import { forgottenIn, SyncMetadata } from '../../src/sync/protocol/index.ts';
import { restoreChain } from '../support/kv/chains.ts';
import { TestMachine } from '../support/kv/machine.ts';
import { SyncWorld } from '../support/sync/sync-world.ts';

const read = (name) => JSON.parse(readFileSync(new URL(name, import.meta.url), 'utf8'));

test("a site opens with its peer's loser, and with what both sites have forgotten", async () => {
  const { snapshot } = read('losers-0.9.json');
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

test('a site goes on copying the earlier losers of a namespace that it has added', async () => {
  const world = new SyncWorld({ hasTerms: true });
  onTestFinished(async () => void (await world.close()));
  const stored = read('loser-scan-0.9.json');
  async function open(name, peer) {
    const site = await TestMachine.create();
    await restoreChain(site, [Buffer.from(stored[name], 'base64')]);
    const options = { machine: site.machine, namespaces: ['north', 'shop'], peers: [peer] };
    return world.unstarted(name, options);
  }
  const [us, eu] = [await open('us', { site: 'eu' }), await open('eu', 'us')];
  const conflicts = new ConflictStore({ proposer: eu.proposer, namespace: 'north' });
  const losers = () => Array.fromAsync(conflicts.list(), ({ conflict }) => conflict.target.content);
  expect(await losers()).toEqual(['us a']);
  for (const { engine } of [us, eu]) await world.value(engine.start());
  await world.agree();
  expect(await losers()).toEqual(['us a', 'us b', 'us c']);
});
