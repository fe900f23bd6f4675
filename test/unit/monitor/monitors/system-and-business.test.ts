// What a process uses, and how its requests go.
import { CoxswainError } from 'coxswain';
import { BusinessMonitor, prometheusText, SystemMonitor } from 'coxswain/monitor';
import { ManualClock } from 'coxswain/testkit';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { World } from '../../../support/cluster/nodes.ts';

let clock: ManualClock;
beforeEach(() => {
  clock = new ManualClock();
});
afterEach(() => void vi.restoreAllMocks());

describe('a SystemMonitor', () => {
  test('gives the CPU time of the last half minute, however often it is read', async () => {
    let user = 0;
    vi.spyOn(process, 'cpuUsage').mockImplementation(() => ({ user, system: 0 }));
    const monitor = new SystemMonitor({ clock });
    expect(monitor.metrics().cpu_usage).toBeUndefined();
    for (let second = 0; second < 60; second++) {
      user += 500_000;
      await clock.advance(1000);
      expect(monitor.metrics().cpu_usage).toBeCloseTo(0.5);
    }
    await clock.advance(40_000);
    monitor.metrics();
    await clock.advance(40_000);
    expect(monitor.metrics().cpu_usage).toBe(0);
  });

  test('measures memory against the limit of the container, if there is one', () => {
    vi.spyOn(process.memoryUsage, 'rss').mockReturnValue(1 << 20);
    const limit = vi.spyOn(process, 'constrainedMemory').mockReturnValue(1 << 22);
    expect(new SystemMonitor({ clock }).metrics().memory_usage).toBe(0.25);
    limit.mockReturnValue(2 ** 63);
    const unlimited = new SystemMonitor({ clock }).metrics().memory_usage;
    limit.mockReturnValue(0);
    expect(new SystemMonitor({ clock }).metrics().memory_usage).toBe(unlimited);
    expect(unlimited).toBeGreaterThan(0);
  });

  test('leaves out a disk that cannot be read', async () => {
    const here = new SystemMonitor({ clock, folder: import.meta.dirname });
    await vi.waitFor(() => expect(here.metrics().disk_usage).toBeGreaterThan(0));
    expect(here.metrics().disk_usage).toBeLessThanOrEqual(1);
    const nowhere = new SystemMonitor({ clock, folder: '/does/not/exist' });
    await clock.advance(60_000);
    expect(nowhere.metrics().disk_usage).toBeUndefined();
    expect(prometheusText([nowhere])).not.toContain('disk');
  });
});

describe('a BusinessMonitor', () => {
  const deadline = new DOMException('too late', 'TimeoutError');
  const take = (monitor: BusinessMonitor, ms: number) => {
    return monitor.measure('order', async () => void (await clock.advance(ms)));
  };

  test('forgets slow requests that are long over', async () => {
    const monitor = new BusinessMonitor({ clock });
    await take(monitor, 1000);
    expect(monitor.metrics()).toMatchObject({ request_count: 1, response_time: 1000 });
    await clock.advance(400_000);
    expect(monitor.metrics().response_time).toBeUndefined();
    for (let round = 0; round < 10; round++) await take(monitor, 10);
    const { request_count, response_time = 0 } = monitor.metrics();
    expect(request_count).toBe(11);
    expect(response_time).toBeGreaterThanOrEqual(10);
    expect(response_time).toBeLessThan(12);
  });

  test('forgets old requests even if it was not read meanwhile', async () => {
    const monitor = new BusinessMonitor({ clock });
    await take(monitor, 1000);
    await monitor.measure('order', () => JSON.parse('{')).catch(() => undefined);
    await clock.advance(400_000);
    await take(monitor, 8);
    expect(monitor.metrics()).toMatchObject({ request_count: 3, response_time: 8, error_rate: 0 });
  });

  test('does not count refused conditions and aborted calls as errors', async () => {
    const monitor = new BusinessMonitor({ clock });
    const aborted = AbortSignal.abort().reason;
    const errors = [new CoxswainError('ERR_CONDITION', 'changed'), aborted, new Error('broken')];
    for (const error of errors) {
      await expect(monitor.measure('set', () => Promise.reject(error))).rejects.toBe(error);
    }
    expect(monitor.metrics().error_rate).toBeCloseTo(1 / 3);
  });

  test.each([
    new CoxswainError('ERR_ABORTED', 'aborted', { cause: deadline }),
    Object.assign(new Error('aborted', { cause: deadline }), { name: 'AbortError' }),
  ])('counts a $name that a deadline has caused as an error', async (error) => {
    const monitor = new BusinessMonitor({ clock });
    await expect(monitor.measure('set', () => Promise.reject(error))).rejects.toBe(error);
    expect(monitor.metrics().error_rate).toBe(1);
  });

  test.each([
    ['a deadline', deadline, 3],
    ['their callers', undefined, 0],
  ])('counts the calls of a node that %s aborted', async (_, reason, errors) => {
    const world = new World('abc');
    for (const id of 'abc') await world.open(id);
    const node = await world.elect('a');
    const session = await world.value(node.openSession());
    const monitor = new BusinessMonitor({ node, clock: world.clock });
    const caller = new AbortController();
    const wait = { signal: caller.signal };
    const calls = [node.propose('x', wait), session.propose('y', wait), node.read(undefined, wait)];
    caller.abort(reason);
    await Promise.allSettled(calls);
    const { error_rate = 0, request_count } = monitor.metrics();
    expect(error_rate * request_count).toBeCloseTo(errors);
    await world.close();
  });

  test('has at most a hundred names, whatever callers pass', async () => {
    const monitor = new BusinessMonitor({ clock });
    for (let user = 0; user < 150; user++) await monitor.measure(`/user/${user}`, () => user);
    const text = prometheusText([monitor]);
    expect(text.match(/^coxswain_requests_total/gm)).toHaveLength(101);
    expect(text).toContain('coxswain_requests_total{request="other"} 50\n');
  });

  test('counts the commands and reads of a node', async () => {
    const world = new World('a');
    await world.open('a');
    const node = await world.elect('a');
    const monitor = new BusinessMonitor({ node, machine: { revision: 7 }, clock: world.clock });
    const before = monitor.metrics().request_count;
    for (let round = 0; round < 3; round++) await world.value(node.propose('x'));
    await world.value(node.read());
    expect(monitor.metrics()).toMatchObject({
      request_count: before + 4,
      error_rate: 0,
      config_changes: 7,
    });
    expect(monitor.metrics().response_time).toBeGreaterThanOrEqual(0);
    await monitor.measure('first', () => 1);
    expect(monitor.metrics()).toMatchObject({ request_count: 1, error_rate: 0 });
    await world.close();
  });
});
