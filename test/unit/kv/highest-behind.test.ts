import { expect, test } from 'vitest';
import { SyncWorld } from '../../support/sync/sync-world.ts';

test("highestBehind has each writer's highest dot, and all but plain writes", async () => {
  const world = new SyncWorld();
  const [eu, us] = [
    await world.site('eu', { peers: ['us'] }),
    await world.site('us', { peers: ['eu'] }),
  ];
  for (let at = 0; at < 100; at++) await eu.keys().set(`k${100 + ((at * 37) % 100)}`, 1);
  await eu.keys('z').set('later', 1);
  await world.agree();
  await us.keys().set('k120', 2);
  await us.keys().set('k140a', 2);
  for (const key of ['k160', 'k161']) await eu.keys().delete(key);
  await world.agree();
  const log = eu.machine.siteLog;
  const summaryOf = (versions) => {
    const summary = {};
    for (const { key, stamp, version } of versions) {
      const name = version === 1 ? stamp.dot.site : key;
      summary[name] = Math.max(summary[name] ?? 0, stamp.dot.revision);
    }
    return summary;
  };
  for (const { key } of log.behind('shop', '')) {
    expect(summaryOf(log.highestBehind('shop', key))).toEqual(summaryOf(log.behind('shop', key)));
  }
  expect([...log.highestBehind('shop', '')].length).toBeLessThan(20);
  await world.close();
});
