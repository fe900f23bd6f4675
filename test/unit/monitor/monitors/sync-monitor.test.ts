// How far a synchronisation is, and what a monitor must not say about it.
import {
  AlertManager,
  alertRules,
  followEngine,
  followTables,
  SyncMonitor,
} from 'coxswain/monitor';
import { ManualClock } from 'coxswain/testkit';
import { beforeEach, describe, expect, test } from 'vitest';

let clock: ManualClock;
let monitor: SyncMonitor;
const pull = { peer: 'eu', direction: 'pull' } as const;

beforeEach(() => {
  clock = new ManualClock();
  monitor = new SyncMonitor({ clock });
});

const reading = (name: string) => monitor.read().find(([metric]) => metric === name)?.[1];

describe('a SyncMonitor', () => {
  test('measures how old the oldest missing change is, over several runs', async () => {
    monitor.recordStart('one', pull);
    monitor.recordProgress('one', { cursor: 10, target: 20 });
    await clock.advance(1000);
    monitor.recordProgress('one', { cursor: 15, target: 40 });
    expect(monitor.metrics('eu')).toMatchObject({ sync_lag: 25, sync_lag_ms: 1000 });
    await clock.advance(1000);
    monitor.recordProgress('one', { cursor: 20, target: 40 });
    expect(monitor.metrics('eu')).toMatchObject({ sync_lag: 20, sync_lag_ms: 1000 });
    monitor.recordEnd('one', 'failed');
    await clock.advance(5000);
    monitor.recordStart('two', pull);
    expect(monitor.metrics('eu')).toMatchObject({ sync_lag: 20, sync_lag_ms: 6000 });
    monitor.recordProgress('two', { cursor: 40, target: 40 });
    expect(monitor.metrics('eu')).toMatchObject({ sync_lag: 0, sync_lag_ms: 0 });
  });

  test('does not report an unresponsive peer as current', async () => {
    monitor.recordStart('one', pull);
    monitor.recordProgress('one', { cursor: 10, target: 10, oldestAtMs: clock.wallMs() });
    await clock.advance(60_000);
    expect(monitor.metrics('eu')).toMatchObject({ sync_lag: 0, sync_lag_ms: 60_000 });
    expect(reading('sync_stalled')).toBe(1);
    expect(monitor.status().peers).toMatchObject({ eu: { state: 'syncing', isStalled: true } });
  });

  test('is not stalled when a change arrives after a quiet hour', async () => {
    monitor.recordStart('one', pull);
    monitor.recordProgress('one', { cursor: 10, target: 10 });
    await clock.advance(3_600_000);
    monitor.recordProgress('one', { cursor: 10, target: 11 });
    expect(reading('sync_stalled')).toBe(0);
    await clock.advance(29_999);
    expect(reading('sync_stalled')).toBe(0);
    await clock.advance(1);
    expect(reading('sync_stalled')).toBe(1);
    monitor.recordProgress('one', { cursor: 10, target: 11, isBusy: true });
    expect(reading('sync_stalled')).toBe(0);
  });

  test('gives a success rate only for what was tried lately', async () => {
    monitor.recordStart('one', pull);
    expect(monitor.metrics().sync_success_rate).toBeUndefined();
    monitor.recordSuccess('one', 3);
    monitor.recordError('one', 'order 7', new Error('too long'));
    expect(monitor.metrics().sync_success_rate).toBe(0.75);
    await clock.advance(300_000);
    expect(monitor.metrics().sync_success_rate).toBeUndefined();
    expect(monitor.metrics().records_synced).toBe(3);
  });

  test('moves the time of the last synchronisation only for runs without a failure', async () => {
    for (const id of ['1', '2', '3']) monitor.recordStart(id, pull);
    monitor.recordError('1', 'x', 'refused');
    monitor.recordEnd('1', 'completed');
    monitor.recordEnd('2', 'failed');
    expect(monitor.status().lastSyncTime).toBeUndefined();
    await clock.advance(5);
    monitor.recordEnd('3', 'completed');
    expect(monitor.status().lastSyncTime).toBe(clock.wallMs());
    expect(monitor.tasks()).toEqual([]);
  });

  test('keeps ten errors, with short texts, and counts all of them', () => {
    monitor.recordStart('one', pull);
    for (let at = 0; at < 12; at++) monitor.recordError('one', `${at}`, new Error('x'.repeat(999)));
    const { errorCount, recentErrors } = monitor.status();
    expect(errorCount).toBe(12);
    expect(recentErrors.map(({ recordId }) => recordId)).toEqual(
      Array.from({ length: 10 }, (_, at) => `${at + 2}`),
    );
    expect(recentErrors[0]?.message).toHaveLength(200);
  });

  test('estimates the time left from the last half minute', async () => {
    monitor.recordStart('one', pull);
    for (let cursor = 0; cursor <= 300; cursor += 10) {
      monitor.recordProgress('one', { cursor, target: 1300 });
      if (cursor < 300) await clock.advance(1000);
    }
    const [task] = monitor.tasks();
    expect(task?.perSecond).toBeCloseTo(10, 0);
    expect(task?.etaMs).toBeGreaterThan(90_000);
    expect(task?.etaMs).toBeLessThan(110_000);
    await clock.advance(60_000);
    expect(monitor.tasks()[0]).toMatchObject({ perSecond: 0, etaMs: undefined });
  });

  test('resolves the alerts of a peer that this process no longer replicates with', () => {
    monitor.recordStart('one', pull);
    monitor.recordProgress('one', { cursor: 1, target: 9 });
    expect(reading('sync_lag')).toBe(8);
    monitor.recordEnd('one', 'cancelled');
    expect(reading('sync_lag')).toBe('gone');
    expect(monitor.status().peers['eu']?.state).toBe('paused');
  });

  test('never underestimates the age of a change, however many there are', async () => {
    monitor.recordStart('one', pull);
    for (let target = 1; target <= 1000; target++) {
      monitor.recordProgress('one', { cursor: 0, target });
      await clock.advance(10);
    }
    for (let cursor = 0; cursor < 1000; cursor += 7) {
      monitor.recordProgress('one', { cursor, target: 1000 });
      const ageMs = clock.now() - cursor * 10;
      expect(monitor.metrics().sync_lag_ms).toBeGreaterThanOrEqual(ageMs);
    }
  });

  test('distinguishes a site from a database of the same name', () => {
    monitor.recordStart('keys', pull);
    monitor.recordProgress('keys', { cursor: 1, target: 9 });
    monitor.recordStart('rows', { peer: 'eu', direction: 'push', kind: 'database' });
    monitor.recordProgress('rows', { cursor: 5, target: 5, refused: 1 });
    monitor.recordError('rows', 'order 7', new Error('too long'));
    expect(monitor.streams()).toMatchObject([
      { kind: 'site', state: 'syncing', lag: 8, refused: 0, recentErrors: [] },
      { kind: 'database', state: 'current', lag: 0, refused: 1, recentErrors: [{}] },
    ]);
  });

  test('measures the progress of a stream from where it began to be behind', async () => {
    monitor.recordStart('one', pull);
    monitor.recordProgress('one', { cursor: 1000, target: 1000 });
    monitor.recordEnd('one', 'completed');
    expect(monitor.streams()).toMatchObject([{ state: 'current', done: undefined }]);
    monitor.recordStart('two', pull);
    monitor.recordProgress('two', { cursor: 1000, target: 1400 });
    expect(monitor.streams()).toMatchObject([{ done: 0 }]);
    monitor.recordProgress('two', { cursor: 1100, target: 1400 });
    monitor.recordSuccess('two', 100);
    expect(monitor.streams()).toMatchObject([{ done: 0.25, records: 100, perSecond: 100 }]);
    await clock.advance(30_000);
    expect(monitor.streams()).toMatchObject([{ records: 100, perSecond: 0 }]);
    monitor.recordEnd('two', 'cancelled');
    expect(monitor.streams()).toMatchObject([{ state: 'paused', lag: undefined, records: 100 }]);
  });

  test('ends the alert about failures when the peer is current and nothing is tried', async () => {
    await using alerts = new AlertManager({ rules: alertRules(), sources: [monitor], clock });
    monitor.recordStart('one', pull);
    for (let minute = 0; minute < 7; minute++) {
      monitor.recordError('one', 'order 7', new Error('too long'));
      await clock.advance(60_000);
    }
    expect(alerts.active()).toMatchObject([{ rule: { name: 'sync-failing' } }]);
    monitor.recordSuccess('one');
    monitor.recordEnd('one', 'completed');
    await clock.advance(600_000);
    expect(alerts.active()).toEqual([]);
  });

  test('keeps the lag of a stalled run while other runs with that peer come and go', async () => {
    monitor.recordStart('orders', pull);
    monitor.recordProgress('orders', { cursor: 900, target: 1000 });
    await clock.advance(60_000);
    monitor.recordStart('prices', pull);
    expect(monitor.tasks()[1]).toMatchObject({ cursor: 0, stalledForMs: 0 });
    monitor.recordProgress('prices', { cursor: 5, target: 5 });
    const stalled = { sync_lag: 100, sync_lag_ms: 60_000, state: 'syncing', isStalled: true };
    expect(monitor.status().peers['eu']).toMatchObject(stalled);
    monitor.recordEnd('prices', 'completed');
    expect(monitor.status().peers['eu']).toMatchObject(stalled);
    expect(monitor.streams()).toMatchObject([{ lag: 100, isStalled: true }]);
  });

  test.each<[string, () => unknown]>([
    ['recordStart: task', () => monitor.recordStart(7 as never, pull)],
    ['recordStart: about', () => monitor.recordStart('two', undefined as never)],
    ['recordStart: about.peer', () => monitor.recordStart('two', { direction: 'pull' } as never)],
    ['recordStart: about.direction', () => monitor.recordStart('two', { peer: 'eu' } as never)],
    ['recordProgress: at.cursor', () => monitor.recordProgress('one', {} as never)],
    ['recordProgress: at.target', () => monitor.recordProgress('one', { cursor: 1, target: NaN })],
    ['recordSuccess: records', () => monitor.recordSuccess('one', '5' as never)],
    ['recordSuccess: records', () => monitor.recordSuccess('one', -1)],
    ['recordError: recordId', () => monitor.recordError('one', 7 as never, 'refused')],
    ['recordConflict: change', () => monitor.recordConflict('eu', undefined as never)],
    ['recordEnd: outcome', () => monitor.recordEnd('one', 'done' as never)],
    ['followEngine: engine', () => followEngine(monitor, {} as never)],
    ['followTables: name', () => followTables(monitor, {} as never, undefined as never)],
    ['followTables: sync', () => followTables(monitor, 'orders', Promise.resolve() as never)],
  ])('refuses a wrong argument, %s, before it counts anything', (name, call) => {
    monitor.recordStart('one', pull);
    const before = monitor.status();
    const message = expect.stringContaining(`${name} is `);
    expect(call).toThrow(expect.objectContaining({ code: 'ERR_INVALID_OPTION', message }));
    expect(monitor.status()).toEqual(before);
  });

  test('refuses a task that was not started', () => {
    expect(() => monitor.recordProgress('two', { cursor: 1 })).toThrow('a task that was started');
  });
});
