// What a monitor learns from the tasks of an engine and from consistency checks.
import type { MetricsSnapshot } from 'coxswain';
import {
  AlertManager,
  alertRules,
  followChecker,
  followEngine,
  prometheusText,
  SyncMonitor,
} from 'coxswain/monitor';
import { ConsistencyChecker } from 'coxswain/sync';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { expectAlert } from '../../../support/scrapes.ts';
import { Forgetful } from '../../../support/sync/forgetful.ts';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

const EQUAL = {
  site: 'us',
  equal: true,
  missing: [],
  mismatch: [],
  extra: [],
  isTruncated: false,
  repaired: 0,
};

let world: SyncWorld;
let monitor: SyncMonitor;
let role: string;
const node = { metrics: () => ({ role }) as MetricsSnapshot };
const ends: (() => unknown)[] = [];
const reading = (name: string) => monitor.read().find(([metric]) => metric === name)?.[1];

beforeEach(() => {
  world = new SyncWorld();
  monitor = new SyncMonitor({ clock: world.clock });
  role = 'leader';
});
afterEach(async () => {
  for (const end of ends.splice(0)) await end();
  await world.close();
});

describe('a monitor that follows the tasks of an engine', () => {
  const start = async () => {
    const eu = await world.site('eu', { peers: ['us'] });
    const us = await world.site('us', { peers: ['eu'] });
    await world.agree();
    return { engine: eu.engine, us, cancel: followEngine(monitor, eu.engine, node) };
  };

  test('counts the same records and errors as a monitor that sees no tasks', async () => {
    const { engine, us } = await start();
    const blind = new SyncMonitor({ clock: world.clock });
    followEngine(blind, {
      peers: () => engine.peers(),
      on: engine.on.bind(engine),
      off: engine.off.bind(engine),
    });
    for (const each of [monitor, blind]) each.read();
    for (let at = 0; at < 5; at++) await us.keys().set(`key ${at}`, at);
    await world.value(engine.tasks.done(engine.tasks.start('us').id));
    world.lines.cut('us');
    engine.tasks.start('us', { maxRetries: 0 });
    await world.clock.advance(60_000);
    expect(monitor.engineTasks().map(({ state }) => state)).toEqual(['completed', 'failed']);
    expect(monitor.status().recordsSynced).toBeGreaterThanOrEqual(5);
    expect(monitor.status()).toEqual(blind.status());
    expect(monitor.streams()).toEqual(blind.streams());
  });

  test('reports a failed task with its reason until a retry, also on a follower', async () => {
    const { cancel, engine } = await start();
    role = 'follower';
    world.lines.cut('us');
    const { id } = engine.tasks.start('us', { maxRetries: 0 });
    await world.clock.advance(60_000);
    expect(monitor.engineTasks()).toMatchObject([
      { id, peer: 'us', state: 'failed', failures: 1, reason: expect.stringMatching(/./) },
    ]);
    expect(prometheusText([monitor])).toContain('coxswain_sync_tasks{peer="us",state="failed"} 1');
    expect(reading('sync_tasks_failed')).toBe(1);
    world.lines.heal();
    await world.value(engine.tasks.done(engine.tasks.retry(id).id));
    expect(monitor.engineTasks()).toMatchObject([{ state: 'completed', reason: undefined }]);
    expect(reading('sync_tasks_failed')).toBe(0);
    cancel();
    expect(monitor.engineTasks()).toEqual([]);
    expect(reading('sync_tasks_failed')).toBe('gone');
  });

  test.each([
    ['running', 125, 200, 0.25],
    ['paused', 900, 200, 1],
    ['running', 0, 200, 0],
    ['running', 100, 100, undefined],
    ['running', 100, undefined, undefined],
    ['completed', 100, 200, 1],
    ['cancelled', 200, 200, undefined],
  ] as const)('a %s task from 100, at %s of %s, has done %s', (state, cursor, target, done) => {
    const about = { id: 'one', site: 'us', direction: 'pull', failures: 0, updatedAt: 0 } as const;
    const tasks = { list: () => [{ ...about, state, from: 100, cursor, target }] };
    followEngine(monitor, { peers: () => [], on: () => undefined, off: () => undefined, tasks });
    expect(monitor.engineTasks()).toMatchObject([{ done }]);
  });
});

describe('a monitor that follows a ConsistencyChecker', () => {
  /** `eu` has lost a key, and a check has found that. */
  const start = async () => {
    const { clock } = world;
    const lossy = new Forgetful();
    const eu = await world.site('eu', { peers: ['us'], engine: { receivers: [lossy] } });
    const us = await world.site('us', { peers: ['eu'] });
    lossy.inner = eu.receivers[0];
    await world.agree();
    lossy.keys.add('tea');
    for (const key of ['tea', 'milk']) await us.keys().set(key, 1);
    const checker = new ConsistencyChecker({ engine: eu.engine, clock, checkIntervalMs: 10_000 });
    const rules = alertRules().filter(({ name }) => name === 'sync-differs');
    const alerts = new AlertManager({ clock, rules, sources: [monitor] });
    ends.push(
      () => checker.close(),
      () => alerts.close(),
    );
    followEngine(monitor, eu.engine, node);
    const cancel = followChecker(monitor, checker, node);
    await clock.until(() => alerts.active().length === 1, 60_000);
    return { alerts, cancel, engine: eu.engine, lossy, us };
  };

  test('keeps its alert while checks fail, and ends it when the sites are equal', async () => {
    const { alerts, lossy, us } = await start();
    const last = { equal: false, missing: 1, keys: [expect.stringMatching(/\/tea$/)] };
    expect(monitor.checks()).toMatchObject([{ peer: 'us', last, failure: undefined }]);
    await expectAlert('sync-differs', prometheusText([monitor]));
    world.lines.cut('us');
    await world.clock.advance(180_000);
    expect(monitor.checks()).toMatchObject([{ last, failure: { code: expect.any(String) } }]);
    expect(reading('sync_check_age_ms')).toBeGreaterThanOrEqual(180_000);
    expect(alerts.active()).toMatchObject([{ of: 'us' }]);
    world.lines.heal();
    lossy.keys.clear();
    await us.keys().set('tea', 2);
    await world.clock.until(() => alerts.active().length === 0, 600_000);
    expect(monitor.checks()).toMatchObject([{ last: { equal: true }, failure: undefined }]);
  });

  test.each(['steps down', 'removes the peer', 'stops following'])(
    'ends its alert when the member %s',
    async (what) => {
      const { alerts, cancel, engine } = await start();
      if (what === 'steps down') role = 'follower';
      if (what === 'removes the peer') engine.removePeer('us');
      if (what === 'stops following') cancel();
      await world.clock.advance(120_000);
      expect(alerts.active()).toEqual([]);
      expect(monitor.checks()).toEqual([]);
      expect(reading('check_count')).toBeGreaterThan(0);
    },
  );

  test('keeps the result for a peer that is only paused', async () => {
    (await start()).engine.pause();
    expect(reading('sync_differs')).toBe(1);
  });

  test('says that sites differ when a truncated report lists no key', () => {
    monitor.recordCheck({ ...EQUAL, equal: false, isTruncated: true });
    expect(reading('sync_differs')).toBe(1);
    expect(reading('sync_differing_keys')).toBeUndefined();
  });

  test('counts checks apart from the records and errors of streams', () => {
    monitor.recordCheckFailure('us', new Error('no answer'));
    expect(prometheusText([monitor])).not.toContain('coxswain_sync_differs');
    monitor.recordCheck({ ...EQUAL, repaired: 2 });
    expect(['check_count', 'check_failure_count', 'keys_repaired'].map(reading)).toEqual([1, 1, 2]);
    expect(monitor.status()).toEqual(new SyncMonitor().status());
  });

  test('refuses bad arguments with a typed error', () => {
    const calls = [
      () => monitor.recordCheck(undefined as never),
      () => monitor.recordCheck({ ...EQUAL, missing: [null] } as never),
      () => monitor.recordCheck({ ...EQUAL, repaired: -1 }),
      () => monitor.recordCheckFailure(7 as never, 'lost'),
      () => followChecker(monitor, {} as never),
    ];
    for (const call of calls)
      expect(call).toThrow(expect.objectContaining({ code: 'ERR_INVALID_OPTION' }));
    expect(monitor.read()).toEqual([]);
  });
});
