// Writes devices-0.7.json: the commands and the snapshots of a hub and of a device, after a refused
// write, a purged tombstone, a repeated expiry and an unfinished scan.
// Version 16 of the keys is released, so run this only in a checkout of 4cfa235.
import { writeFileSync } from 'node:fs';
import { msgpack } from 'coxswain';
import { PushStrategy } from 'coxswain/sync';
import { SyncWorld } from '../support/sync/sync-world.ts';

const world = new SyncWorld({ hasTerms: true });

async function open(name, peers) {
  const site = await world.unstarted(name, { namespaces: ['prices', 'shop'], peers });
  const { machine } = site;
  const entries = [];
  const apply = machine.apply.bind(machine);
  machine.apply = (command, { random, ...context }) => {
    entries.push(structuredClone({ command, context }));
    return apply(command, { ...context, random });
  };
  await world.value(site.engine.start());
  const stored = () => ({
    digest: machine.digest(),
    entries: Buffer.from(msgpack().encode(entries)).toString('base64'),
    snapshot: Buffer.concat([...machine.snapshot()]).toString('base64'),
  });
  return Object.assign(site, { stored });
}

const hub = await open('hub', []);
const grants = [
  { may: 'read', namespaces: ['prices'] },
  { may: 'write', namespaces: ['shop'] },
];
for (const name of ['till', 'stolen']) await hub.engine.devices.add(name, { grants });
const strategies = [new PushStrategy({ batchSize: 1 })];
const peers = [{ site: 'hub', addresses: ['hub'], strategies }];
const stolen = await world.unstarted('stolen', { peers });
for (const key of 'abcdef') await stolen.keys().set(key, 1);
const { propose } = hub.proposer;
hub.proposer.propose = async (command) => {
  const outcome = await propose(command);
  if (command.by === 'sync stolen' && hub.get('a')) await hub.engine.devices.remove('stolen');
  return outcome;
};
await world.value(stolen.engine.start());
await world.clock.advance(3000);
await hub.keys('prices').set('tea', 3);
const till = await open('till', ['hub']);
await till.keys().set('order', 1);
await world.agree(hub, till);
await till.keys('prices').set('tea', 0);
await till.keys().delete('order');
await world.clock.advance(30_000);
await hub.proposer.propose({ type: 'compact', revision: hub.machine.revision });
await world.clock.advance(40_000);
await hub.engine.devices.add('former', { grants });
const former = await open('former', ['hub']);
await former.keys().set('session', 1, { ttlMs: 5000 });
await world.clock.advance(3000);
await hub.engine.devices.update('former', { grants: [{ may: 'read', namespaces: ['*'] }] });
await world.clock.advance(3000);
const { machine, machineVersion, term } = former;
machine.tick({ index: 0, term, timeMs: world.clock.wallMs(), machineVersion, random: () => 0 });
await world.clock.advance(3000);
await hub.engine.devices.remove('former');
await world.close();

const text = JSON.stringify({ hub: hub.stored(), till: till.stored() }, null, 2);
writeFileSync(new URL('devices-0.7.json', import.meta.url), `${text}\n`);
