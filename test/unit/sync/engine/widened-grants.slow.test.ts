// A device calls a member of its hub that is cut off, and has not heard of a wider grant.
import { SyncEngine, VersionReceiver } from 'coxswain/sync';
import { expect, onTestFinished, test } from 'vitest';
import { loadChecksum } from '../../../../src/lib/checksum.ts';
import { MessageCodec } from '../../../../src/sync/codec/message-codec.ts';
import { SiteCluster } from '../../../support/sync/site-cluster.ts';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

/** A hub of three members, and a paused device that may read, and calls a follower first. */
async function openReader() {
  const world = new SyncWorld({ hasTerms: true });
  const { clock, lines } = world;
  const hub = await world.value(SiteCluster.open(world, 'hub'));
  onTestFinished(async () => {
    await world.close();
    await world.value(hub.close());
  });
  await clock.advance(3000);
  for (const id of hub.ids) {
    const parts = { proposer: hub.node(id), machine: hub.machine(id), clock };
    const engine = new SyncEngine({
      ...parts,
      receivers: [],
      peers: [],
      random: () => 0.5,
      carrier: lines.carrier(`hub/${id}`),
      receiverOf: (namespace) => new VersionReceiver({ ...parts, namespace }),
    });
    hub.engines.set(id, engine);
    await world.value(engine.start());
  }
  const { leader } = hub;
  const follower = hub.ids.find((id) => id !== leader);
  const { devices } = hub.engines.get(leader);
  await world.value(devices.add('till', { grants: [{ may: 'read', namespaces: ['shop'] }] }));
  const addresses = [follower, leader].map((id) => `hub/${id}`);
  const till = await world.site('till', { peers: [{ site: 'hub', addresses }] });
  await clock.advance(4000);
  till.engine.pause();
  await clock.advance(30_000);
  const grant = (may, ...namespaces) =>
    world.value(devices.update('till', { grants: [{ may, namespaces }] }));
  const widenUnseen = async () => {
    await clock.advance(1000);
    hub.isolate(follower);
    await grant('write', 'shop');
  };
  const resumeAndRead = async () => {
    till.engine.resume();
    await clock.advance(60_000);
    return [till.get('tea'), (await world.value(hub.keys(leader).get('tea')))?.content];
  };
  return { follower, grant, hub, keys: hub.keys(leader), resumeAndRead, till, widenUnseen, world };
}

test("that member's scan undoes no write under the wider grant", async () => {
  const { follower, grant, hub, resumeAndRead, till, widenUnseen, world } = await openReader();
  // Any change of the grants causes a scan.
  await grant('read', 'shop', 'other');
  await widenUnseen();
  world.lines.cut(`hub/${follower}`);
  await resumeAndRead();
  till.engine.pause();
  await till.keys().set('tea', 'new');
  world.lines.heal();
  world.lines.cut(`hub/${hub.leader}`);
  expect((await resumeAndRead())[0]).toBe('new');
  world.lines.heal();
  expect(await resumeAndRead()).toEqual(['new', 'new']);
});

test.each([
  [undefined, 'old'],
  [true, undefined],
])('a hub without a leader gets a pull with isLinearizable: %s', async (isLinearizable, value) => {
  const { hub, keys, till, world } = await openReader();
  await world.value(keys.set('tea', 'old'));
  await world.clock.advance(1000);
  for (const id of hub.ids) hub.isolate(id);
  await world.clock.advance(10_000);
  // A device of release 0.8 sets it before it undoes a write.
  const codec = new MessageCodec(await loadChecksum());
  world.lines.onRequest = ({ bytes }) =>
    codec.encode({ ...codec.decodeRequest(bytes), isLinearizable });
  till.engine.resume();
  await world.clock.advance(1000);
  expect(till.get('tea')).toBe(value);
});
