// What alerts read of a real cluster, while members and leaders are lost.
import { type Alert, AlertManager, alertRules, nodeReadings } from 'coxswain/monitor';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { World } from '../../../support/cluster/nodes.ts';

/** A slow network, so that minutes have fewer messages. */
const timing = { heartbeatMs: 500, electionTimeoutMs: [5000, 10_000] } as const;

let world: World;
const managers: AlertManager[] = [];
const told: string[] = [];

beforeEach(async () => {
  world = new World('abc');
  for (const id of 'abc') await world.open(id, timing);
});
afterEach(async () => {
  for (const manager of managers.splice(0)) await manager.close();
  told.length = 0;
  await world.close();
});

function watch(id: string): AlertManager {
  const { clock } = world;
  const rules = { electionTimeoutMs: timing.electionTimeoutMs };
  const sources = [nodeReadings(world.node(id))];
  const manager = new AlertManager({ rules: alertRules(rules), sources, clock });
  const tell = (what: string) => (alert: Alert) => {
    told.push(`${id}: ${what} ${alert.rule.name} ${alert.of}`);
  };
  managers.push(manager.on('alert', tell('alert')).on('resolved', tell('resolved')));
  return manager;
}

describe('the ready-made alerts', () => {
  test('are silent in a cluster that works', async () => {
    const leader = await world.elect('a');
    for (const id of 'abc') watch(id);
    for (let round = 0; round < 12; round++) {
      await world.value(leader.propose('x'));
      await world.clock.advance(30_000);
    }
    expect(told).toEqual([]);
  });

  test('report a member that is down, until another member leads', async () => {
    await world.elect('a');
    watch('a');
    await world.clock.advance(10_000);
    await world.node('c').close();
    await world.clock.advance(120_000);
    expect(told).toEqual(['a: alert member-down c']);
    await world.clock.advance(300_000);
    expect(told).toEqual(['a: alert member-down c', 'a: alert no-spare-voter a']);
    told.length = 0;
    watch('b');
    await world.value(world.node('a').transferLeadership('b'));
    await world.clock.advance(120_000);
    expect(told.sort()).toEqual([
      'a: resolved member-down c',
      'a: resolved no-spare-voter a',
      'b: alert member-down c',
    ]);
  });

  test('report that the cluster cannot commit', async () => {
    await world.elect('a');
    watch('c');
    for (const id of 'ab') await world.node(id).close();
    await world.clock.advance(60_000);
    expect(told).toEqual(['c: alert no-leader c']);
  });
});

test('every alert about nodes has a reading', async () => {
  const leader = await world.elect('a');
  await world.value(leader.propose('x'));
  const names = new Set([...nodeReadings(leader).read()].map(([metric]) => metric));
  const metrics = alertRules().map(({ metric }) => metric);
  const others =
    /^(sync_|job_|backup_|live_|readers_|tokens_|certificate_|timer_overdue_ms|blocked_additions)/;
  const missing = metrics.filter((name) => !others.test(name) && !names.has(name));
  expect(missing).toEqual([]);
});
