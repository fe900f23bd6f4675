import { expect, test } from 'vitest';
import { Upgrades, type UpgradesParts } from '../../../../src/node/upkeep/upgrades.ts';

test('a follower answers the questions of its leader once in a heartbeat at most', () => {
  const state = { role: 'follower', leader: 'b', now: 0, options: { heartbeatMs: 50 } };
  const sent: string[] = [];
  const reports = { send: (to) => sent.push(to) };
  const upgrades = new Upgrades({ state, reports, machineVersion: 2 } as unknown as UpgradesParts);
  for (const now of [0, 0, 49, 50, 51]) {
    state.now = now;
    upgrades.receive('b', { type: 'capabilities', features: 2, machineVersion: 2 });
  }
  expect(sent).toEqual(['b', 'b']);
});
