// Health checks: what a node is taken for, and what a bad probe must not do to the others.
import { HealthChecker } from 'coxswain/services';
import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { changesOf, node } from '../../../support/services/nodes.ts';

/** A checker of nodes whose probes answer what `answers` has under their id. */
function setUp(ids: readonly string[], options = {}) {
  const clock = new ManualClock();
  const answers: Record<string, () => unknown> = {};
  const probed: string[] = [];
  const probe = async ({ id }) => {
    probed.push(id);
    return answers[id]?.();
  };
  const checker = new HealthChecker({ probe, clock, random: () => 0.5, ...options });
  const list = { nodes: ids.map((id) => node(id)) };
  const changes = changesOf(checker);
  const statusOf = (id) => checker.statusOf(list.nodes.find((each) => each.id === id));
  checker.start(list);
  return { answers, changes, checker, clock, list, probed, statusOf };
}

const fail = () => {
  throw new Error('refused');
};

test('two successes in a row make a node healthy, three failures make it failed', async () => {
  const { answers, changes, clock, statusOf } = setUp(['a']);
  await clock.settle();
  expect(statusOf('a')).toBe('unknown');
  await clock.advance(5000);
  expect(statusOf('a')).toBe('healthy');
  answers.a = fail;
  await clock.advance(10_000);
  answers.a = undefined;
  await clock.advance(5000);
  answers.a = fail;
  await clock.advance(10_000);
  expect(statusOf('a')).toBe('healthy');
  await clock.advance(5000);
  expect(statusOf('a')).toBe('failed');
  expect(changes).toEqual(['a: unknown to healthy', 'a: healthy to failed']);
});

test('a node that was down for long is healthy after two successes', async () => {
  const { answers, checker, clock, statusOf } = setUp(['a']);
  answers.a = fail;
  await clock.advance(600_000);
  expect(statusOf('a')).toBe('failed');
  expect(checker.results('a')).toHaveLength(20);
  expect(checker.results('a')[19]).toMatchObject({ isHealthy: false, error: Error('refused') });
  answers.a = undefined;
  await clock.advance(5000);
  expect(statusOf('a')).toBe('failed');
  await clock.advance(5000);
  expect(statusOf('a')).toBe('healthy');
});

test('probes that hang for ever fail, and take no slots from other nodes', async () => {
  const ids = Array.from({ length: 40 }, (_, at) => `n${at}`);
  const { answers, checker, clock, statusOf } = setUp(ids, { concurrency: 4 });
  for (const id of ids.slice(0, 8)) answers[id] = () => new Promise(() => undefined);
  await clock.advance(20_000);
  expect(ids.map(statusOf)).toEqual([...Array(8).fill('failed'), ...Array(32).fill('healthy')]);
  const message = "the probe of 'n0' took longer than 1000 ms";
  expect(checker.results('n0').at(-1)).toMatchObject({ error: { code: 'ERR_TIMEOUT', message } });
});

test('a slow probe is not joined by a second one, and its signal ends with its time', async () => {
  let under = 0;
  let most = 0;
  const signals: AbortSignal[] = [];
  const clock = new ManualClock();
  const probe = (_, signal) => {
    signals.push(signal);
    under += 1;
    most = Math.max(most, under);
    return new Promise((_resolve, reject) => {
      signal.addEventListener('abort', () => {
        under -= 1;
        reject(signal.reason);
      });
    });
  };
  const checker = new HealthChecker({ probe, clock, checkIntervalMs: 100, timeoutMs: 1000 });
  checker.start({ nodes: [node('a')] });
  const own = checker.checkNode(node('a'));
  await clock.advance(999);
  expect(signals.map(({ aborted }) => aborted)).toEqual([false]);
  await clock.advance(5000);
  expect(await own).toMatchObject({ isHealthy: false, latencyMs: 1000 });
  expect(most).toBe(1);
});

test('a node is degraded when its probe says so, or when it is slow', async () => {
  const { answers, checker, clock, statusOf } = setUp(['a', 'b'], { degraded: { latencyMs: 50 } });
  answers.a = () => ({ degraded: 'the disk is almost full' });
  answers.b = () => new Promise<void>((resolve) => void clock.after(60, resolve));
  await clock.advance(6000);
  expect([statusOf('a'), statusOf('b')]).toEqual(['degraded', 'degraded']);
  expect(checker.results('a').at(-1)?.degraded).toBe('the disk is almost full');
  expect(checker.results('b').at(-1)?.degraded).toBe('it took 60 ms to respond');
  answers.a = undefined;
  await clock.advance(5000);
  expect(statusOf('a')).toBe('degraded');
  await clock.advance(5000);
  expect(statusOf('a')).toBe('healthy');
});

test('a node that fails now and then is degraded with an error rate', async () => {
  const { answers, clock, statusOf } = setUp(['a'], { degraded: { errorRate: 0.2 } });
  let probes = 0;
  answers.a = () => (++probes % 3 === 0 ? fail() : undefined);
  await clock.advance(100_000);
  expect(statusOf('a')).toBe('degraded');
});

test('draining beats every verdict, and nodes that are not up are not probed', async () => {
  const { changes, clock, list, probed, statusOf } = setUp(['a', 'b']);
  await clock.advance(6000);
  list.nodes = [node('a', { state: 'draining' }), node('b', { state: 'starting' })];
  expect(statusOf('a')).toBe('shuttingDown');
  const before = probed.length;
  await clock.advance(60_000);
  expect(probed).toHaveLength(before);
  expect(changes.slice(2)).toEqual(['a: healthy to shuttingDown']);
});

test('a process that takes over the id of a failed one begins as unknown', async () => {
  const { answers, changes, clock, list, statusOf } = setUp(['a']);
  answers.a = fail;
  await clock.advance(20_000);
  answers.a = undefined;
  list.nodes = [node('a', { incarnation: 2 })];
  expect(statusOf('a')).toBe('unknown');
  await clock.advance(10_000);
  expect(changes.slice(1)).toEqual(['a: failed to unknown', 'a: unknown to healthy']);
});

test('nodes that join are probed within a second, those that leave are forgotten', async () => {
  const { checker, clock, list, probed, statusOf } = setUp(['a']);
  await clock.advance(100);
  list.nodes = [...list.nodes, node('b')];
  await clock.advance(1000);
  expect(probed).toEqual(['a', 'b']);
  list.nodes = [node('b')];
  await clock.advance(1000);
  expect(checker.results('a')).toEqual([]);
  expect(checker.results('b')).toHaveLength(1);
  expect(checker.statusOf(node('a'))).toBe('unknown');
  expect(statusOf('b')).toBe('unknown');
});

test('after `stop`, nothing is probed, even if it waited for its turn', async () => {
  const hanging = { probe: () => new Promise<void>(() => undefined), concurrency: 1 };
  const { checker, clock, list } = setUp(['a', 'b'], hanging);
  await clock.settle();
  checker.stop();
  await clock.advance(60_000);
  expect([checker.results('a').length, checker.results('b').length]).toEqual([1, 0]);
  expect(clock.pendingTimers).toBe(0);
  checker.start(list);
  await clock.advance(2000);
  expect(checker.results('b')).toHaveLength(1);
});

test('a node outside the list can be probed, and the result is returned', async () => {
  const { answers, checker } = setUp([]);
  expect(await checker.checkNode(node('x'))).toMatchObject({ isHealthy: true, latencyMs: 0 });
  answers.x = fail;
  expect(await checker.checkNode(node('x'))).toMatchObject({ isHealthy: false });
  expect(checker.results('x')).toEqual([]);
});

test.each([
  [{}, 'HealthChecker: probe is undefined; accepted: a function'],
  [{ probe: fail, interval: 5 }, "there is no option 'interval'"],
  [
    { probe: fail, failureThreshold: 21 },
    'failureThreshold is 21; accepted: a whole number from 1',
  ],
  [
    { probe: fail, degraded: { latency: 5 } },
    "HealthChecker: degraded: there is no option 'latency'",
  ],
])('new HealthChecker(%j) names the wrong option', (options, message) => {
  expect(() => new HealthChecker(options)).toThrow(message);
});

test.each([
  ['false', false, 'failed'],
  ['a Response with status 500', new Response('', { status: 500 }), 'failed'],
  ['an answer of node:http with status 404', { statusCode: 404 }, 'failed'],
  ['ok: false', { ok: false }, 'failed'],
  ['healthy: false', { healthy: false }, 'failed'],
  ['the status DOWN', { status: 'DOWN' }, 'failed'],
  ['an error', new Error('no database'), 'failed'],
  ['true', true, 'healthy'],
  ['a Response with status 204', new Response(null, { status: 204 }), 'healthy'],
  ['a redirect', new Response(null, { status: 302 }), 'healthy'],
  ['the result of a query', { rows: [], status: 'ok' }, 'healthy'],
])('the status of a node follows a probe that returns %s', async (_, answer, status) => {
  const { answers, clock, statusOf } = setUp(['a']);
  answers.a = () => answer;
  await clock.advance(20_000);
  expect(statusOf('a')).toBe(status);
});

test('the response of a probe gives up its connection, and its status is named', async () => {
  const response = new Response('busy', { status: 503 });
  const result = await new HealthChecker({ probe: async () => response }).checkNode(node('a'));
  expect(result.error).toMatchObject({ message: expect.stringContaining('the status 503') });
  expect(response.bodyUsed).toBe(true);
});

test('heardAt is the time of the last probe that passed, however many failed since', async () => {
  const { answers, checker, clock } = setUp(['a']);
  await clock.advance(5000);
  const passedAt = checker.results('a').at(-1)?.atMs;
  answers.a = fail;
  await clock.advance(200_000);
  expect([checker.heardAt('a'), checker.heardAt('b')]).toEqual([passedAt, undefined]);
  expect(passedAt).toBeGreaterThan(1e12);
});
