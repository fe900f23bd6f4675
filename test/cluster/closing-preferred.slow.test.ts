// A preferred member that drains its server fails `/ready`, and so must not be made the leader.
import { ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { pause, silentLogger } from '../../src/host/index.ts';
import { loadChecksum } from '../../src/lib/checksum.ts';
import { ClusterWorld } from '../../src/testkit/cluster/cluster-world.ts';

test.each([
  ['runs', 'leader'],
  ['drains', 'follower'],
])('a preferred member that %s ends as a %s', async (what, role) => {
  await loadChecksum();
  const clock = new ManualClock();
  const member = { preferredLeaders: 'a' };
  const world = new ClusterWorld({
    size: 3,
    workers: 0,
    clock,
    logger: silentLogger,
    seed: 1,
    member,
  });
  onTestFinished(() => clock.run(world.close(), 120_000));
  const cluster = (id) => world.running.get(id).cluster;
  for (const id of 'abc') await clock.run(world.start(id, {}));
  await clock.until(() => void cluster('c').node.campaign() ?? world.leader() !== undefined);
  await clock.run(cluster('a').ready());
  expect(cluster('c').node.status().role).toBe('leader');
  if (what === 'drains') void cluster('a').close(() => pause(clock, 25_000, undefined));
  await clock.advance(20_000);
  expect(cluster('a').node.status().role).toBe(role);
});
