// Sites that are refused for what their headers say.
import { expect, onTestFinished, test } from 'vitest';
import { loadChecksum } from '../../../../src/lib/checksum.ts';
import { MessageCodec } from '../../../../src/sync/codec/message-codec.ts';
import { openHub } from '../../../support/sync/open-hub.ts';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

const TOO_OLD = 'runs coxswain 0.6 or older';
const REFUSED = { state: 'refused', reason: expect.stringContaining(TOO_OLD) };
const codec = new MessageCodec(await loadChecksum());

/** Until the lines are healed, the site sends the headers of release 0.6. */
function makeOld({ lines }: SyncWorld, site: string): void {
  const old = (message) =>
    codec.encode({ ...message, header: { ...message.header, lines: undefined } });
  lines.onRequest = ({ bytes, from }) => (from === site ? old(codec.decodeRequest(bytes)) : bytes);
  lines.onResponse = ({ bytes, to }) => (to === site ? old(codec.decodeResponse(bytes)) : bytes);
}

function openWorld(): SyncWorld {
  const world = new SyncWorld({ hasTerms: true });
  onTestFinished(async () => void (await world.close()));
  return world;
}

test('a site of 0.6 is refused for a long time, and nothing is lost', async () => {
  const world = openWorld();
  const eu = await world.site('eu', { peers: ['old'], settings: { keepRevisions: 5 } });
  const old = await world.site('old', { peers: ['eu'] });
  for (const key of ['deleted by eu', 'deleted by old']) await eu.keys().set(key, 1);
  await world.agree();
  makeOld(world, 'old');
  for (const { engine } of [eu, old]) engine.pause();
  for (const site of [eu, old]) {
    await site.keys().delete(`deleted by ${site.name}`);
    for (let count = 1; count <= 10; count++) await site.keys().set(site.name, count);
  }
  for (const { engine } of [eu, old]) engine.resume();
  await world.clock.advance(600_000);
  expect([eu.status(), old.status()]).toMatchObject([REFUSED, REFUSED]);
  expect(eu.get('old')).toBeUndefined();
  world.lines.heal();
  await world.agree();
  const keys = ['eu', 'old', 'deleted by eu', 'deleted by old'];
  expect(keys.map((key) => old.get(key))).toEqual([10, 10, undefined, undefined]);
});

test('a device of 0.6 is refused and keeps its write, and its hub warns once', async () => {
  const { hub, openTill, pass, warnings, world } = await openHub();
  makeOld(world, 'till');
  const till = await openTill();
  await till.keys().set('order', 1);
  await pass(130_000);
  expect([till.status(), hub.get('order')]).toMatchObject([REFUSED, undefined]);
  expect(warnings.filter((text) => text.includes(TOO_OLD))).toHaveLength(1);
  world.lines.heal();
  await pass(130_000);
  expect(hub.get('order')).toBe(1);
});

test('a peer that keeps remembering lost writes is refused after five epochs', async () => {
  const world = openWorld();
  let draws = 0;
  await world.site('eu', { peers: [{ site: 'us' }] });
  const us = await world.site('us', {
    peers: ['eu'],
    engine: { random: () => (++draws % 97) / 97 },
  });
  await world.clock.advance(5000);
  const reasons = [];
  us.engine.on('epoch', ({ reason }) => reasons.push(reason));
  world.lines.onResponse = ({ bytes }) => {
    const { header } = codec.decodeResponse(bytes);
    const versionVector = { [us.machine.siteLog.site]: 1_000_000 };
    const forgetful = { lines: {}, historyHashes: {}, cursorHistory: [] };
    return codec.encode({ header: { ...header, ...forgetful, versionVector } });
  };
  await world.clock.advance(180_000);
  expect(reasons).toEqual(new Array(5).fill('restored'));
  expect(us.status().reason).toContain('two copies of us may be running');
});
