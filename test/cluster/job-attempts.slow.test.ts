// The cluster records and counts the attempts of recurring jobs.
import { once } from 'node:events';
import { CoxswainError } from 'coxswain';
import { KvClient } from 'coxswain/kv';
import { expect, test } from 'vitest';
import { CALLERS, testCluster } from '../support/cluster/test-cluster.ts';
import { backedWorld } from '../support/open-cluster/backends.ts';

/** Once a day, five seconds after the clock's start. */
const DAILY = '5 0 0 * * *';
const HOUR_MS = 3_600_000;
const NO_CATCH_UP = { catchUp: false };
const REPORT = { namespace: 'reports', key: 'last', content: Buffer.from('1') };

const untilAborted = (_dueAt: Date, { signal }) => once(signal, 'abort');

async function world() {
  const parts = await backedWorld({ size: 1 });
  const { clusterOn, leader, members, settled } = parts;
  const observer = clusterOn(leader);
  const node = members.node(leader);
  /** After `die`, or a command that `diesAt` accepts, nothing from the process arrives. */
  function start({ diesAt = (_command) => false, skewMs = 0 } = {}) {
    let isDead = false;
    const dead = () => Promise.reject(new CoxswainError('ERR_CLOSED', 'the process is dead'));
    const propose = (command, options) => {
      isDead ||= diesAt(command);
      return isDead ? dead() : node.propose(command, options);
    };
    const read = (query, options) => (isDead ? dead() : node.read(query, options));
    const cluster = clusterOn(leader, { proposer: { propose, read } }, { ms: skewMs });
    return {
      every: cluster.every,
      close: () => settled(cluster.close()),
      die: () => {
        isDead = true;
      },
    };
  }
  const status = async () => (await settled(observer.jobs()))[0];
  const records = new KvClient({ proposer: observer.proposer, namespace: '.cluster' });
  return { ...parts, observer, records, start, status };
}

test('the leader, a follower and a worker share five attempts, whose pauses double', async () => {
  const { clock, processOf, run } = await testCluster();
  const tries = [];
  for (const id of CALLERS) {
    processOf(id).every('report', DAILY, () => {
      tries.push(clock.now());
      throw new Error('no paper');
    });
  }
  await clock.advance(90_000);
  expect(tries.slice(1).map((ms, at) => Math.floor((ms - tries[at]) / 1000))).toEqual([1, 2, 4, 8]);
  const [{ lastRun }] = await run(processOf('c').jobs());
  expect(lastRun).toMatchObject({ result: 'failed', attempts: 5 });
});

test('a process that always fails leaves the next attempt to another', async () => {
  const { clock, start, status } = await world();
  start().every('report', DAILY, () => Promise.reject(new Error('no paper')));
  await clock.advance(5100 - clock.wallMs());
  start().every('report', DAILY, () => undefined);
  await clock.advance(3000);
  expect((await status()).lastRun).toMatchObject({ result: 'succeeded', attempts: 2 });
});

test('a run that ends its process has failed at once, and is started five times', async () => {
  const { clock, lines, records, settled, start, status } = await world();
  let crashes = 0;
  const replica = () => {
    const { die, every } = start();
    every('report', DAILY, () => ++crashes && die());
  };
  replica();
  await clock.advance(20_000);
  const failed = { result: 'failed', error: expect.stringContaining('its process has ended') };
  expect((await status()).lastRun).toMatchObject({ ...failed, attempts: 1 });
  for (let count = 0; count < 7; count++) replica();
  await clock.advance(150_000);
  expect(crashes).toBe(5);
  expect(await status()).toMatchObject({ lastRun: { ...failed, attempts: 5 }, isOverdue: false });
  expect(lines.filter((line) => /is not retried.*its process has ended/.test(line))).toHaveLength(
    1,
  );
  await settled(records.delete('runs/report'));
  await clock.until(() => crashes === 6, 61_000, 100);
});

test('a frequent job that ends each process shows as failed during its next run', async () => {
  const { clock, start, status } = await world();
  const { die, every } = start();
  every('report', 2000, die);
  await clock.advance(3000);
  start().every('report', 2000, untilAborted);
  await clock.advance(12_000);
  expect(await status()).toMatchObject({
    runningIn: expect.any(String),
    lastRun: { dueAt: 2000, result: 'failed' },
  });
});

test.each([
  ['ends with its signal', untilAborted],
  ['outlasts its process', () => new Promise(() => undefined)],
])('no deploy counts as an attempt of work that %s', async (_, work) => {
  const { clock, start, status } = await world();
  let runs = 0;
  for (let deploys = 1; deploys <= 7; deploys++) {
    const { close, die, every } = start();
    every('report', DAILY, (dueAt, held) => ++runs && work(dueAt, held), NO_CATCH_UP);
    await clock.until(() => runs === deploys, 30_000, 100);
    await close();
    die();
  }
  start().every('report', DAILY, () => undefined, NO_CATCH_UP);
  await clock.advance(15_000);
  expect((await status()).lastRun).toMatchObject({ dueAt: 5000, result: 'succeeded', attempts: 1 });
});

test.each([
  ['starts during the run', DAILY, 0],
  ['has another schedule', '0 3 * * *', 0],
  ['starts after the next planned time', '5 * * * * *', 70_000],
])('without catchUp, a process that %s finishes a killed run', async (_, schedule, skewMs) => {
  const { clock, start } = await world();
  const old = start();
  old.every('report', skewMs > 0 ? schedule : DAILY, untilAborted, NO_CATCH_UP);
  await clock.advance(6000);
  const runs = [];
  start({ skewMs }).every('report', schedule, (dueAt) => void runs.push(+dueAt), NO_CATCH_UP);
  await clock.advance(1000);
  old.die();
  await clock.advance(15_000);
  expect(runs).toEqual([5000]);
});

test('an attempt counts if its process closes after an uncaught exception', async () => {
  const { clock, start, status } = await world();
  let runs = 0;
  const { close, every } = start();
  every('report', DAILY, (dueAt, held) => ++runs && untilAborted(dueAt, held), NO_CATCH_UP);
  await clock.until(() => runs === 1, 30_000, 100);
  process.emit('uncaughtExceptionMonitor', new Error('a stream has failed'), 'uncaughtException');
  await close();
  expect((await status()).lastRun).toMatchObject({ result: 'failed', attempts: 1 });
});

test('without catchUp, a process finishes a run that one of 0.8.0 has begun', async () => {
  const { clock, observer, records, settled, start } = await world();
  await settled(records.set('jobs/report', 0));
  await clock.advance(6000);
  const held = await settled(
    observer.locks.acquire(['.every/report', '.jobs/report 1970-01-01T00:00:05.000Z']),
  );
  const runs = [];
  start().every('report', DAILY, (dueAt) => void runs.push(+dueAt), NO_CATCH_UP);
  await clock.advance(1000);
  await settled(held.release());
  await clock.advance(1000);
  expect(runs).toEqual([5000]);
});

test.each([
  ['soon', 0, 'succeeded'],
  ['after the record has expired', 50 * HOUR_MS, 'failed'],
])('a run whose process died after its writes is not repeated %s', async (_, skewMs, result) => {
  const { clock, observer, settled, start, status } = await world();
  let runs = 0;
  const work = () => ++runs && [REPORT];
  const diesAt = (command) => runs > 0 && !command.writes?.some(({ key }) => key === REPORT.key);
  start({ diesAt }).every('report', DAILY, work, NO_CATCH_UP);
  await clock.advance(20_000);
  if (skewMs > 0) await settled(observer.keys('.jobs').delete('report 1970-01-01T00:00:05.000Z'));
  start({ skewMs }).every('report', DAILY, work, NO_CATCH_UP);
  await clock.advance(5000);
  expect([runs, (await status()).lastRun.result]).toEqual([1, result]);
});

test('an attempt whose beginning is not confirmed neither starts nor counts', async () => {
  const { clock, clusterOn, leader, observer, status } = await world();
  let [lost, runs] = [0, 0];
  const propose = async (command, options) => {
    const answer = await observer.proposer.propose(command, options);
    const isBeginning = command.writes?.some(({ content }) =>
      Buffer.from(content).includes('"running"'),
    );
    if (!isBeginning || ++lost > 6) return answer;
    throw new CoxswainError('ERR_TIMEOUT', 'no answer', { outcome: 'unknown', retryable: true });
  };
  const proposer = { ...observer.proposer, propose };
  clusterOn(leader, { proposer }).every('report', DAILY, () => void runs++);
  await clock.advance(20_000);
  expect([lost, runs]).toEqual([7, 1]);
  expect((await status()).lastRun).toMatchObject({ result: 'succeeded', attempts: 1 });
});

test('a run whose writes are refused has failed, and is retried', async () => {
  const { clock, observer, settled, start, status } = await world();
  let runs = 0;
  start().every('report', DAILY, () => [++runs === 1 ? { ...REPORT, lease: 999 } : REPORT]);
  await clock.advance(5000);
  expect((await status()).lastRun.error).toContain('its writes were refused');
  await clock.advance(3000);
  expect((await status()).lastRun).toMatchObject({ result: 'succeeded', attempts: 2 });
  expect(await settled(observer.keys('reports').get('last'))).toMatchObject({ version: 1 });
});

test('a running process repeats a run that a restore has discarded', async () => {
  const { clock, observer, records, settled, start } = await world();
  const runs = [];
  start().every('report', DAILY, (dueAt) => void runs.push(+dueAt));
  await clock.advance(1000);
  const keys = ['jobs/report', 'runs/report'];
  const backup = await settled(Promise.all(keys.map((key) => records.get(key))));
  await clock.advance(70_000);
  for (const { content, key } of backup) await settled(records.set(key, content));
  await settled(observer.keys('.jobs').delete('report 1970-01-01T00:00:05.000Z'));
  await clock.advance(60_000);
  expect(runs).toEqual([5000, 5000]);
});
