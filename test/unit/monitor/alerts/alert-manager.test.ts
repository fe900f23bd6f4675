// Alerts about readings that come and go, and hosts that are slow to hear of them.
import { type Alert, AlertManager, type AlertRule, type Reading } from 'coxswain/monitor';
import { ManualClock } from 'coxswain/testkit';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';

const rule: AlertRule = {
  name: 'lag',
  metric: 'lag',
  when: '>',
  threshold: 100,
  cooldownMs: 0,
  severity: 'warning',
  advice: 'Look.',
};

let clock: ManualClock;
let readings: readonly Reading[];
let managers: AlertManager[];
const source = { read: () => readings };

beforeEach(() => {
  clock = new ManualClock();
  readings = [];
  managers = [];
});
afterEach(async () => {
  for (const manager of managers) await manager.close();
});

type Options = Partial<ConstructorParameters<typeof AlertManager>[0]>;

function watch(options: Options = {}): { manager: AlertManager; told: string[] } {
  const manager = new AlertManager({ rules: [rule], sources: [source], clock, ...options });
  const told: string[] = [];
  const note = (what: string) => (alert: Alert) => void told.push(`${what} ${alert.of}`);
  manager.on('alert', note('alert')).on('resolved', note('resolved'));
  managers.push(manager);
  return { manager, told };
}

describe('an AlertManager', () => {
  test('has an alert for each thing that a reading is about', async () => {
    const { manager, told } = watch();
    readings = [
      ['lag', 200, 'eu'],
      ['lag', 5, 'us'],
      ['other', 200, 'us'],
    ];
    await clock.advance(5000);
    expect(manager.active()).toMatchObject([{ rule: { name: 'lag' }, of: 'eu', value: 200 }]);
    readings = [
      ['lag', 5, 'eu'],
      ['lag', 300, 'us'],
    ];
    await clock.advance(5000);
    expect(told).toEqual(['alert eu', 'resolved eu', 'alert us']);
    expect(manager.recent()).toMatchObject([{ of: 'eu', resolvedAt: clock.wallMs() }]);
  });

  test('shows which rules have readings, and how they stand', async () => {
    const { manager } = watch({ rules: [rule, { ...rule, name: 'misspelt', metric: 'lagg' }] });
    readings = [['lag', 7, 'eu']];
    await clock.advance(5000);
    expect(manager.rules().map(({ readings }) => readings)).toEqual([
      [{ of: 'eu', value: 7, phase: 'calm' }],
      [],
    ]);
  });

  test('uses another source for a subject that is gone from one', async () => {
    const now: Reading[] = [['lag', 'gone', 'eu']];
    const { told } = watch({ sources: [source, { read: () => now }] });
    readings = [['lag', 200, 'eu']];
    await clock.advance(10_000);
    readings = [['lag', 'gone', 'eu']];
    await clock.advance(5000);
    expect(told).toEqual(['alert eu', 'resolved eu']);
  });

  test('continues when a source or a listener throws', async () => {
    const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
    const broken = { read: () => JSON.parse('{') };
    const { manager, told } = watch({ sources: [broken, source] });
    manager.once('alert', () => JSON.parse('{'));
    readings = [['lag', 200, 'eu']];
    await clock.advance(5000);
    readings = [['lag', 1, 'eu']];
    await clock.advance(5000);
    expect(told).toEqual(['alert eu', 'resolved eu']);
    expect(warn).toHaveBeenCalledTimes(2);
    warn.mockRestore();
  });

  test('continues when a source returns something other than readings', async () => {
    const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
    const { told } = watch({ sources: [{ read: () => [{ lag: 200 }] as never }, source] });
    readings = [['lag', 200, 'eu']];
    await clock.advance(5000);
    expect(told).toEqual(['alert eu']);
    expect(warn).toHaveBeenCalledTimes(1);
    warn.mockRestore();
  });

  test('is not blind for a whole window after one reading that is NaN', async () => {
    const { told } = watch({ rules: [{ ...rule, over: { ms: 600_000, as: 'mean' } }] });
    for (const value of [Number.NaN, 200]) {
      readings = [['lag', value, 'eu']];
      await clock.advance(5000);
    }
    expect(told).toEqual(['alert eu']);
  });

  test('counts how much a total has risen, over restarts of the counter', async () => {
    const over = { ms: 60_000, as: 'increase' } as const;
    const { manager } = watch({ rules: [{ ...rule, over }] });
    const values: (number | undefined)[] = [];
    for (const total of [1_000_000, 1_000_060, 30, 40]) {
      readings = [['lag', total, 'eu']];
      await clock.advance(5000);
      values.push(manager.active()[0]?.value);
    }
    expect(values).toEqual([undefined, undefined, undefined, undefined]);
    readings = [['lag', 41, 'eu']];
    await clock.advance(5000);
    expect(manager.active()[0]?.value).toBe(101);
    await clock.advance(60_000);
    expect(manager.active()).toEqual([]);
  });

  test('keeps an alert whose readings stay away, and none that is calm', async () => {
    const { manager } = watch({ rules: [rule, { ...rule, name: 'none', missing: 'fire' }] });
    await clock.advance(5000);
    expect(manager.active()).toMatchObject([{ rule: { name: 'none' }, of: undefined }]);
    readings = [['lag', 200, 'eu']];
    await clock.advance(5000);
    readings = [];
    await clock.advance(600_000);
    expect(manager.active().map(({ of }) => of)).toEqual(['eu', 'eu']);
  });

  test.each<[string, Options]>([
    ['rules[0]: when', { rules: [{ ...rule, when: '=>' as '>=' }] }],
    ['rules[0]: threshold', { rules: [{ ...rule, threshold: Number.NaN }] }],
    ['clear is 200; accepted: at most the threshold, 100', { rules: [{ ...rule, clear: 200 }] }],
    ["rules[1]: there are two rules 'lag'", { rules: [rule, rule] }],
    ["there is no option 'hold'", { rules: [{ ...rule, hold: 5 } as AlertRule] }],
    ['rules[0]: over.as', { rules: [{ ...rule, over: { ms: 5 } as never }] }],
    ['sources[0]', { sources: [{} as never] }],
  ])('refuses %s', (message, options) => {
    expect(() => watch(options)).toThrow(message);
  });
});

describe('notify', () => {
  const calls: string[] = [];
  let answer: (signal: AbortSignal) => void | Promise<void>;
  const notify = (alert: Alert, signal: AbortSignal) => {
    calls.push(alert.resolvedAt === undefined ? 'alert' : 'resolved');
    return answer(signal);
  };
  beforeEach(() => {
    calls.length = 0;
    answer = () => undefined;
  });
  const set = async (value: number) => {
    readings = [['lag', value, 'eu']];
    await clock.advance(5000);
  };

  test('is called for an alert, and for its end', async () => {
    watch({ notify });
    await set(200);
    await set(200);
    expect(calls).toEqual(['alert']);
    await set(1);
    expect(calls).toEqual(['alert', 'resolved']);
  });

  const failing = () => Promise.reject(new Error('no network'));
  const logger = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };

  test('is retried while the alert fires, until the pager is back', async () => {
    const { manager } = watch({ notify, logger });
    answer = failing;
    await set(200);
    await clock.advance(3_600_000);
    expect(manager.collect()[1]?.samples[0]?.value).toBe(1);
    answer = () => undefined;
    calls.length = 0;
    await clock.advance(60_000);
    expect(calls).toEqual(['alert']);
    await clock.advance(600_000);
    await set(1);
    expect(calls).toEqual(['alert', 'resolved']);
  });

  test('is no longer retried once an undelivered alert has resolved', async () => {
    watch({ notify, logger });
    answer = failing;
    await set(200);
    await clock.advance(600_000);
    await set(1);
    calls.length = 0;
    await clock.advance(600_000);
    expect(calls).toEqual([]);
  });

  test('is retried for a day with the end of an alert', async () => {
    const { manager } = watch({ notify, logger, everyMs: 2 ** 30 });
    for (const value of [200, 1]) {
      readings = [['lag', value, 'eu']];
      manager.check();
      await clock.settle();
      answer = failing;
    }
    await clock.advance(2 * 86_400_000);
    expect(calls.filter((each) => each === 'resolved')).toHaveLength(5 + 24 * 60 - 1);
  });

  test('is called for a new alert, although the last resolution was never delivered', async () => {
    watch({ notify, logger });
    await set(200);
    answer = () => Promise.reject(new Error('no network'));
    await set(1);
    await clock.advance(300_000);
    answer = () => undefined;
    calls.length = 0;
    await set(200);
    expect(calls).toEqual(['alert']);
  });

  test('that fails for many alerts at once causes no warning about a leak', async () => {
    const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
    watch({ notify });
    answer = () => Promise.reject(new Error('no network'));
    readings = Array.from({ length: 12 }, (_, at) => ['lag', 200, `site ${at}`]);
    await clock.advance(5000);
    expect(calls).toHaveLength(12);
    expect(warn).not.toHaveBeenCalled();
    warn.mockRestore();
  });

  test('that hangs is given up after 10 seconds, and delays no other check', async () => {
    const signals: AbortSignal[] = [];
    const { told } = watch({ notify });
    answer = (signal) => {
      signals.push(signal);
      return new Promise(() => undefined);
    };
    await set(200);
    await set(1);
    expect(told).toEqual(['alert eu', 'resolved eu']);
    expect(signals.map(({ aborted }) => aborted)).toEqual([false]);
    answer = () => undefined;
    await clock.advance(10_000);
    expect(signals[0]?.aborted).toBe(true);
    // The call that hung may have told of the alert, so it is told again before its end.
    expect(calls).toEqual(['alert', 'alert', 'resolved']);
  });

  test('skips an end and a new beginning that happen while it is busy', async () => {
    let finish: (() => void) | undefined;
    const busy = new Promise<void>((resolve) => {
      finish = resolve;
    });
    watch({ notify });
    answer = () => busy;
    await set(200);
    for (const value of [1, 200]) {
      readings = [['lag', value, 'eu']];
      managers[0]?.check();
    }
    finish?.();
    await clock.settle();
    expect(calls).toEqual(['alert']);
  });

  test('has one more try when the manager is closed', async () => {
    const { manager } = watch({ notify });
    answer = () => Promise.reject(new Error('no network'));
    await set(200);
    const before = calls.length;
    await manager.close();
    expect(calls).toHaveLength(before + 1);
    expect(clock.pendingTimers).toBe(0);
  });
});
