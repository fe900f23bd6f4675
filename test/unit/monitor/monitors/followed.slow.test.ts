// What a monitor learns from a running sync engine, and from the replication of tables.
import type { MetricsSnapshot } from 'coxswain';
import type { TableSyncStatus } from 'coxswain/databases';
import {
  AlertManager,
  alertRules,
  followEngine,
  followTables,
  SyncMonitor,
} from 'coxswain/monitor';
import { ManualClock } from 'coxswain/testkit';
import { afterEach, describe, expect, test } from 'vitest';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

const readingsOf = (monitor: SyncMonitor) => {
  return Object.fromEntries(monitor.read().map(([metric, value]) => [metric, value]));
};

describe('a monitor that follows a SyncEngine', () => {
  let world: SyncWorld;
  afterEach(async () => {
    await world.close();
  });

  const start = async () => {
    world = new SyncWorld();
    const eu = await world.site('eu', { peers: ['us'] });
    const us = await world.site('us', { peers: ['eu'] });
    const monitor = new SyncMonitor({ clock: world.clock });
    const cancel = followEngine(monitor, eu.engine);
    return { eu, us, monitor, cancel };
  };

  test('counts what has arrived, and is current when nothing is missing', async () => {
    const { monitor, us } = await start();
    await world.agree();
    monitor.read();
    for (let at = 0; at < 5; at++) await us.keys().set(`key ${at}`, at);
    await world.agree();
    expect(monitor.status()).toMatchObject({
      lastSyncTime: world.clock.wallMs(),
      errorCount: 0,
      peers: { us: { state: 'current', isStalled: false, sync_lag: 0, sync_lag_ms: 0 } },
    });
    expect(monitor.status().recordsSynced).toBeGreaterThanOrEqual(5);
  });

  test('has a reading for every ready-made rule about sites', async () => {
    const { monitor, us } = await start();
    await us.keys().set('tea', 1);
    await world.agree();
    monitor.recordCheckFailure('us', new Error('the peer is busy'));
    const metrics = alertRules().flatMap(({ metric, name }) =>
      name.startsWith('sync-') ? metric : [],
    );
    expect(metrics).toHaveLength(7);
    expect(Object.keys(readingsOf(monitor))).toEqual(expect.arrayContaining(metrics));
  });

  test('has a growing lag while the peer cannot be reached', async () => {
    const { monitor, us } = await start();
    await world.agree();
    world.lines.cut('us');
    await us.keys().set('a', 1);
    await world.clock.advance(120_000);
    const { sync_lag_ms, sync_stalled } = readingsOf(monitor);
    expect(sync_stalled).toBe(1);
    expect(sync_lag_ms).toBeGreaterThan(60_000);
    await world.clock.advance(60_000);
    expect(readingsOf(monitor)['sync_lag_ms']).toBe(Number(sync_lag_ms) + 60_000);
    expect(monitor.status().recentErrors.length).toBeGreaterThan(0);
    world.lines.heal();
    await world.clock.advance(120_000);
    expect(readingsOf(monitor)).toMatchObject({ sync_lag_ms: 0, sync_stalled: 0 });
  });

  test('says why a peer cannot be reached, and forgets it when that is over', async () => {
    const { monitor, us } = await start();
    await world.agree();
    world.lines.cut('us');
    await us.keys().set('a', 1);
    await world.clock.advance(60_000);
    const [cut] = monitor.streams();
    expect(cut).toMatchObject({ peer: 'us', kind: 'site', state: 'failing', isStalled: true });
    expect(cut?.reason).toBe(cut?.recentErrors.at(-1)?.message);
    world.lines.heal();
    await world.clock.advance(120_000);
    const [healed] = monitor.streams();
    expect(healed).toMatchObject({ state: 'current', reason: undefined, lag: 0, lagMs: 0 });
    expect(healed?.recentErrors).toEqual(cut?.recentErrors);
  });

  const alertsOf = (monitor: SyncMonitor, options = {}) => {
    const rules = alertRules(options);
    const manager = new AlertManager({ rules, sources: [monitor], clock: world.clock });
    return () => manager.active().map(({ of, rule }) => `${rule.name} ${of}`);
  };

  test('raises an alert for a peer that only calls in, when it falls silent', async () => {
    world = new SyncWorld();
    const hub = await world.site('hub', { peers: [{ site: 'shop' }, { site: 'never' }] });
    await world.site('shop', { peers: ['hub'] });
    const monitor = new SyncMonitor({ clock: world.clock });
    followEngine(monitor, hub.engine);
    const [active, patient] = [alertsOf(monitor), alertsOf(monitor, { maxSilenceMs: 3_600_000 })];
    const silent = () => active().filter((each) => each.startsWith('sync-silent'));
    await world.clock.advance(320_000);
    expect(silent()).toEqual(['sync-silent never']);
    hub.engine.removePeer('never');
    world.lines.cut('shop');
    await world.clock.advance(320_000);
    expect([active(), patient()]).toEqual([['sync-silent shop'], []]);
    world.lines.heal();
    await world.clock.advance(180_000);
    expect(active()).toEqual([]);
  });

  test('raises an alert for a peer that stays paused, and none for its silence', async () => {
    const { eu, monitor } = await start();
    const active = alertsOf(monitor);
    await world.agree();
    eu.engine.pause('us');
    world.lines.cut('us');
    await world.clock.advance(14 * 60_000);
    expect(active()).toEqual([]);
    await world.clock.advance(2 * 60_000);
    expect(active()).toEqual(['sync-paused us']);
    eu.engine.resume('us');
    expect(readingsOf(monitor)).toMatchObject({ sync_paused_ms: 0, sync_silent_ms: 0 });
  });

  test.each([
    ['in the log', {}],
    ['beyond the log', { keepRevisions: 2 }],
  ])('counts open conflicts, with changes %s', async (_, settings) => {
    world = new SyncWorld();
    const resolver = {
      name: 'people',
      deterministic: true,
      resolve: () => ({ type: 'deferred', by: 'people' }),
    };
    const eu = await world.site('eu', { peers: ['us'], receiver: { resolver }, settings });
    const us = await world.site('us', { peers: ['eu'], receiver: { resolver } });
    const monitor = new SyncMonitor({ clock: world.clock });
    followEngine(monitor, eu.engine);
    await world.agree();
    expect(monitor.metrics().conflict_count).toBe(0);
    world.lines.cut('us');
    for (const site of [eu, us]) for (const key of 'abc') await site.keys().set(key, site.name);
    world.lines.heal();
    await world.clock.advance(120_000);
    expect(monitor.metrics('us').conflict_count).toBe(3);
    const { conflicts } = eu.receivers[0];
    for (const key of 'abc') {
      const [stored] = await conflicts.about(key);
      await conflicts.resolve(stored, { type: 'target', by: 'ann' });
      expect(readingsOf(monitor)['conflict_count']).toBe(2 - 'abc'.indexOf(key));
    }
  });

  test('speaks of a peer only on the member that leads', async () => {
    const { eu } = await start();
    await world.agree();
    let role = 'follower';
    const node = { metrics: () => ({ role }) as MetricsSnapshot };
    const monitor = new SyncMonitor({ clock: world.clock });
    followEngine(monitor, eu.engine, node);
    expect(monitor.read().filter(([, value]) => value !== 'gone')).toEqual([]);
    expect(monitor.collect().map(({ name }) => name)).toContain('coxswain_sync_silent_seconds');
    role = 'leader';
    expect(readingsOf(monitor)['sync_lag']).toBe(0);
    role = 'follower';
    expect(readingsOf(monitor)['sync_lag']).toBe('gone');
  });

  test('counts changes that another member has received as a sign of life', async () => {
    world = new SyncWorld();
    const peer = { site: 'shop', state: 'current', isComplete: true, deadLetters: 0, heardAt: 0 };
    let taken = 0;
    const peers = () => [{ ...peer, taken, lag: { revisions: 0 } }];
    const monitor = new SyncMonitor({ clock: world.clock });
    followEngine(monitor, { peers, on: () => undefined, off: () => undefined });
    await world.clock.advance(9000);
    expect(readingsOf(monitor)['sync_silent_ms']).toBe(9000);
    taken = 1;
    monitor.read();
    await world.clock.advance(2000);
    expect(readingsOf(monitor)['sync_silent_ms']).toBe(2000);
  });

  test('ends what it says of a peer that was removed', async () => {
    const { eu, monitor } = await start();
    await world.agree();
    expect(readingsOf(monitor)['sync_lag']).toBe(0);
    eu.engine.removePeer('us');
    expect(readingsOf(monitor)['sync_lag']).toBe('gone');
  });
});

describe('a monitor that follows a TableSync', () => {
  const idle: TableSyncStatus = {
    state: 'idle',
    reason: undefined,
    lastSyncTime: undefined,
    recordsSynced: 0,
    errorCount: 0,
    recentErrors: [],
    rejected: 0,
    lagMs: 0,
    retainedBytes: undefined,
  };

  test('has its records, errors and lag', async () => {
    const clock = new ManualClock();
    const monitor = new SyncMonitor({ clock });
    let status = idle;
    followTables(monitor, 'orders', { status: () => status });
    expect(monitor.read()).toEqual([]);
    status = { ...idle, state: 'running', recordsSynced: 9 };
    expect(readingsOf(monitor)).toMatchObject({ records_synced: 9, sync_lag_ms: 0 });
    expect(monitor.status().lastSyncTime).toBe(clock.wallMs());
    const error = { time: new Date(0), code: 'ERR_DATABASE', message: 'no connection' };
    const failed = { errorCount: 2, recentErrors: [error, error], lagMs: 4000 };
    status = { ...status, ...failed, state: 'retrying', recordsSynced: 10 };
    expect(readingsOf(monitor)).toMatchObject({
      records_synced: 10,
      error_count: 2,
      retry_count: 2,
      sync_lag_ms: 4000,
      sync_success_rate: 10 / 12,
    });
    expect(monitor.status().recentErrors).toMatchObject(
      [error, error].map(({ code }) => ({ code })),
    );
    status = { ...status, state: 'idle' };
    expect(readingsOf(monitor)).toMatchObject({ sync_lag_ms: 'gone', records_synced: 10 });
  });

  test('counts nothing twice when this process takes over the replication again', () => {
    const monitor = new SyncMonitor({ clock: new ManualClock() });
    let status: TableSyncStatus = { ...idle, state: 'running', recordsSynced: 9, errorCount: 1 };
    followTables(monitor, 'orders', { status: () => status });
    for (const state of ['running', 'idle', 'running'] as const) {
      status = { ...status, state };
      expect(monitor.status()).toMatchObject({ recordsSynced: 9, errorCount: 1 });
    }
  });

  test('knows which rows are refused, and that a stopped replication is not retried', () => {
    const monitor = new SyncMonitor({ clock: new ManualClock() });
    let status: TableSyncStatus = { ...idle, state: 'copying', recordsSynced: 9, rejected: 2 };
    followTables(monitor, 'orders', { status: () => status });
    expect(monitor.streams()).toMatchObject([
      { peer: 'orders', kind: 'database', state: 'copying', records: 9, refused: 2 },
    ]);
    status = { ...status, state: 'stopped', reason: 'another process has it', lagMs: 10 };
    expect(monitor.streams()).toMatchObject([{ state: 'stopped', reason: status.reason }]);
    expect(monitor.status().peers['orders']?.state).toBe('stopped');
    status = { ...status, state: 'running', reason: undefined, rejected: 0, lagMs: 0 };
    expect(monitor.streams()).toMatchObject([{ state: 'current', refused: 0, records: 9 }]);
  });
});
