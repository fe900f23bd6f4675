// Restores that involve a site without lines, such as one of release 0.6.
import { afterEach, beforeEach, expect, test } from 'vitest';
import { loadChecksum } from '../../../../src/lib/checksum.ts';
import { MessageCodec } from '../../../../src/sync/codec/message-codec.ts';
import { seededRandom } from '../../../support/seed.ts';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

const OLD = { machineVersion: 15 };

let world: SyncWorld;
let random: () => number;
beforeEach(() => {
  world = new SyncWorld({ hasTerms: true });
  random = seededRandom();
});
afterEach(() => world.close());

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

test('the record of a start reveals a restore whose history is pruned', async () => {
  const eu = await open('eu', { ...OLD, peers: [{ site: 'us' }] });
  const options = { ...OLD, peers: ['eu'], settings: { keepRevisions: 20 } };
  const machine = await loseWrite(await open('us', options));
  world.lines.cut('eu');
  const us = await open('us', { ...options, machine });
  await us.keys().set('new', 1);
  for (let count = 0; count < 100; count++) await us.keys().set('position', count);
  expect(machine.siteLog.floor).toBeGreaterThan(eu.status().taken);
  world.lines.heal();
  await world.agree(eu, us);
  expect([eu.get('new'), us.get('lost')]).toEqual([1, 10]);
});

test('a lost write reveals a restore, although no vector of its relay covers it', async () => {
  // Sites with different namespaces do not adopt each other's vectors.
  await open('eu', { ...OLD, namespaces: ['shop', 'other'], peers: [{ site: 'us' }, 'ap'] });
  const ap = await open('ap', { ...OLD, peers: [{ site: 'eu' }, { site: 'us' }] });
  const machine = await loseWrite(await open('us', { ...OLD, peers: ['eu'] }));
  const us = await open('us', { ...OLD, peers: ['ap'], machine });
  const reasons = [];
  us.engine.on('epoch', ({ reason }) => reasons.push(reason));
  await pass();
  await us.keys().set('new', 1);
  await pass();
  expect([reasons, us.get('lost'), ap.get('new')]).toEqual([['restored'], 10, 1]);
});

test('a split is announced to an old peer that has read both histories', async () => {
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
  expect([ap.get('new'), ap.get('lost')]).toEqual([20, undefined]);
  world.lines.heal();
  await world.agree(eu, ap, us);
  expect(machine.siteLog.lineage.splits).toMatchObject([{ isAnnounced: true }]);
  expect([ap.get('lost'), eu.get('new')]).toEqual([10, 20]);
});

test('a peer that keeps remembering lost writes is refused after five epochs', async () => {
  await open('eu', { ...OLD, peers: [{ site: 'us' }] });
  const us = await open('us', { ...OLD, peers: ['eu'] });
  await pass();
  const reasons = [];
  us.engine.on('epoch', ({ reason }) => reasons.push(reason));
  const codec = new MessageCodec(await loadChecksum());
  world.lines.onResponse = ({ bytes }) => {
    const { header } = codec.decodeResponse(bytes);
    const versionVector = { [us.machine.siteLog.site]: 1_000_000 };
    return codec.encode({ header: { ...header, versionVector, cursorHistory: [] } });
  };
  await world.clock.advance(180_000);
  expect(reasons).toEqual(new Array(5).fill('restored'));
  expect(us.status().reason).toContain('two copies of us may be running');
});
