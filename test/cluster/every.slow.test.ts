import { once } from 'node:events';
import { CoxswainError } from 'coxswain';
import { expect, onTestFinished, test } from 'vitest';
import { parseSchedule } from '../../src/cluster/jobs/schedule.ts';
import { CALLERS, testCluster } from '../support/cluster/test-cluster.ts';
import { backedWorld } from '../support/open-cluster/backends.ts';

const DAY_MS = 86_400_000;
const NIGHTLY = '0 2 * * *';

test('each planned time is run once, by one of three processes whose clocks differ', async () => {
  const { clock, clusterOn, members, settled } = await backedWorld();
  const runs: number[] = [];
  const clusters = members.ids.map((id, at) => clusterOn(id, {}, { ms: -700 * at }));
  for (const { every } of clusters) {
    every('report', 2000, (dueAt) => {
      runs.push(dueAt.getTime());
      return [{ namespace: 'reports', key: 'count', content: Buffer.from('0') }];
    });
  }
  await clock.until(() => runs.length === 4, 60_000, 100);
  await clock.advance(1900);
  expect(runs.map((ms) => ms - (runs[0] ?? 0))).toEqual([0, 2000, 4000, 6000]);
  expect(await settled(clusters[0].keys('reports').get('count'))).toMatchObject({ version: 4 });
});

test('a slow run keeps its planned time, and the next one does not overlap it', async () => {
  const { clock, clusterOn, leader } = await backedWorld({ size: 1 });
  const steps: string[] = [];
  for (const { every } of [clusterOn(leader), clusterOn(leader)]) {
    every('slow', 2000, async (dueAt) => {
      steps.push(`start ${dueAt.getTime()}`);
      await new Promise<void>((resolve) => clock.after(5000, resolve));
      steps.push(`end ${dueAt.getTime()}`);
    });
  }
  await clock.until(() => steps.length >= 3, 60_000, 100);
  expect(steps).toEqual(['start 2000', 'end 2000', 'start 6000']);
});

test("a run does not start if the job's lock was lost while the run waited", async () => {
  const { clock, clusterOn, leader, settled } = await backedWorld({ size: 1 });
  const { every, locks } = clusterOn(leader);
  const firstRun = await settled(locks.acquire('.jobs/report 1970-01-01T00:01:00.000Z'));
  const holders = [];
  every('report', 60_000, async () => void holders.push(await locks.holders('.every/report')));
  await clock.advance(61_000);
  expect(await settled(locks.evict('.every/report'))).toHaveLength(1);
  await clock.advance(15_000);
  await settled(firstRun.release());
  await clock.advance(5000);
  expect(holders.map(({ length }) => length)).toEqual([1]);
});

test.each([
  ["the job's lock is lost", {}, (locks) => locks.evict('.every/slow')],
  ['maxHoldMs has passed', { maxHoldMs: 3000 }, async () => undefined],
])('if %s, a run is told to stop before the next starts', async (_, options, disturb) => {
  const { clock, clusterOn, leader, settled } = await backedWorld({ size: 1 });
  const steps = [];
  const ended = new AbortController();
  for (const { every } of [clusterOn(leader), clusterOn(leader)]) {
    const work = async (_dueAt, { signal }) => {
      steps.push('start');
      signal.addEventListener('abort', () => steps.push('abort'));
      if (!ended.signal.aborted) await once(ended.signal, 'abort');
    };
    every('slow', 2000, work, options);
  }
  await clock.until(() => steps.length === 1, 60_000, 100);
  await settled(disturb(clusterOn(leader).locks));
  await clock.until(() => steps.lastIndexOf('start') > 0, 60_000, 100);
  ended.abort();
  expect(steps).toEqual(['start', 'abort', 'start']);
});

test.each([
  ["has lost the job's lock", {}, (locks) => locks.evict('.every/slow')],
  ['hangs after a release', { maxHoldMs: 3000 }, (_, held) => held.release()],
])('a run that %s neither blocks nor overwrites later runs', async (_, options, disturb) => {
  const { clock, clusterOn, leader, settled } = await backedWorld({ size: 1 });
  const { keys, locks } = clusterOn(leader);
  let runs = 0;
  const work = async (_dueAt, held) => {
    const run = ++runs;
    if (run === 1) {
      await disturb(locks, held);
      await new Promise((resolve) => clock.after(30_000, resolve));
    }
    return [{ namespace: 'runs', key: String(run), content: Buffer.from('0') }];
  };
  for (const { every } of [clusterOn(leader), clusterOn(leader)])
    every('slow', 2000, work, options);
  await clock.advance(25_000);
  const runsDuringHang = runs;
  await clock.advance(15_000);
  expect(runsDuringHang).toBeGreaterThan(1);
  expect(await settled(keys('runs').get('1'))).toBeUndefined();
  expect(await settled(keys('runs').get('2'))).toBeDefined();
});

test.each(['.every/hung', '.jobs/hung 1970-01-01T00:01:00.000Z'])(
  'after the eviction of %s alone, another process repeats a hung run',
  async (lock) => {
    const { clock, clusterOn, leader, settled } = await backedWorld({ size: 1 });
    const ended = new AbortController();
    const runs = [];
    const work = async (dueAt) => {
      if (runs.push(dueAt.getTime()) === 1) await once(ended.signal, 'abort');
    };
    const warnings = [];
    const logger = { ...console, warn: ({ err }) => warnings.push(err.message) };
    for (const id of [leader, leader]) clusterOn(id, { logger }).every('hung', 60_000, work);
    await clock.advance(61_000);
    await settled(clusterOn(leader).locks.evict(lock));
    await clock.advance(25_000);
    ended.abort();
    await clock.advance(100);
    expect(runs).toEqual([60_000, 60_000]);
    expect(warnings).toEqual([
      expect.stringContaining("has lost the job's lock"),
      expect.stringContaining(`the lock '${lock}' was lost`),
    ]);
  },
);

test("a run's condition fails as soon as the job's lock has ended", async () => {
  const { clock, clusterOn, leader, settled } = await backedWorld({ size: 1 });
  const { every, keys, proposer } = clusterOn(leader);
  const outcomes = [];
  every('report', 60_000, async (_dueAt, { condition }) => {
    const write = () => keys('reports').set('last', 1, { condition });
    outcomes.push(await write().then(() => 'written'));
    const { lock } = await proposer.read({ type: 'lock', lock: '.every/report' });
    await proposer.propose({ type: 'revoke', lease: lock.holders[0].lease });
    outcomes.push(await write().catch(({ code }) => code));
  });
  await clock.until(() => outcomes.length >= 2, 70_000, 100);
  expect(outcomes).toEqual(['written', 'ERR_CONDITION']);
  expect((await settled(keys('reports').get('last'))).version).toBe(1);
});

test("a run's condition fails once the run has released its lock", async () => {
  const { clock, clusterOn, leader } = await backedWorld({ size: 1 });
  const { every, keys } = clusterOn(leader);
  const codes = [];
  every('report', 60_000, async (_dueAt, { condition, release }) => {
    // The codec of a machine refuses getters.
    expect(Object.getOwnPropertyDescriptor(condition, 'lock')).toHaveProperty('value');
    await release();
    const written = keys('reports').set('last', 1, { condition });
    codes.push((await written.catch((error) => error)).code);
  });
  await clock.until(() => codes.length > 0, 70_000, 100);
  expect(codes).toEqual(['ERR_CONDITION']);
});

test('with maxHoldMs, a run whose own lock stays taken does not hold up the next', async () => {
  const { clock, clusterOn, leader, settled } = await backedWorld({ size: 1 });
  const { every, locks } = clusterOn(leader);
  await settled(locks.acquire('.jobs/report 1970-01-01T00:01:00.000Z'));
  const runs = [];
  every('report', 60_000, (dueAt) => void runs.push(dueAt.getTime()), { maxHoldMs: 5000 });
  await clock.advance(170_000);
  expect(runs).toEqual([120_000]);
});

test.each([
  [true, ['1970-02-10T02:00:00.000Z']],
  [false, []],
])('after 40 days without a process, catchUp: %s runs %j', async (catchUp, expected) => {
  const { clock, clusterOn, leader, settled } = await backedWorld({ size: 1, epochMs: DAY_MS / 2 });
  const runs: string[] = [];
  const work = (dueAt: Date) => void runs.push(dueAt.toISOString());
  // A new job does not make up for last night.
  for (const ms of [0, 40 * DAY_MS, 40 * DAY_MS]) {
    const cluster = clusterOn(leader, {}, { ms });
    cluster.every('report', NIGHTLY, work, { catchUp });
    await clock.advance(1000);
    await settled(cluster.close());
  }
  expect(runs).toEqual(expected);
});

test('a run that throws is repeated five times, and the next run is not affected', async () => {
  const { clock, clusterOn, leader, lines } = await backedWorld({ size: 1 });
  const runs: number[] = [];
  clusterOn(leader).every('report', 40_000, (dueAt) => {
    runs.push(dueAt.getTime());
    if (dueAt.getTime() === 40_000) throw new Error('no paper');
  });
  await clock.advance(85_000);
  expect(runs).toEqual([...Array(5).fill(40_000), 80_000]);
  expect(lines.at(-1)).toBe('a run of a job failed, and is not retried Error: no paper');
});

test('a run that stops early because its process closes is repeated by another', async () => {
  const { clock, clusterOn, leader, settled } = await backedWorld({ size: 1 });
  const runs: number[] = [];
  const first = clusterOn(leader);
  first.every('report', 5000, (dueAt, { signal }) => runs.push(+dueAt) && once(signal, 'abort'));
  await clock.until(() => runs.length === 1, 60_000, 100);
  clusterOn(leader).every('report', 5000, (dueAt) => void runs.push(+dueAt));
  await settled(first.close());
  await clock.advance(500);
  expect(runs).toEqual([5000, 5000]);
});

test('with peers, a job must name its site or say that it runs in each', async () => {
  const { clock, clusterOn, leader } = await backedWorld({ size: 1 });
  const { every } = clusterOn(leader, { site: 'eu', peers: ['us'] });
  const ran = new Set<string>();
  const add = (name: string, options: object) => every(name, 1000, () => ran.add(name), options);
  expect(() => add('unsaid', {})).toThrow("pass { site: 'eu' } to run it in one, or { inEachSite");
  expect(() => add('misspelt', { site: 'EU' })).toThrow('this site or a peer: eu, us');
  add('here', { site: 'eu' });
  add('there', { site: 'us' });
  add('each', { inEachSite: true });
  await clock.advance(2000);
  expect([...ran].sort()).toEqual(['each', 'here']);
});

test('every refuses a wrong schedule, time zone, option or name at the call', async () => {
  const { clusterOn, leader } = await backedWorld({ size: 1 });
  const { every } = clusterOn(leader);
  const work = () => undefined;
  every('taken', NIGHTLY, work);
  expect(() => every('taken', NIGHTLY, work)).toThrow('a name that no job has');
  for (const schedule of ['0 25 * * *', '5m', '', '0 0 30 2 *', '2999-01-01T00:00:00', 5, null]) {
    expect(() => every('job', schedule, work), `${schedule}`).toThrow('every: schedule is');
  }
  for (const timeZone of ['Berlin', 'BST', 'ist', 'PST']) {
    expect(() => every('job', NIGHTLY, work, { timeZone })).toThrow('an IANA name');
  }
  for (const timeZone of ['utc', 'GMT', 'CET', 'Japan'])
    every(timeZone, NIGHTLY, work, { timeZone });
  expect(() => every('job', NIGHTLY, work, { timezone: 'UTC' })).toThrow('accepted: timeZone');
  expect(() => every('job', 1000, work, { timeZone: 'UTC' })).toThrow('a period has no time zone');
});

test.each(['2026-03-27', '2026-10-23'])('a nightly job runs once a night from %s on', (day) => {
  const schedule = parseSchedule('30 2 * * *', 'Europe/Berlin', 0);
  const [fromMs, seen] = [Date.parse(`${day}T12:00Z`), new Set<number>()];
  for (let ms = fromMs; ms < fromMs + 3 * DAY_MS; ms += 1_800_000) {
    seen.add(schedule.latest(ms));
    expect(schedule.latest(ms)).toBeLessThanOrEqual(ms);
  }
  const planned = [...seen];
  expect(planned.map((ms) => new Date(ms).getUTCDate() - Number(day.slice(8)))).toEqual([
    0, 1, 2, 3,
  ]);
  expect(planned.slice(0, 3).map(schedule.next)).toEqual(planned.slice(1));
  expect(planned.slice(1).map((ms) => schedule.latest(ms - 1))).toEqual(planned.slice(0, 3));
});

test('a changed schedule makes up only for runs that were missed after the change', async () => {
  const { clock, clusterOn, leader, settled } = await backedWorld({ size: 1, epochMs: DAY_MS / 2 });
  const runs: string[] = [];
  const starts = [
    [0, NIGHTLY],
    [1, NIGHTLY],
    [1, '0 3 * * *'],
    [1, '0 3 * * *'],
    [2, '0 3 * * *'],
  ] as const;
  for (const [day, schedule] of starts) {
    const cluster = clusterOn(leader, {}, { ms: day * DAY_MS });
    cluster.every('invoices', schedule, (dueAt) => void runs.push(dueAt.toISOString()));
    await clock.advance(1000);
    await settled(cluster.close());
  }
  expect(runs).toEqual(['1970-01-02T02:00:00.000Z', '1970-01-03T03:00:00.000Z']);
});

test.each([
  ['30 2,14 * * *', '2031-03-30', ['01:00', '12:30']],
  ['30 2,14 * * *', '2031-10-26', ['00:30', '13:30']],
  ['0 15 2-3 * * *', '2031-10-26', ['00:15', '02:15']],
])('%s in Berlin runs each time once on %s, when the clocks change', (pattern, day, times) => {
  const startMs = Date.parse(`${day}T00:00Z`);
  const { latest, next } = parseSchedule(pattern, 'Europe/Berlin', startMs);
  const planned = times.map((time) => Date.parse(`${day}T${time}Z`));
  expect([next(startMs), next(next(startMs))]).toEqual(planned);
  const seen = Array.from({ length: 60 }, (_, at) => latest(startMs + at * 900_000));
  expect([...new Set(seen.filter((ms) => ms >= startMs))]).toEqual(planned);
});

test('a schedule from AWS is refused, and ? outside the day fields gets a warning', () => {
  for (const pattern of ['0 2 * * ? *', '0 2 ? * 2 *', '0 2 ? * * 2031']) {
    expect(() => parseSchedule(pattern, undefined, 0)).toThrow(/accepted: a cron expression/);
  }
  for (const pattern of ['0 2 ? * MON', '0 0 2 * * ?', '0 0 2 ? * MON *', '@daily']) {
    expect(parseSchedule(pattern, undefined, 0).warning).toBeUndefined();
  }
  expect(parseSchedule('? 2 * * *', undefined, 0).warning).toContain('means *');
});

test('a process with other rules for the time zone does not repeat a run', async () => {
  const { clock, clusterOn, leader, lines, settled } = await backedWorld({ size: 1 });
  const Format = Intl.DateTimeFormat;
  onTestFinished(() => void Object.assign(Intl, { DateTimeFormat: Format }));
  const rules = { timeZone: '' };
  // croner keeps its formatters, so they look up the rules at each call.
  Intl.DateTimeFormat = new Proxy(Format, {
    construct: (_, [locale, options]) => ({
      format: (at) => new Format(locale, { ...options, ...rules }).format(at),
      formatToParts: (at) => new Format(locale, { ...options, ...rules }).formatToParts(at),
    }),
  });
  const runs: number[] = [];
  for (const [timeZone, hours] of [
    ['Etc/GMT+3', [4, 5.1]],
    ['Etc/GMT+4', [5.2, 6.1, 30.1]],
  ]) {
    rules.timeZone = timeZone;
    const work = (dueAt: Date) => void runs.push(dueAt.getTime() / 3_600_000);
    for (const hour of hours) {
      const cluster = clusterOn(leader, {}, { ms: Math.round(hour * 3_600_000) });
      cluster.every('invoices', NIGHTLY, work, { timeZone: 'America/Asuncion' });
      await clock.advance(1000);
      await settled(cluster.close());
    }
  }
  expect([runs, lines]).toEqual([
    [5, 30],
    Array(3).fill(expect.stringContaining('disagree about the time zone')),
  ]);
});

test('a process whose clock was ahead says once that its job pauses', async () => {
  const { clock, clusterOn, leader, lines, settled } = await backedWorld({ size: 1 });
  const first = clusterOn(leader);
  first.every('invoices', NIGHTLY, () => undefined);
  await clock.advance(1000);
  await settled(first.close());
  const skew = { ms: 9 * DAY_MS };
  clusterOn(leader, {}, skew).every('invoices', NIGHTLY, () => undefined);
  for (const days of [9, 0, 0]) {
    skew.ms = days * DAY_MS;
    await clock.advance(61_000);
  }
  expect(lines).toEqual([expect.stringContaining('planned for 1970-01-09T02:00:00.000Z')]);
});

test.each([
  ['ahead of the leader', 0, 9, 0, 1],
  ['right', -9, 0, 1, 0],
])('a clock is set by nine days, and is then %s', async (_, fromDays, toDays, runs, warnings) => {
  const world = await backedWorld({ size: 1, epochMs: 20 * DAY_MS });
  const skew = { ms: fromDays * DAY_MS };
  let count = 0;
  world.clusterOn(world.leader, {}, skew).every('invoices', NIGHTLY, () => void count++);
  await world.clock.advance(1000);
  skew.ms = toDays * DAY_MS;
  await world.clock.advance(122_000);
  expect([count, world.lines.length]).toEqual([runs, warnings]);
});

test('a job says once that it cannot reach the cluster', async () => {
  const { clock, clusterOn, leader, lines } = await backedWorld({ size: 1 });
  const fail = () =>
    Promise.reject(new CoxswainError('ERR_TIMEOUT', 'no answer', { retryable: true }));
  clusterOn(leader, { proposer: { propose: fail, read: fail } }).every('a', NIGHTLY, () => 0);
  await clock.advance(9000);
  expect(lines).toEqual([]);
  await clock.advance(30_000);
  expect(lines).toEqual([expect.stringMatching(/cluster is unavailable.*no answer/)]);
});

test('closing withdraws the claim of a job whose answer has not arrived', async () => {
  const { clock, clusterOn, leader, members, settled } = await backedWorld();
  const node = members.node(leader);
  let [isClosed, hasClaimed] = [false, false];
  // As over a socket, a command takes a moment, and none is sent after closing.
  const propose = async (command, options) => {
    await new Promise((resolve) => clock.after(5, resolve));
    if (isClosed) throw new CoxswainError('ERR_CLOSED', 'closed', { outcome: 'not-applied' });
    const proposed = await node.propose(command);
    if (command.type !== 'acquire' || hasClaimed) return proposed;
    hasClaimed = true;
    await once(options.signal, 'abort');
    throw new CoxswainError('ERR_ABORTED', 'aborted', { outcome: 'unknown', retryable: true });
  };
  const proposer = { propose, read: (query, options) => node.read(query, options) };
  const close = async () => {
    isClosed = true;
  };
  const cluster = clusterOn(leader, { proposer, close });
  cluster.every('report', 100, () => undefined);
  await clock.until(() => hasClaimed);
  await settled(cluster.close());
  expect(await settled(clusterOn(leader).locks.holders('.every/report'))).toEqual([]);
});

test('a released run keeps later runs out, and its copied condition ends before them', async () => {
  const { clock, clusterOn, leader } = await backedWorld({ size: 1 });
  const { keys } = clusterOn(leader);
  const steps = [];
  const copies = [];
  const work = async (_dueAt, held) => {
    if (copies.push({ ...held.condition }) === 1) {
      await held.release();
      await new Promise((resolve) => clock.after(5000, resolve));
      steps.push('first run ends');
    } else {
      const written = keys('reports').set('last', 1, { condition: copies[0] });
      steps.push((await written.catch((error) => error)).code);
    }
  };
  for (const id of [leader, leader]) clusterOn(id).every('report', 60_000, work);
  await clock.until(() => steps.length >= 2, 80_000, 100);
  expect(steps).toEqual(['first run ends', 'ERR_CONDITION']);
});

const recordOf = (id: string) => [
  { namespace: 'runs', key: 'by', content: Buffer.from(`"${id}"`) },
];

// A new leader extends the lock of a crashed one.
test.each([
  ['a', 'crash', 10_000, 20_000],
  ['b', 'crash', 9900, 10_100],
  ['w1', 'crash', 9900, 10_100],
  ...CALLERS.map((id) => [id, 'stop', 0, 500]),
])('a run on %s is retried after a %s, and writes once', async (id, how, fromMs, untilMs) => {
  const cluster = await testCluster();
  const { clock, processOf, run } = cluster;
  const runs = [];
  const work = (by) => async (dueAt, held) => {
    runs.push({ dueAt, atMs: clock.now() });
    if (by === id) await once(held.signal, 'abort');
    return recordOf(by);
  };
  processOf(id).every('report', '5 0 0 * * *', work(id));
  await clock.until(() => runs.length === 1);
  processOf('c').every('report', '5 0 0 * * *', work('c'));
  await cluster[how](id);
  await clock.advance(untilMs);
  expect(runs.map(({ dueAt }) => dueAt)).toEqual(Array(2).fill(runs[0].dueAt));
  expect(runs[1].atMs - runs[0].atMs).toBeGreaterThanOrEqual(fromMs);
  const stored = await run(processOf('c').keys('runs').get('by'));
  expect(stored).toMatchObject({ content: 'c', version: 1 });
});

test('a run waits for the end of an outage, of which each process warns once', async () => {
  const { clock, heal, isolate, lines, processOf, run } = await testCluster();
  for (const id of CALLERS) processOf(id).every('report', '5 0 0 * * *', () => recordOf(id));
  await clock.advance(1000);
  for (const id of 'abc') isolate(id);
  await clock.advance(45_000);
  heal();
  await clock.advance(12_000);
  expect(lines.filter((line) => line.includes('a job cannot run'))).toHaveLength(3);
  expect(await run(processOf('c').keys('runs').get('by'))).toMatchObject({ version: 1 });
});

test('while two processes have different schedules, both run', async () => {
  const { clock, clusterOn, leader } = await backedWorld({ size: 1 });
  const runs = [];
  for (const schedule of ['10 * * * * *', '20 * * * * *'])
    clusterOn(leader).every('report', schedule, (dueAt) => void runs.push(dueAt / 1000));
  await clock.advance(90_000);
  expect(runs).toEqual([10, 20, 70, 80]);
});

test.each([
  ['30 * * * *', '2031-03-30', ['00:30', '01:30', '02:30']],
  ['30 * * * *', '2031-10-26', ['00:30', '01:30', '02:30']],
  ['30 */2 * * *', '2031-03-30', ['02:30', '04:30', '06:30']],
  ['30 */2 * * *', '2031-10-26', ['00:30', '01:30', '03:30']],
  ['*/30 2 * * *', '2031-10-26', ['00:30', '01:00', '01:30']],
])('%s in Berlin follows the clock through its change on %s', async (pattern, day, times) => {
  const startMs = Date.parse(`${day}T00:01Z`);
  const { clock, clusterOn, leader } = await backedWorld({ size: 1, epochMs: startMs });
  const [runs, skew] = [[], { ms: 0 }];
  const work = (dueAt) => void runs.push(dueAt.toISOString().slice(11, 16));
  // A new process every half hour, because hours of heartbeats would take long.
  for (; runs.length < times.length && skew.ms < DAY_MS / 2; skew.ms += 1_800_000) {
    const cluster = clusterOn(leader, {}, { ...skew });
    cluster.every('report', pattern, work, { timeZone: 'Europe/Berlin' });
    await clock.advance(100);
    await clock.run(cluster.close());
  }
  expect(runs).toEqual(times);
});

test.each([
  [59_000, 0],
  [61_000, 1],
])('a process whose clock is set ahead by %i ms gives %i warnings', async (ms, warnings) => {
  const { clock, clusterOn, leader, lines } = await backedWorld({ size: 1 });
  const skew = { ms: 0 };
  let runs = 0;
  clusterOn(leader, {}, skew).every('report', 10_000, () => void runs++);
  await clock.advance(1000);
  skew.ms = ms;
  await clock.advance(20_000);
  expect([lines.length, runs === 0]).toEqual([warnings, warnings === 1]);
});

test('after a clock is set back, no run is repeated', async () => {
  const { clock, clusterOn, leader } = await backedWorld({ size: 1 });
  const [runs, skew] = [[], { ms: 30_000 }];
  clusterOn(leader, {}, skew).every('report', 10_000, (dueAt) => void runs.push(dueAt / 1000));
  await clock.advance(21_000);
  skew.ms = 0;
  await clock.advance(40_000);
  expect(runs).toEqual([40, 50, 60]);
});

test.each(CALLERS)('a run on %s that is cut off is aborted, and writes nothing', async (id) => {
  const { clock, heal, isolate, processOf, run } = await testCluster();
  const signals = [];
  const wasAborted = [];
  processOf(id).every('report', '5 0 0 * * *', async (_, { signal }) => {
    signals.push(signal);
    await new Promise((resolve) => clock.after(30_000, resolve));
    return recordOf(id);
  });
  await clock.until(() => signals.length === 1);
  processOf('c').every('report', '5 0 0 * * *', () => {
    wasAborted.push(signals[0].aborted);
    return recordOf('c');
  });
  isolate(id);
  await clock.advance(25_000);
  heal();
  await clock.advance(15_000);
  expect([signals.length, wasAborted]).toEqual([1, [true]]);
  const stored = await run(processOf('c').keys('runs').get('by'));
  expect(stored).toMatchObject({ content: 'c', version: 1 });
});

test('no process begins a run during a slow one, and only the latest run follows', async () => {
  const { clock, processOf } = await testCluster();
  const steps = [];
  for (const id of CALLERS) {
    processOf(id).every('slow', 2000, async (dueAt) => {
      steps.push(dueAt / 1000);
      // The run outlasts the TTL of its lock.
      await new Promise((resolve) => clock.after(15_000, resolve));
      steps.push('end');
    });
    // The next process knows only of later runs.
    await clock.advance(3000);
  }
  await clock.until(() => steps.length === 5, 60_000, 100);
  expect(steps.map((step) => (step === 'end' ? step : step - steps[0]))).toEqual([
    0,
    'end',
    14,
    'end',
    30,
  ]);
});

test.each([
  [58, 0],
  [63, 1],
])(
  'a job that pauses for %i minutes after a clock step gives %i warnings',
  async (minutes, count) => {
    const { clock, clusterOn, leader, lines, settled } = await backedWorld({ size: 1 });
    const ahead = clusterOn(leader, {}, { ms: minutes * 60_000 });
    ahead.every('report', 10_000, () => undefined);
    await clock.advance(11_000);
    await settled(ahead.close());
    clusterOn(leader).every('report', 10_000, () => undefined);
    await clock.advance(11_000);
    expect(lines.filter((line) => line.includes('planned for'))).toHaveLength(count);
  },
);
