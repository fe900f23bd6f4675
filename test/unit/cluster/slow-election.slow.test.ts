import { expect, test } from 'vitest';
import { withHosts } from '../../support/cluster/hosts.ts';

const member = { node: { electionTimeoutMs: [5000, 10_000] } };

test('a longer election timeout lets two members with very slow disks elect a leader', () =>
  withHosts({ member }, async ({ leader, one, other, world }) => {
    for (const { disk } of [one, other]) disk.delays.add(() => world.wait(600));
    leader.process.end();
    const hasLeader = () => [one, other].some(({ node }) => node.status().role === 'leader');
    expect(await world.until(hasLeader, 60_000)).toBe(true);
    const keys = one.process.cluster.keys('orders');
    await expect(keys.set('after', 1, { timeoutMs: 30_000 })).resolves.toHaveProperty('revision');
  }));
