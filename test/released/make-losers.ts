// Writes `losers-0.9.json`: a site with a loser from its peer, which has purged a tombstone.
import { writeFileSync } from 'node:fs';
import { bytesOf } from '../support/kv/chains.ts';
import { SyncWorld } from '../support/sync/sync-world.ts';

const world = new SyncWorld({ hasTerms: true });
const eu = await world.site('eu', { peers: [{ site: 'us' }] });
const us = await world.site('us', { peers: [{ site: 'eu', addresses: ['eu'], strategies: [] }] });
const run = (direction) =>
  world.value(us.engine.tasks.done(us.engine.tasks.start('eu', { direction }).id));
await us.keys().set('gone', 1);
await us.keys().delete('gone');
await us.purgeTombstones();
for (const site of [us, eu]) {
  await site.keys().set('k', site.name);
  await world.clock.advance(10);
}
await run('pull');
await run('push');
await eu.keys().set('own', 1);
await eu.keys().delete('own');
await eu.purgeTombstones();
await world.close();
const stored = { snapshot: bytesOf(eu.machine.snapshot()).toString('base64') };
writeFileSync(new URL('losers-0.9.json', import.meta.url), `${JSON.stringify(stored, null, 2)}\n`);
