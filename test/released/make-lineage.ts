// Writes lineage-0.7.json: the commands and the snapshot of a site that has split a run of its
// peer. Run it only while version 16 of the keys is not released.
import { writeFileSync } from 'node:fs';
import { msgpack } from 'coxswain';
import { SyncWorld } from '../support/sync/sync-world.ts';

const world = new SyncWorld({ hasTerms: true });
const eu = await world.unstarted('eu', { peers: [{ site: 'us' }] });
const entries = [];
const apply = eu.machine.apply.bind(eu.machine);
eu.machine.apply = (command, { random, ...context }) => {
  entries.push({ command, context });
  return apply(command, { ...context, random });
};
await world.value(eu.engine.start());
const us = await world.site('us', { peers: ['eu'] });
await us.keys().set('k', { shared: 1 });
await world.agree();
us.engine.pause();
const clone = await world.site('clone', { machine: await us.image(), peers: ['eu'] });
await clone.keys().set('k', { shared: 1, clone: 1 });
await world.agree(eu, clone);
clone.engine.pause();
await us.keys().set('other', 1);
us.engine.resume();
await world.agree(eu, us);
await world.close();

const fixture = {
  digest: eu.machine.digest(),
  entries: Buffer.from(msgpack().encode(entries)).toString('base64'),
  snapshot: Buffer.concat([...eu.machine.snapshot()]).toString('base64'),
};
writeFileSync(
  new URL('lineage-0.7.json', import.meta.url),
  `${JSON.stringify(fixture, null, 2)}\n`,
);
