// Listing, retrying and dropping the versions that a site could not apply.
import { afterEach, beforeEach, expect, test } from 'vitest';
import {
  type EngineSite,
  HOLDS_EARLY_VERSIONS,
  SyncWorld,
} from '../../../support/sync/sync-world.ts';

let world: SyncWorld;
let eu: EngineSite;
let us: EngineSite;
beforeEach(async () => {
  world = new SyncWorld(HOLDS_EARLY_VERSIONS);
  eu = await world.site('eu', { peers: ['us'] });
  us = await world.site('us', { peers: ['eu'] });
  await eu.keys().set('a', 'old');
  await world.agree();
  // The clock of `eu` is wrong for one write.
  eu.skewMs = 600_000;
  await eu.keys().set('a', 'early');
  eu.skewMs = 0;
  await world.clock.until(() => us.status().deadLetters === 1);
});
afterEach(async () => {
  expect(await world.close(), 'timers that are left after every engine was closed').toBe(0);
});

function letter() {
  const [first] = us.engine.deadLetters.list({ site: 'eu' });
  if (first === undefined) throw new Error('there is no dead letter');
  return first;
}

test('a dead letter shows the version, why it was not applied, and when it will be', () => {
  expect(letter()).toMatchObject({
    from: 'eu',
    reason: 'clock',
    message: expect.stringContaining('ms ahead'),
    dueMs: expect.any(Number),
    version: { key: 'a', namespace: 'shop', value: 'early' },
  });
  expect(us.engine.deadLetters.list({ site: 'ap' })).toEqual([]);
});

test('a dead letter that still cannot be applied stays', async () => {
  const { id } = letter();
  const refusal = { code: 'ERR_VERSION_RECORD', message: expect.stringContaining('ms ahead') };
  await expect(us.engine.deadLetters.retry(id)).rejects.toMatchObject(refusal);
  expect([us.status().deadLetters, us.get('a')]).toEqual([1, 'old']);
});

test('a dead letter can be applied as soon as the clock of this site allows it', async () => {
  const { id } = letter();
  us.skewMs = 700_000;
  expect(await us.engine.deadLetters.retry(id)).toEqual({ type: 'taken' });
  expect([us.status().deadLetters, us.get('a')]).toEqual([0, 'early']);
});

test('a version that is dropped counts nowhere: the local value supersedes it', async () => {
  const { id } = letter();
  await us.engine.deadLetters.drop(id, { by: 'ada', reason: 'written by a broken clock' });
  await world.agree();
  expect([eu.get('a'), us.get('a')]).toEqual(['old', 'old']);
  expect(us.status().deadLetters).toBe(0);
  // It does not come back when its time has come.
  await world.clock.advance(3_600_000);
  expect([eu.get('a'), us.get('a')]).toEqual(['old', 'old']);
  const { createdBy, reason } = us.latest(id, '.sync') ?? {};
  expect({ createdBy, reason }).toEqual({ createdBy: 'ada', reason: 'written by a broken clock' });
});

test('a dead letter cannot be dropped if its key never existed here', async () => {
  eu.skewMs = 600_000;
  await eu.keys().set('new', 1);
  eu.skewMs = 0;
  await world.clock.until(() => us.status().deadLetters === 2);
  const isNew = ({ version }: ReturnType<typeof letter>) =>
    Reflect.get(Object(version), 'key') === 'new';
  const { id } = us.engine.deadLetters.list().find(isNew) ?? letter();
  const why = { by: 'ada', reason: 'a test' };
  const refusal = {
    code: 'ERR_CONDITION',
    message: expect.stringContaining('shop/new never existed'),
  };
  await expect(us.engine.deadLetters.drop(id, why)).rejects.toMatchObject(refusal);
  await us.keys().set('new', 2);
  await us.engine.deadLetters.drop(id, why);
  await world.agree();
  expect([eu.get('new'), us.get('new')]).toEqual([2, 2]);
});

test('a dead letter in a namespace that is not replicated waits until it is again', async () => {
  const both = { namespaces: ['shop', 'more'] };
  await world.close();
  world = new SyncWorld(HOLDS_EARLY_VERSIONS);
  eu = await world.site('eu', { peers: ['us'], ...both });
  us = await world.site('us', { peers: ['eu'], ...both });
  eu.skewMs = 600_000;
  await eu.keys('more').set('a', 'early');
  eu.skewMs = 0;
  await world.clock.until(() => us.status().deadLetters === 1);
  await world.value(us.engine.close());
  const { machine } = us;
  us = await world.site('us', { peers: ['eu'], machine });
  const refusal = {
    code: 'ERR_CONDITION',
    message: expect.stringContaining('more is not replicated'),
  };
  await expect(us.engine.deadLetters.retry(letter().id)).rejects.toMatchObject(refusal);
  await world.clock.advance(1_200_000);
  await world.value(us.engine.close());
  us = await world.site('us', { peers: ['eu'], machine, ...both });
  await world.clock.until(() => us.get('a', 'more') === 'early');
});

test('an unknown dead letter, or a decision without an author, is refused', async () => {
  const { deadLetters } = us.engine;
  const refusal = { code: 'ERR_INVALID_OPTION' };
  await expect(deadLetters.retry('letter x')).rejects.toMatchObject(refusal);
  await expect(deadLetters.drop(letter().id, { reason: 'x' })).rejects.toMatchObject(refusal);
});

test('a dead letter that is still too early when due stays, and is applied later', async () => {
  await us.proposer.propose({ type: 'configure', settings: { maxClockAheadMs: 5000 } });
  await world.clock.advance(560_000);
  expect([us.status().deadLetters, us.get('a')]).toEqual([1, 'old']);
  await world.clock.advance(40_000);
  expect([us.status().deadLetters, us.get('a')]).toEqual([0, 'early']);
});
