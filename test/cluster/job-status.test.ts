import { once } from 'node:events';
import { hostname } from 'node:os';
import { KvClient } from 'coxswain/kv';
import { describe, expect, test } from 'vitest';
import { backedWorld } from '../support/open-cluster/backends.ts';

const PROCESS = `${hostname()} pid ${process.pid}`;

async function world() {
  const parts = await backedWorld({ size: 1 });
  const cluster = parts.clusterOn(parts.leader);
  const status = async () => (await parts.settled(cluster.jobs()))[0];
  const sleep = (ms: number) => new Promise<void>((resolve) => parts.clock.after(ms, resolve));
  return { ...parts, cluster, sleep, status };
}

describe('the handle of a job', () => {
  test('has the next planned time until the job is stopped or the cluster closes', async () => {
    const { clock, cluster, settled } = await world();
    let runs = 0;
    const job = cluster.every('a', 5000, () => void runs++);
    const other = cluster.every('b', '0 2 * * *', () => 0, { timeZone: 'Europe/Berlin' });
    expect([job.next, other.next]).toEqual([new Date(5000), new Date(3_600_000)]);
    await clock.advance(6000);
    expect(job.next).toEqual(new Date(10_000));
    await settled(job.stop());
    await clock.advance(20_000);
    expect([runs, job.next, other.next]).toEqual([1, undefined, new Date(3_600_000)]);
    await settled(cluster.close());
    await settled(other.stop());
    expect(other.next).toBeUndefined();
  });

  test('interrupts only its own work, waits for it, and another process repeats it', async () => {
    const { clock, cluster, clusterOn, leader, settled, sleep, status } = await world();
    const steps: string[] = [];
    const work = async (_dueAt: Date, { name, signal }) => {
      await once(signal, 'abort');
      await sleep(300);
      steps.push(`${name.slice(0, 7)}: ${signal.reason.message}`);
    };
    const job = cluster.every('a', 5000, work);
    cluster.every('b', 5000, work);
    await clock.advance(5500);
    expect(await status()).toMatchObject({ runningIn: PROCESS, lastRun: undefined });
    await settled(job.stop());
    expect(steps).toEqual([expect.stringMatching(/^.jobs\/a: .*the job 'a' was stopped/)]);
    expect(await status()).toMatchObject({
      runningIn: undefined,
      lastRun: { result: 'interrupted' },
    });
    clusterOn(leader).every('a', 5000, () => undefined);
    await clock.advance(500);
    expect(await status()).toMatchObject({ lastRun: { dueAt: 5000, result: 'succeeded' } });
  });

  test('withdraws the claim of a process that waits for the lock', async () => {
    const { clock, cluster, clusterOn, leader, settled, sleep } = await world();
    cluster.every('a', 5000, () => sleep(3000));
    await clock.advance(5100);
    const waiting = clusterOn(leader).every('a', 5000, () => undefined);
    const queue = async () =>
      (await settled(cluster.proposer.read({ type: 'lock', lock: '.every/a' }))).lock?.waiting;
    await clock.advance(200);
    expect(await queue()).toBe(1);
    await settled(waiting.stop());
    expect(await queue()).toBe(0);
  });

  test('lets work that stops its own job finish, and records that run', async () => {
    const { clock, cluster, status } = await world();
    const aborted: boolean[] = [];
    const job = cluster.every('a', 5000, async (_dueAt, { signal }) => {
      await job.stop();
      aborted.push(signal.aborted);
    });
    await clock.advance(20_000);
    expect(aborted).toEqual([false]);
    expect(await status()).toMatchObject({ lastRun: { dueAt: 5000, result: 'succeeded' } });
  });

  test('does not hide the error of work that has stopped its own job', async () => {
    const { clock, cluster, lines, status } = await world();
    const job = cluster.every('a', 5000, () => job.stop().then(() => Promise.reject('no paper')));
    await clock.advance(20_000);
    expect(lines).toEqual([expect.stringContaining('no paper')]);
    expect(await status()).toMatchObject({ lastRun: { result: 'failed', error: 'no paper' } });
  });

  test('frees the name at once, and a second stop leaves the successor alone', async () => {
    const { clock, cluster, settled, status } = await world();
    const runs: number[] = [];
    const first = cluster.every('a', 5000, () => void runs.push(0));
    void first.stop();
    cluster.every('a', 7000, (dueAt) => void runs.push(+dueAt));
    await settled(first.stop());
    expect(() => cluster.every('a', 100, () => 0)).toThrow('a name that no job has');
    await clock.advance(14_500);
    expect(runs).toEqual([7000, 14_000]);
    expect(await status()).toMatchObject({ schedule: 7000, nextAt: 21_000 });
  });
});

describe('the status of a job', () => {
  test('has the schedule and the next run before the first one', async () => {
    const { clock, cluster, status } = await world();
    cluster.every('a', '0 2 * * *', () => 0, { timeZone: 'Europe/Berlin' });
    await clock.advance(500);
    expect(await status()).toEqual({
      name: 'a',
      schedule: '0 2 * * *',
      timeZone: 'Europe/Berlin',
      nextAt: 3_600_000,
      isOverdue: false,
    });
  });

  test('shows a failure without credentials, and then the attempt that succeeds', async () => {
    const { clock, cluster, sleep, status } = await world();
    let attempts = 0;
    cluster.every('a', 5000, async () => {
      await sleep(200);
      if (++attempts === 1) throw new Error(`no pg://u:secret@db/x ${'y'.repeat(9000)}`);
    });
    await clock.until(() => attempts === 1, 60_000, 100);
    await clock.advance(300);
    const { lastRun } = await status();
    expect(lastRun).toMatchObject({ dueAt: 5000, result: 'failed', durationMs: 200, attempts: 1 });
    expect(lastRun.error).toMatch(/^no pg:\/\/…@db\/x y{200,300}$/);
    await clock.advance(2000);
    expect(await status()).toMatchObject({
      lastRun: { result: 'succeeded', attempts: 2, process: PROCESS, error: undefined },
      nextAt: 10_000,
    });
  });

  test('is overdue while no process has the job, and keeps its last run', async () => {
    const { clock, cluster, settled, status } = await world();
    const job = cluster.every('a', 5000, () => undefined);
    await clock.advance(6000);
    await settled(job.stop());
    expect(await status()).toMatchObject({ isOverdue: false });
    await clock.advance(70_000);
    expect(await status()).toMatchObject({ isOverdue: true, nextAt: 10_000 });
    cluster.every('a', 900_000, () => undefined);
    await clock.advance(500);
    expect(await status()).toMatchObject({ isOverdue: false, lastRun: { dueAt: 5000 } });
  });

  test.each([
    ['leaves the new schedule in place', false],
    ['is corrected before it is overdue if it writes like 0.8.0', true],
  ])('the last run of an old schedule %s', async (_, isOldRelease) => {
    const { clock, cluster, clusterOn, leader, settled, status } = await world();
    const old = cluster.every('a', 2000, () => undefined);
    await clock.advance(3000);
    clusterOn(leader).every('a', '0 2 * * *', () => undefined);
    await clock.advance(4000);
    await settled(old.stop());
    if (isOldRelease) {
      const records = new KvClient({ proposer: cluster.proposer, namespace: '.cluster' });
      const { lastRun } = await status();
      await settled(records.set('runs/a', { schedule: '2000', nextAt: 8000, lastRun }));
      await clock.advance(60_000);
    }
    expect(await status()).toMatchObject({
      schedule: '0 2 * * *',
      nextAt: 7_200_000,
      lastRun: { dueAt: 6000 },
    });
  });

  test('survives records that a client has spoilt', async () => {
    const { cluster, settled, status } = await world();
    const records = new KvClient({ proposer: cluster.proposer, namespace: '.cluster' });
    await settled(records.set('schedules/a', null));
    const lastRun = { dueAt: 1, result: {}, error: 7 };
    await settled(records.set('runs/a', { schedule: [], nextAt: 1e99, lastRun }));
    expect(await status()).toEqual({
      name: 'a',
      schedule: '',
      lastRun: { dueAt: 1, result: 'unknown' },
      isOverdue: false,
    });
  });
});

test('a lock names the process that holds it, unless the caller describes it', async () => {
  const { cluster, settled } = await world();
  await settled(cluster.locks.acquire('a', { limit: 2 }));
  await settled(cluster.locks.acquire('a', { limit: 2, about: 'me' }));
  const holders = await settled(cluster.locks.holders('a'));
  expect(holders.map(({ about }) => about)).toEqual([PROCESS, 'me']);
});
