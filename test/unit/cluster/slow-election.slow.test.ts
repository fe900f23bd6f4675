import { expect, test } from 'vitest';
import { codeOf, keysOf, withHosts } from '../../support/cluster/hosts.ts';

test.each([
  [600, 'the default', {}],
  [2000, 'the default', {}],
  [3000, 'a longer', { node: { electionTimeoutMs: [5000, 10_000] } }],
])('two members whose syncs take %i ms elect a leader with %s timeout', (ms, _, member) =>
  withHosts({ member }, async ({ leader, one, other, world }) => {
    for (const { disk } of [one, other]) disk.delays.add(() => world.wait(ms));
    leader.process.end();
    expect(await codeOf(keysOf(one).set('after', 1, { timeoutMs: 60_000 }))).toBe('done');
  }),
);
