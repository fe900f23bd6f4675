// The traffic of a check. Both sites are in this process, so the numbers are the same in each run.
import { ConsistencyChecker } from 'coxswain/sync';
import { afterEach, expect, it } from 'vitest';
import { loadChecksum } from '../../../../src/lib/checksum.ts';
import { MessageCodec } from '../../../../src/sync/codec/message-codec.ts';
import { Forgetful } from '../../../support/sync/forgetful.ts';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

const KEYS = 3000;

let world = new SyncWorld();
afterEach(async () => {
  expect(await world.close()).toBe(0);
});

/** The cost of a check beyond the header that every request and response has. */
async function costOf(differences, prefix = 'user') {
  world = new SyncWorld();
  const lossy = new Forgetful();
  const eu = await world.site('eu', { peers: ['us'] });
  const us = await world.site('us', { peers: ['eu'], engine: { receivers: [lossy] } });
  lossy.inner = us.receivers[0];
  const keys = Array.from({ length: KEYS }, (_, at) => `user/${10_000 + at}`);
  for (const key of keys) await eu.keys().set(key, 1);
  await world.agree();
  const changed = keys.slice(0, differences).map((key) => key.replace('user', prefix));
  for (const key of changed) lossy.keys.add(key);
  for (const key of changed) await eu.keys().set(key, 'changed');
  await world.clock.advance(5000);
  const codec = new MessageCodec(await loadChecksum());
  const checker = new ConsistencyChecker({ engine: us.engine, clock: world.clock });
  await world.value(checker.check('eu'));
  let headers = 0;
  world.lines.onRequest = ({ bytes }) => {
    if (bytes[0] !== 2) return bytes;
    const { header } = codec.decodeRequest(bytes);
    headers += codec.encode({ header }).length;
    return bytes;
  };
  world.lines.onResponse = ({ bytes }) => {
    const {
      batch: _batch,
      header,
      wantsCursorHistory: _wants,
      ...compared
    } = codec.decodeResponse(bytes);
    if (Object.keys(compared).length > 0) headers += codec.encode({ header }).length;
    return bytes;
  };
  for (const { engine } of [eu, us]) engine.pause();
  headers = 0;
  const { bytes, mismatch, missing, roundTrips } = await world.value(checker.check('eu'));
  expect([...mismatch, ...missing]).toHaveLength(differences);
  await checker.close();
  return { bytes: bytes - headers, roundTrips };
}

it('equal sites find out in one round trip and 64 bytes', async () => {
  const { bytes, roundTrips } = await costOf(0);
  expect(roundTrips).toBe(1);
  expect(bytes).toBeLessThanOrEqual(64);
});

it.each([
  ['one lost key', 1, 'lost', 256],
  ['one changed key', 1, 'user', 256],
  ['100 lost keys', 100, 'lost', 10_000],
  ['100 changed keys', 100, 'user', 10_000],
])('%s cost two round trips and few bytes', async (_title, differences, prefix, most) => {
  const { bytes, roundTrips } = await costOf(differences, prefix);
  expect(roundTrips).toBe(2);
  expect(bytes).toBeLessThanOrEqual(most);
});
