// The checker of `npm run sim:gray` on histories that are made by hand. `test:sim` runs the seeds.
import { expect, test } from 'vitest';
import { type GrayHistory, violationsIn } from '../../tools/sim-gray/checker.ts';
import type { Observation } from '../../tools/sim-gray/workload.ts';

const at = (what: Observation['what'], process: string, startMs: number, more = {}) => ({
  what,
  process,
  startMs,
  endMs: startMs + 10,
  hasWorked: true,
  ...more,
});
const steady = Array.from({ length: 40 }, (_, second) => 1000 * second).flatMap((ms) =>
  (['write', 'turn', 'job'] as const).map((what) => at(what, 'b', ms)),
);
const without = (what: string) => steady.filter((each) => each.what !== what || each.endMs < 9000);
const failedRead = at('read', 'a', 20_000, { hasWorked: false });
const healthy: GrayHistory = {
  plan: {
    seed: 0,
    size: 3,
    failure: 'hung-disk',
    victims: 'leader',
    amountMs: 0,
    crashesLeader: false,
  },
  fromMs: 0,
  untilMs: 40_000,
  sick: ['a'],
  healthy: ['b'],
  crashed: [],
  stoppedByThemselves: [],
  observations: [...steady, failedRead, at('lock-lost', 'a', 9000)],
  unready: new Map([['a', [20_005]]]),
  warned: new Map([['a', [1000]]]),
  leaderChanges: 1,
  hasLostKey: false,
  unclosed: [],
};

test('a sick member that steps aside and says so is no violation', () => {
  expect(violationsIn(healthy)).toEqual([]);
});

test.each<[string, Partial<GrayHistory>]>([
  ['no write of b', { observations: without('write') }],
  ['b was not granted the lock', { observations: without('turn') }],
  ['the job did not run', { observations: without('job') }],
  ['m was not delivered', { observations: [...steady, at('sent', 'b', 0, { message: 'm' })] }],
  ['b has lost its lock', { observations: [...steady, at('lock-lost', 'b', 0)] }],
  ['a passes /ready', { unready: new Map() }],
  ['has logged nothing', { warned: new Map() }],
  ['changed 2 times', { leaderChanges: 2 }],
])('the checker reports: %s', (text, change) => {
  expect(violationsIn({ ...healthy, ...change })).toEqual([expect.stringContaining(text)]);
});
