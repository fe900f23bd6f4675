import { expect, test } from 'vitest';
import { codeOf, keysOf, withHosts } from '../support/cluster/hosts.ts';

test.each([
  [[600, 600], 'the default', {}],
  [[2000, 2000], 'the default', {}],
  [[3000, 3000], 'the default', {}],
  [[0, 1900], 'the default', {}],
  [[0, 0, 1200], 'the default', {}],
  [[0, 0, 1500, 1500], 'the default', {}],
  [[0, 0, 0, 1200, 1200, 1200], 'the default', {}],
  [[3000, 3000], 'a longer', { electionTimeoutMs: [5000, 10_000] }],
])('members whose syncs take %j ms elect a leader with %s timeout', (syncsMs, _, node) =>
  withHosts({ size: syncsMs.length + 1, member: { node } }, async ({ leader, one, world }) => {
    const others = world.members.filter((host) => host !== leader);
    for (const [at, { disk }] of others.entries()) disk.delays.add(() => world.wait(syncsMs[at]));
    leader.kill();
    expect(await codeOf(keysOf(one).set('after', 1, { timeoutMs: 120_000 }))).toBe('done');
  }),
);
