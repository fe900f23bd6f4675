// Writes `loser-scan-0.9.json`: eu has begun to replicate `north`, and has copied only the first of
// the conflict records that us wrote there earlier.
import { writeFileSync } from 'node:fs';
import { PullStrategy } from 'coxswain/sync';
import { SyncMetadata } from '../../src/sync/protocol/index.ts';
import { bytesOf } from '../support/kv/chains.ts';
import { SyncWorld } from '../support/sync/sync-world.ts';

const world = new SyncWorld({ hasTerms: true });
const namespaces = ['north', 'shop'];
const pulling = (site) => ({
  site,
  addresses: [site],
  strategies: [new PullStrategy({ batchSize: 1 })],
});
const asia = await world.site('asia', { namespaces, peers: [{ site: 'us' }] });
const us = await world.unstarted('us', { namespaces, peers: [pulling('asia'), { site: 'eu' }] });
for (const site of [us, asia]) {
  for (const key of 'abc') await site.keys('north').set(key, `${site.name} ${key}`);
  await world.clock.advance(10);
}
await world.value(us.engine.start());
await world.clock.advance(3000);
await us.keys().set('order', 1);
const before = await world.site('eu', { peers: [pulling('us')] });
await world.clock.advance(3000);
await world.value(before.engine.close());

const { machine } = before;
const metadata = new SyncMetadata(machine.siteLog, namespaces);
await world.site('eu', { machine, namespaces, peers: [pulling('us')] });
await world.clock.until(() => metadata.recordOf('us').record.checkpoint.losers?.whole, 60_000, 1);
const snapshotOf = (site) => bytesOf(site.snapshot()).toString('base64');
const stored = { us: snapshotOf(us.machine), eu: snapshotOf(machine) };
await world.close();
const text = `${JSON.stringify(stored, null, 2)}\n`;
writeFileSync(new URL('loser-scan-0.9.json', import.meta.url), text);
