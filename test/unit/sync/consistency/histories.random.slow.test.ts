// Random histories of two sites that write, delete and replicate at any time. Nothing is lost in
// them, so any difference that a check reports is lag mistaken for damage.
import { ConsistencyChecker } from 'coxswain/sync';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { SyncWorld } from '../../../support/sync/sync-world.ts';
import { checkAsync } from '../../../support/versions/runs.ts';

const site = fc.constantFrom('eu', 'us');
const step = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({ site, key: fc.integer({ min: 0, max: 4 }), value: fc.nat(3) }),
  },
  { weight: 2, arbitrary: fc.record({ site, key: fc.integer({ min: 0, max: 4 }) }) },
  { weight: 4, arbitrary: fc.record({ advanceMs: fc.constantFrom(1, 3, 30, 1000) }) },
  { weight: 1, arbitrary: fc.record({ pauses: site }) },
  { weight: 1, arbitrary: fc.record({ resumes: site }) },
  { weight: 3, arbitrary: fc.record({ checks: site }) },
);

it('a check never reports changes in flight as differences', async () => {
  let checks = 0;
  await checkAsync(fc.array(step, { minLength: 10, maxLength: 60 }), async (steps) => {
    const world = new SyncWorld();
    const sites = {
      eu: await world.site('eu', { peers: ['us'] }),
      us: await world.site('us', { peers: ['eu'] }),
    };
    const checkers = Object.fromEntries(
      Object.entries(sites).map(([name, { engine }]) => {
        return [name, new ConsistencyChecker({ engine, clock: world.clock })];
      }),
    );
    await sites.eu.keys().set('first', 1);
    await world.agree();
    for (const { advanceMs, checks: by, key, pauses, resumes, site, value } of steps) {
      if (advanceMs !== undefined) await world.clock.advance(advanceMs);
      if (pauses !== undefined) sites[pauses].engine.pause();
      if (resumes !== undefined) sites[resumes].engine.resume();
      if (value !== undefined) await sites[site].keys().set(`key ${key}`, value);
      else if (site !== undefined && sites[site].get(`key ${key}`) !== undefined) {
        await sites[site].keys().delete(`key ${key}`);
      }
      if (by === undefined) continue;
      const other = by === 'eu' ? 'us' : 'eu';
      const { equal, extra, mismatch, missing } = await world.value(checkers[by].check(other));
      checks++;
      expect({ equal, extra, mismatch, missing }).toEqual({
        equal: true,
        extra: [],
        mismatch: [],
        missing: [],
      });
    }
    for (const { engine } of Object.values(sites)) engine.resume();
    await world.agree();
    expect(await world.close()).toBe(0);
  });
  expect(checks).toBeGreaterThan(10);
});
