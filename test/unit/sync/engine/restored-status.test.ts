// A restored site reuses revisions, so the peer's checkpoint says nothing about its new writes.
import { describe, expect, onTestFinished, test } from 'vitest';
import { seededRandom } from '../../../support/seed.ts';
import { SyncWorld, TERM_MODES } from '../../../support/sync/sync-world.ts';

/** `us` has not started yet, and has lost twenty writes that `eu` has. */
async function restore(mode, settings = {}) {
  const world = new SyncWorld(mode);
  onTestFinished(async () => void (await world.close()));
  const options = { peers: ['eu'], settings, engine: { random: seededRandom() } };
  const eu = await world.site('eu', { peers: [{ site: 'us' }] });
  const lost = await world.site('us', options);
  await lost.keys().set('shared', 1);
  await world.agree();
  const machine = await lost.image();
  for (let at = 0; at < 20; at++) await lost.keys().set(`lost-${at}`, 1);
  await world.agree();
  await world.value(lost.engine.close());
  return { world, eu, us: await world.unstarted('us', { ...options, machine }) };
}

describe.each(TERM_MODES)('a restored site, $mode', (mode) => {
  test('counts its new write as unsent', async () => {
    const { eu, us, world } = await restore(mode);
    const beforeArrival = [];
    us.engine.on('status', (status) => eu.get('new') ?? beforeArrival.push(status));
    await us.keys().set('new', 1);
    await world.value(us.engine.start());
    await world.agree(eu, us);
    expect(eu.get('new')).toBe(1);
    expect(beforeArrival).not.toEqual([]);
    expect(beforeArrival.filter(({ state, unsent }) => state === 'current' || !unsent)).toEqual([]);
  });

  test.each([1, 2])('keeps a new tombstone if the link fails after response %i', async (last) => {
    const { eu, us, world } = await restore(mode, { keepRevisions: 2 });
    await us.keys().delete('shared');
    const { revision } = us.machine.siteLog;
    for (const value of [1, 2, 3, 4]) await us.keys().set('later', value);
    let responses = 0;
    world.lines.onResponse = ({ bytes }) => {
      if (++responses === last) world.lines.cut('eu');
      return bytes;
    };
    await world.value(us.engine.start());
    await world.clock.advance(180_000);
    expect(eu.get('shared')).toBe(1);
    expect(us.status().sent).toBeLessThan(revision);
    world.lines.heal();
    await world.agree(eu, us);
    expect([eu.get('shared'), us.get('shared')]).toEqual([undefined, undefined]);
    await world.clock.advance(180_000);
    expect(us.latest('shared')).toBeUndefined();
  });
});
