// Writes without-lines-2510727.json.gz: the disks of sites whose keys were below version 16, as
// under release 0.6, and of their peers. CHECKOUT is a built 0.8.0, the last release that ran them.
// tsx --tsconfig CHECKOUT/tsconfig.dev.json test/released/make-without-lines.ts CHECKOUT
import { writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { gzipSync } from 'node:zlib';

const [, , checkout = ''] = process.argv;
const { SyncWorld } = await import(resolve(checkout, 'test/support/sync/sync-world.ts'));
const { PullStrategy } = await import(resolve(checkout, 'src/sync/index.ts'));

const OLD = { machineVersion: 15 };
let world = new SyncWorld();
let draws = 0;

const random = () => (++draws % 97) / 97;
const open = (name, options) => world.site(name, { engine: { random }, ...options });
const pass = () => world.clock.advance(5000);

/** Lets `site` replicate the key `lost`. Closes that site, and returns an image without the key. */
async function loseWrite(site) {
  await site.keys().set('shared', 1);
  await pass();
  const machine = await site.image();
  for (let count = 1; count <= 10; count++) await site.keys().set('lost', count);
  await pass();
  await world.value(site.engine.close());
  return machine;
}

/** Each scene returns the machines to store. */
const SCENES = {
  async restored() {
    const eu = await open('eu', { ...OLD, peers: [{ site: 'us' }] });
    const settings = { keepRevisions: 20 };
    const us = await loseWrite(await open('us', { ...OLD, peers: ['eu'], settings }));
    return { eu: eu.machine, us };
  },
  async 'restored with lines'() {
    const eu = await open('eu', { ...OLD, peers: [{ site: 'us' }] });
    const settings = { keepRevisions: 20 };
    const us = await loseWrite(await open('us', { peers: ['eu'], settings }));
    return { eu: eu.machine, us };
  },
  async 'restored beside a relay'() {
    const namespaces = ['shop', 'other'];
    const eu = await open('eu', { ...OLD, namespaces, peers: [{ site: 'us' }, 'ap'] });
    const ap = await open('ap', { ...OLD, peers: [{ site: 'eu' }, { site: 'us' }] });
    const us = await loseWrite(await open('us', { ...OLD, peers: ['eu'] }));
    return { eu: eu.machine, ap: ap.machine, us };
  },
  async 'two histories'() {
    const eu = await open('eu', { ...OLD, peers: [{ site: 'us' }] });
    const ap = await open('ap', { ...OLD, peers: [{ site: 'us' }] });
    const before = await open('us', { peers: ['eu', 'ap'] });
    await pass();
    world.lines.cut('ap');
    const machine = await loseWrite(before);
    world.lines.heal();
    world.lines.cut('eu');
    const us = await open('us', { peers: ['eu', 'ap'], machine });
    // In the vector of `ap`, these revisions also cover the lost writes.
    for (let count = 1; count <= 20; count++) await us.keys().set('new', count);
    await pass();
    world.lines.heal();
    world.lines.cut('ap');
    await world.clock.advance(60_000);
    return { eu: eu.machine, ap: ap.machine, us: machine };
  },
  async 'stale key'() {
    const namespaces = ['other', 'shop'];
    const office = await open('office', { ...OLD, namespaces, peers: [{ site: 'till' }] });
    const till = await open('till', { ...OLD, peers: ['office'] });
    await office.keys().set('recalled', 1);
    await pass();
    const [receiver] = till.receivers;
    const { plan } = receiver;
    receiver.plan = (_, known) => plan.call(receiver, [], known);
    await office.keys().delete('recalled');
    await pass();
    return { office: office.machine, till: till.machine };
  },
  async mirror() {
    const us = await open('us', { peers: [{ site: 'mirror' }] });
    const source = { site: 'us', addresses: ['us'], strategies: [new PullStrategy()] };
    const mirror = await open('mirror', { ...OLD, peers: [source] });
    await us.keys().set('k', 1);
    await pass();
    const image = await us.image();
    await us.keys().set('k', 2);
    await pass();
    return { us: image, mirror: mirror.machine };
  },
  async 'old peer'() {
    const eu = await open('eu', { ...OLD, peers: ['us'] });
    const us = await open('us', { peers: ['eu'] });
    await us.keys().set('k', 1);
    await pass();
    return { eu: eu.machine, us: us.machine };
  },
};

const scenes = {};
for (const [name, play] of Object.entries(SCENES)) {
  world = new SyncWorld({ hasTerms: true });
  const disks = Object.entries(await play()).map(([site, machine]) => [
    site,
    Buffer.concat([...machine.snapshot()]).toString('base64'),
  ]);
  scenes[name] = { wallMs: world.clock.wallMs(), disks: Object.fromEntries(disks) };
  await world.close();
}
const path = new URL('without-lines-2510727.json.gz', import.meta.url);
writeFileSync(path, gzipSync(JSON.stringify(scenes), { level: 9 }));
