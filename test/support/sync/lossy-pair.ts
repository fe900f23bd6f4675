// Two sites for tests of comparisons: `us` can lose what `eu` writes, and has a checker.
import { ConsistencyChecker } from 'coxswain/sync';
import { expect, onTestFinished } from 'vitest';
import { Forgetful } from './forgetful.ts';
import { SyncWorld } from './sync-world.ts';

export async function lossyPair({ checker: options = {}, eu: ofEu = {}, us: ofUs = {} } = {}) {
  const world = new SyncWorld();
  const lossy = new Forgetful();
  const eu = await world.site('eu', { peers: ['us'], ...ofEu });
  const us = await world.site('us', { peers: ['eu'], engine: { receivers: [lossy] }, ...ofUs });
  lossy.inner = us.receivers[0];
  const checker = new ConsistencyChecker({ engine: us.engine, clock: world.clock, ...options });
  onTestFinished(async () => {
    await checker.close();
    expect(await world.close(), 'timers that are left after everything was closed').toBe(0);
  });
  await world.clock.advance(5000);
  let written = 0;
  /** Writes these keys, and gives them time to arrive. */
  const write = async (keys, { deletes = false, site = eu } = {}) => {
    const change = deletes ? { delete: true } : { content: Buffer.from(String(++written)) };
    for (let at = 0; at < keys.length; at += 1000) {
      const writes = keys
        .slice(at, at + 1000)
        .map((key) => ({ namespace: 'shop', key, ...change }));
      const { result } = await site.proposer.propose({ type: 'write', writes });
      expect(result).toMatchObject({ ok: true });
    }
    await world.clock.advance(5000);
  };
  /** Like `write`, but nothing arrives. */
  const lose = async (keys, how) => {
    for (const key of keys) lossy.keys.add(key);
    await write(keys, how);
    lossy.keys.clear();
  };
  const check = () => world.value(checker.check('eu'));
  return { world, eu, us, checker, check, write, lose };
}

export function keysNamed(prefix, count) {
  return Array.from({ length: count }, (_, at) => `${prefix}/${10_000 + at}`);
}
