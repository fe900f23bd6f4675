// What the page is told about sites, databases and alerts, and how much it may ever be.
import { resolvers } from 'coxswain/conflicts';
import {
  AlertManager,
  type AlertRule,
  type FollowedTask,
  followEngine,
  SyncMonitor,
} from 'coxswain/monitor';
import type { ConflictStore, StoredConflict } from 'coxswain/sync';
import { ManualClock } from 'coxswain/testkit';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { ProcessReport } from '../../../src/inspector/messages.ts';
import { Reporter, type ReporterParts } from '../../../src/inspector/reporter.ts';
import { SyncWorld } from '../../support/sync/sync-world.ts';

let clock: ManualClock;
let reports: ProcessReport[];
let isWatched: boolean;
const ends: (() => unknown)[] = [];

beforeEach(() => {
  [clock, reports, isWatched] = [new ManualClock(), [], true];
});
afterEach(async () => {
  for (const end of ends.splice(0).reverse()) await end();
});

/** A page opens after a second. */
function watch(sources: Partial<ReporterParts>): Reporter {
  const publish = (report: ProcessReport) => void reports.push(report);
  const shared = { clock, isWatched: () => isWatched, publish };
  const reporter = new Reporter({ ...shared, ...sources });
  clock.after(1000, () => reporter.send());
  ends.push(() => reporter.close());
  return reporter;
}

const rule: AlertRule = {
  name: 'late',
  metric: 'lateness',
  when: '>',
  threshold: 10,
  severity: 'warning',
  advice: 'Hurry.',
};

describe('a report for the page', () => {
  test('has both sides of a conflict that waits for a person, and their common past', async () => {
    const world = new SyncWorld();
    ends.push(() => world.close());
    clock = world.clock;
    const receiver = { resolver: resolvers.manual() };
    const eu = await world.site('eu', { peers: ['us'], receiver });
    const us = await world.site('us', { peers: ['eu'], receiver });
    await eu.keys().set('tea', { price: 4, stock: 10, name: 'Assam' });
    await world.agree();
    world.lines.cut('us');
    await eu.keys().set('tea', { price: 5, stock: 10, name: 'Assam' });
    await us.keys().set('tea', { price: 4, stock: 7, name: 'Assam' });
    world.lines.heal();
    const sync = new SyncMonitor({ clock });
    followEngine(sync, eu.engine);
    watch({ sync, conflicts: eu.receivers.map(({ conflicts }) => conflicts) });
    await clock.until(() => reports.at(-1)?.conflicts?.shown.length === 1, 60_000);
    expect(reports.at(-1)).toMatchObject({
      sites: { shown: [{ peer: 'us', direction: 'pull' }], more: 0 },
      conflicts: {
        shown: [
          {
            key: 'tea',
            site: 'us',
            base: '{"price":4, "stock":10, …}',
            here: '{"price":5, "stock":10, …}',
            there: '{"price":4, "stock":7, …}',
          },
        ],
      },
    });
    const openForMs = reports.at(-1)?.conflicts?.shown[0]?.openForMs ?? 0;
    await clock.advance(1000);
    expect(reports.at(-1)?.conflicts?.shown[0]?.openForMs).toBe(openForMs + 1000);
  });

  test('is short, however many sites, errors, conflicts and rules there are', async () => {
    const long = '\u0000\ud800"é'.repeat(500);
    const sync = new SyncMonitor({ clock });
    for (let at = 0; at < 300; at++) {
      sync.recordStart(`${at}`, { peer: `${long}${at}`.slice(-9000), direction: 'pull' });
      for (let error = 0; error < 10; error++) sync.recordError(`${at}`, long, new Error(long));
    }
    const stored = (at: number) => {
      const side = { key: long, content: { [long]: long, at }, stamp: { dot: { site: long } } };
      const conflict = { key: long, source: side, target: side, base: side };
      return { conflict, openedAt: at } as unknown as StoredConflict<unknown>;
    };
    const list = async function* () {
      for (let at = 0; at < 300; at++) yield stored(at);
    } as ConflictStore<unknown>['list'];
    const rules = Array.from({ length: 60 }, (_, at) => {
      return { ...rule, name: `${at}${long}`, advice: long };
    });
    const read = () => rules.map((_, at) => ['lateness', 20, `${at}${long}`] as const);
    const alerts = new AlertManager({ clock, rules, sources: [{ read }] });
    ends.push(() => alerts.close());
    alerts.check();
    watch({ sync, conflicts: { list }, alerts });
    await clock.advance(3000);
    const last = reports.at(-1);
    expect(last?.sites).toMatchObject({ shown: { length: 40 }, more: 260 });
    expect(last?.conflicts).toMatchObject({ shown: { length: 20 }, more: 280 });
    expect(last?.conflicts?.shown[0]?.openForMs).toBeLessThan(clock.wallMs() - 298);
    expect(last?.alerts?.active).toMatchObject({ shown: { length: 50 }, more: 3550 });
    expect(Buffer.byteLength(JSON.stringify(last))).toBeLessThan(256 * 1024);
  });

  test('has a failed task before newer ones, and only the last three that have ended', () => {
    const sync = new SyncMonitor({ clock });
    const about = { site: 'us', direction: 'push', from: 0, cursor: 1, target: 4 } as const;
    const task = (state: FollowedTask['state'], updatedAt: number): FollowedTask => {
      return { ...about, id: `task-${updatedAt}`, state, updatedAt, failures: 0 };
    };
    const tasks: FollowedTask[] = [{ ...task('failed', 0), reason: 'x'.repeat(5000) }];
    sync.followTasks(() => tasks);
    for (let at = 1; at <= 50; at++) tasks.push(task('completed', at));
    const reporter = watch({ sync });
    reporter.send();
    expect(reports[0]?.cards?.shown).toMatchObject([
      { title: 'task-0: failed', level: 'bad', done: 0.25, todo: `${'x'.repeat(200)}…` },
      ...[50, 49, 48].map((at) => ({ title: `task-${at}: completed` })),
    ]);
    for (let at = 51; at <= 100; at++) tasks.push(task('running', at));
    reporter.send();
    expect(reports[1]?.cards).toMatchObject({ shown: { length: 20 }, more: 34 });
    expect(reports[1]?.cards?.shown[0]?.title).toBe('task-0: failed');
  });

  const tea = [{ namespace: 'shop', key: 'tea' }];
  test.each([
    ['keys are equal', 'good', { equal: true }, false],
    ['cannot be checked', 'warn', { equal: true }, true],
    ['1 key differs', 'bad', { missing: tea }, true],
    ['1 key repaired', 'warn', { missing: tea, repaired: 1 }, false],
    ['2 keys differ', 'bad', { missing: tea, extra: tea, repaired: 1 }, false],
    ['too many keys differ', 'bad', { isTruncated: true }, false],
  ])('has the card "%s" for a check, as %s', (title, level, found, failsLater) => {
    const sync = new SyncMonitor({ clock });
    const none = { missing: [], mismatch: [], extra: [], isTruncated: false, repaired: 0 };
    sync.recordCheck({ site: 'us', equal: false, ...none, ...found });
    if (failsLater) sync.recordCheckFailure('us', new Error('no answer'));
    watch({ sync }).send();
    const [card] = reports[0]?.cards?.shown ?? [];
    expect(card).toMatchObject({ title: `us: ${title}`, level });
    expect(card?.todo === 'The last check failed: no answer').toBe(failsLater);
  });

  test('accepts a monitor that only has streams', () => {
    watch({ sync: { streams: () => [] } }).send();
    expect(reports).toEqual([{}]);
  });

  test('begins with what needs attention', () => {
    const sync = new SyncMonitor({ clock });
    for (let at = 0; at < 100; at++) {
      sync.recordStart(`${at}`, { peer: `site ${at}`, direction: 'pull' });
      const reason = at === 70 ? 'no connection' : undefined;
      sync.recordProgress(`${at}`, { cursor: 1, reason, refused: at === 90 ? 1 : 0 });
    }
    watch({ sync }).send();
    const names = reports[0]?.sites?.shown.map(({ peer }) => peer);
    expect(names?.slice(0, 2)).toEqual(['site 90', 'site 70']);
  });

  test('says why something cannot be read, and has the rest', async () => {
    const fail = () => {
      throw new Error('the engine is gone');
    };
    const list = () => fail();
    const alerts = new AlertManager({ clock, rules: [rule], sources: [] });
    ends.push(() => alerts.close());
    watch({ sync: { streams: fail }, conflicts: { list }, alerts });
    await clock.advance(2000);
    const error = 'the engine is gone';
    expect(reports.at(-1)).toMatchObject({
      sites: { shown: [], error },
      conflicts: { shown: [], error },
      alerts: { rules: { shown: [{ name: 'late', readings: { shown: [] } }] } },
    });
  });

  test('has the conflicts beside one that cannot be read, and forgets old ones', async () => {
    const side = { key: 'tea', content: 1, stamp: { dot: { site: 'us@1' } } };
    const conflict = { key: 'tea', source: side, target: side };
    let isOpen = true;
    const list = async function* () {
      if (isOpen) yield { conflict, openedAt: 0 };
      throw new Error('damaged');
    } as unknown as ConflictStore<unknown>['list'];
    const reporter = watch({ conflicts: { list } });
    await clock.advance(1000);
    // Nobody knows yet whether there are any.
    expect(reports.at(-1)?.conflicts).toBeUndefined();
    await clock.advance(1000);
    const known = { shown: [{ key: 'tea' }], more: 0, error: 'damaged' };
    expect(reports.at(-1)?.conflicts).toMatchObject(known);
    isOpen = false;
    await clock.advance(5000);
    expect(reports.at(-1)?.conflicts).toMatchObject(known);
    isWatched = false;
    await clock.advance(10_000);
    isWatched = true;
    reporter.send();
    expect(reports.at(-1)?.conflicts).toBeUndefined();
  });

  test('does not wait for conflicts that take long to read, nor read them twice', async () => {
    let readings = 0;
    const list = async function* () {
      readings++;
      await new Promise((resolve) => void clock.after(4000, resolve));
    } as unknown as ConflictStore<unknown>['list'];
    watch({ conflicts: { list } });
    await clock.advance(4000);
    expect([reports.length, readings]).toEqual([4, 1]);
    await clock.advance(200_000);
    expect(readings).toBe(1);
    await clock.advance(5000);
    expect(readings).toBe(2);
  });

  test('is not made while no page is open', async () => {
    let readings = 0;
    const streams = () => {
      readings++;
      return [];
    };
    isWatched = false;
    const reporter = watch({ sync: { streams } });
    await clock.advance(5000);
    expect(readings).toBe(0);
    isWatched = true;
    reporter.send();
    expect(readings).toBe(1);
  });
});
