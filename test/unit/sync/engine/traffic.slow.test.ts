// Pushes and pulls run side by side, and a write should cross the network only once.
import { afterEach, beforeEach, expect, test } from 'vitest';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

const VALUE = 'a value that is easy to count';

let world: SyncWorld;
let sent: number;
beforeEach(() => {
  world = new SyncWorld();
  sent = 0;
  const count = ({ bytes }) => {
    sent += Buffer.from(bytes).toString('latin1').split(VALUE).length - 1;
    return bytes;
  };
  Object.assign(world.lines, { onRequest: count, onResponse: count });
});
afterEach(async () => {
  expect(await world.close(), 'timers that are left after every engine was closed').toBe(0);
});

async function start(toward = 'us') {
  const eu = await world.site('eu', { peers: [toward] });
  const us = await world.site('us', { peers: ['eu'] });
  await world.agree();
  await world.clock.advance(100);
  return { eu, us };
}

test.each([
  ['both sites call', 'us'],
  ['one site calls', { site: 'us' }],
])('each write travels once, and never back, if %s', async (_, toward) => {
  const { eu, us } = await start(toward);
  for (let at = 0; at < 100; at++) {
    await (at % 3 === 0 ? us : eu).keys().set(`key ${at}`, VALUE);
    await world.clock.advance(1 + (at % 7));
  }
  await world.agree();
  expect(sent).toBe(100);
});

test('a first copy is not pushed to a site that is pulling it', async () => {
  const eu = await world.site('eu', { peers: ['us'] });
  for (let at = 0; at < 5000; at++) await eu.keys().set(`key ${at}`, VALUE);
  eu.engine.pause();
  const us = await world.site('us', { peers: ['eu'] });
  eu.engine.resume();
  await world.clock.until(() => us.status().isComplete);
  expect(sent).toBe(5000);
});

test('a site that has stopped pulling is pushed to', async () => {
  const { eu, us } = await start();
  us.engine.pause();
  await world.clock.advance(5);
  await eu.keys().set('a', VALUE);
  await world.clock.until(() => us.get('a') === VALUE, 5000);
});

test('a message that was overtaken does not make a peer seem to lack what it has', async () => {
  const { eu, us } = await start({ site: 'us' });
  const late = world.lines.asked.at(-1);
  await eu.keys().set('a', VALUE);
  await world.agree();
  const carrier = world.lines.carrier('us-again');
  await world.value(world.lines.carry(carrier, late, new AbortController().signal));
  expect([us.get('a'), eu.status().state]).toEqual([VALUE, 'current']);
});

test('a late message does not make a peer seem to lack a settled conflict', async () => {
  const { eu, us } = await start({ site: 'us' });
  await Promise.all([eu.keys().set('a', { left: 1 }), us.keys().set('a', { right: 2 })]);
  await world.agree();
  await world.clock.advance(1000);
  const states = new Set();
  for (const { bytes } of world.lines.asked.slice(0, -1)) {
    await world.value(world.lines.receiveAt('eu', 'us', bytes, AbortSignal.abort()));
    states.add(eu.status().state);
  }
  expect([...states]).toEqual(['current']);
});

test('a restored site that cannot call its peer is pushed to, although nobody writes', async () => {
  const { eu, us } = await start({ site: 'us' });
  const machine = await eu.image();
  await us.keys().set('a', VALUE);
  await world.agree();
  await world.value(eu.engine.close());
  const engine = { random: () => 0.3 };
  const restored = await world.site('eu', { machine, engine, peers: [{ site: 'us' }] });
  await world.clock.advance(60_000);
  expect([restored.get('a'), us.status().state]).toEqual([VALUE, 'current']);
});
