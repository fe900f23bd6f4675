// The tabs for sites, databases and alerts, as several processes report them.
import { describe, expect, test } from 'vitest';
import type {
  AlertSample,
  ProcessReport,
  StreamSample,
} from '../../../../src/inspector/messages.ts';
import { OLD_MS, streamsOf } from '../../../../src/inspector/page/data/reports.ts';
import { ruleRows } from '../../../../src/inspector/page/tabs/alerts-page.ts';
import { judgeStream } from '../../../../src/inspector/page/tabs/stream-verdict.ts';
import { tabsOf } from '../../../../src/inspector/page/tabs/tabs.ts';

const stream = (more: Partial<StreamSample> = {}): StreamSample => ({
  peer: 'us',
  direction: 'pull',
  state: 'current',
  isStalled: false,
  lag: 0,
  lagMs: 0,
  records: 1,
  perSecond: 0,
  refused: 0,
  errors: [],
  ...more,
});
const part = <T>(...shown: readonly T[]) => ({ shown, more: 0 });
const alert: AlertSample = {
  name: 'late',
  metric: 'late_ms',
  when: '>',
  threshold: 1,
  severity: 'warning',
  advice: 'Hurry.',
  atMs: 0,
  forMs: 5,
};

describe('the tabs of the page', () => {
  const titles = (report: ProcessReport, ageMs = 0) => {
    return tabsOf([{ report, ageMs }]).map(({ alarms, title }) => `${title} ${alarms}`);
  };

  test('exist only for what there is, and count what needs attention', () => {
    const none = part<never>();
    expect(titles({})).toEqual([]);
    expect(titles({ databases: part(stream(), stream({ peer: 'eu', refused: 1 })) })).toEqual([
      'Databases 1',
    ]);
    expect(titles({ conflicts: { ...none, more: 3 } })).toEqual(['Sites 3']);
    const alerts = { active: { ...part(alert), more: 2 }, recent: none, rules: none };
    expect(titles({ sites: part(stream()), alerts })).toEqual(['Sites 0', 'Alerts 3']);
  });

  test('count the checks and tasks of every process, on the tab for sites only', () => {
    const card = { level: 'bad', title: 'task-1: failed', text: '', facts: [], ageMs: 0 } as const;
    const report = { cards: part(card), databases: part(stream()) };
    expect(titles(report)).toEqual(['Sites 1', 'Databases 0']);
    expect(tabsOf([0, 1].map((ageMs) => ({ report, ageMs })))[0]?.alarms).toBe(2);
  });

  test('count an alert of a process that has ended only if no other process has alerts', () => {
    const report = {
      alerts: { active: part(alert), recent: part(), rules: part() },
    } as ProcessReport;
    const calm = { alerts: { active: part(), recent: part(), rules: part() } } as ProcessReport;
    const old = { report, ageMs: OLD_MS + 1 };
    expect(tabsOf([old])[0]?.alarms).toBe(1);
    expect(tabsOf([old, { report: calm, ageMs: 0 }])[0]?.alarms).toBe(0);
  });
});

test('a rule that several processes have is one row, with the readings of all', () => {
  const rule = (...of: readonly string[]) => {
    return { ...alert, readings: part(...of.map((id) => ({ of: id, value: 20 }))) };
  };
  expect(ruleRows([rule('a'), rule(), rule('c'), { ...rule(), threshold: 50 }])).toEqual([
    ['late', 'late_ms > 1.0 ms', 'a: 20 ms, c: 20 ms'],
    ['late', 'late_ms > 50 ms', 'no reading'],
  ]);
});

test('a site is shown as the member sees it that replicates, whoever is heard first', () => {
  const [leads, rests] = [part(stream({ lag: 7 })), part(stream({ state: 'paused' }))];
  expect(streamsOf([leads, rests])).toEqual(leads.shown);
  expect(streamsOf([rests, leads])).toEqual(leads.shown);
  expect(streamsOf([rests, rests])).toEqual(rests.shown);
  const both = part(stream(), stream({ direction: 'push' }));
  expect(streamsOf([both])).toEqual(both.shown);
});

test.each([
  [{}, 'good', 'us: up to date', 'Nothing is missing here.'],
  [{ state: 'syncing', lag: 1, lagMs: 2000 }, 'good', 'us: catching up', '1 change is missing'],
  [{ state: 'syncing', lag: 2, isStalled: true }, 'warn', 'us: stalled', '2 changes are missing'],
  [{ state: 'copying', lag: undefined, lagMs: 9 }, 'good', 'us: copying', 'Changes may be missing'],
  [
    { state: 'failing', lagMs: 9, isStalled: true },
    'warn',
    'us: retrying',
    'Changes may be missing',
  ],
  [{ state: 'stopped', lag: 1, direction: 'push' }, 'bad', 'us: stopped', 'missing there'],
  [{ state: 'paused', lag: undefined }, 'unknown', 'us: paused', 'exchanges nothing'],
  [{ refused: 1 }, 'warn', 'us: incomplete', 'Nothing else is missing'],
  [{ state: 'syncing', lag: 9, etaMs: 5000 }, 'good', 'us: catching up', 'About 5.0 s left.'],
] as const)('a stream with %o is %s', (more, level, title, text) => {
  const verdict = judgeStream(stream(more));
  expect(verdict).toMatchObject({ level, title: expect.stringContaining(title) });
  expect(verdict.text).toContain(text);
});

test('a stream says why it fails, or else how much is refused', () => {
  expect(judgeStream(stream({ state: 'failing', reason: 'no route' })).todo).toBe('no route');
  expect(judgeStream(stream({ refused: 2 })).todo).toBe('2 records are refused.');
});
