// In a mesh, one site's merge can become the common ancestor of the other two sites' versions.
import { PullStrategy } from 'coxswain/sync';
import { expect, onTestFinished, test } from 'vitest';
import { OLD_MERGE } from '../../../support/sync/merging-sites.ts';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

const NAMES = ['a', 'b', 'c'];

test.each([63365, 71284])(
  'a resolver that needs an ancestor keeps every field: %i',
  async (seed) => {
    let state = seed;
    const below = (limit) => {
      state = (state * 48271) % 2147483647;
      return state % limit;
    };
    const world = new SyncWorld({ hasTerms: true });
    onTestFinished(async () => void (await world.close()));
    const pass = (ms) => world.clock.advance(ms);
    const sites = new Map();
    for (const name of NAMES) {
      const peers = NAMES.filter((each) => each !== name).map((site) => {
        return { site, addresses: [site], strategies: [new PullStrategy({ batchSize: 1 })] };
      });
      sites.set(name, await world.site(name, { peers, receiver: { resolver: OLD_MERGE } }));
    }
    const counts = { a: 0, b: 0, c: 0 };
    await sites.get('a').keys().set('k', counts);
    await pass(5000);
    for (let round = 0; round < 3; round++) {
      for (const site of sites.values()) site.engine.pause();
      await pass(10);
      for (const [name, site] of sites) {
        for (let left = below(4); left > 0; left--) {
          await pass(1);
          await site.keys().set('k', { ...site.get('k'), [name]: ++counts[name] });
          await site.keys().set(`${name}${round}${left}`, 1);
        }
      }
      for (const site of sites.values()) {
        if (below(3) === 0) continue;
        site.engine.resume();
        await pass(below(2) ? 1500 : 1);
      }
    }
    for (const site of sites.values()) site.engine.resume();
    await pass(10_000);
    for (const site of sites.values()) expect(site.get('k')).toEqual(counts);
  },
);
