// The outbox in a cluster: cancellation, chosen delays, stops, crashes, and many consumers.
import { RetryAfterError } from 'coxswain';
import { outboxOf } from 'coxswain/cluster';
import { expect, test } from 'vitest';
import { listOf, never, shopping } from '../support/cluster/shopping.ts';

const ONE = { size: 1 };

test('cancelling a running message aborts it before the next of its key starts', async () => {
  const { clock, consume, ends, members, run, runs, send, wait, workers } = await shopping();
  consume(workers[0], 'charge', () => wait(500), { leaseMs: 60_000 });
  let wasAborted: boolean | undefined;
  consume(members[0], 'mail', () => {
    wasAborted = runs[0].signal.aborted;
  });
  const id = await send('charge', 1, 'k');
  await send('mail', 2, 'k');
  await clock.advance(100);
  const { cancel, retry } = outboxOf(members[2], 'shop');
  await expect(run(retry(id))).rejects.toThrow(/is running/);
  await run(cancel(id));
  await clock.advance(100);
  expect([wasAborted, runs[0].signal.reason.code]).toEqual([true, 'ERR_ABORTED']);
  await clock.advance(1000);
  expect([await ends(), runs.length]).toEqual([[], 2]);
  for (const unknown of [id, 'none']) {
    await expect(run(cancel(unknown))).rejects.toMatchObject({ code: 'ERR_CONDITION' });
  }
  await expect(cancel(7 as never)).rejects.toMatchObject({ code: 'ERR_INVALID_OPTION' });
  expect(() => outboxOf(members[0], 'shoe')).toThrow(/outboxOf: machine.*shoe/);
});

test('a cancelled message frees its key, although its only consumer has crashed', async () => {
  const { clock, consume, crash, members, run, runs, send, workers } = await shopping();
  consume(workers[0], 'charge', never, { leaseMs: 1000 });
  consume(members[0], 'mail');
  const id = await send('charge', 1, 'k');
  await send('mail', 2, 'k');
  await clock.advance(100);
  await crash('w1');
  await run(outboxOf(members[2], 'shop').cancel(id));
  await clock.advance(1500);
  expect(runs.map(({ input }) => input)).toEqual([1, 2]);
});

test('a RetryAfterError sets the next delay, and retry ends that delay', async () => {
  const { clock, consume, members, run, runs, send, workers } = await shopping({
    maxRetryDelayMs: 1000,
  });
  consume(workers[0], 'mail', () => Promise.reject(new RetryAfterError('429', { delayMs: 3000 })));
  const id = await send('mail', 1);
  await clock.advance(2900);
  expect(runs).toHaveLength(1);
  await clock.advance(300);
  expect(runs).toHaveLength(2);
  expect(await run(outboxOf(members[0], 'shop').retry(id))).toBe(true);
  await clock.advance(100);
  expect(runs).toHaveLength(3);
});

test.each([-1, Number.NaN, 1.7e12, '5', undefined])('RetryAfterError refuses %s', (delayMs) => {
  const refusal = { code: 'ERR_INVALID_OPTION', message: expect.stringContaining('delayMs') };
  expect(() => new RetryAfterError('429', { delayMs } as never)).toThrow(
    expect.objectContaining(refusal),
  );
});

test('orderly stops use up no attempt, even if the handler throws the closing error', async () => {
  const cluster = await shopping({ attempts: 1 }, ONE);
  const { clock, consume, run, runs, shop, workers } = cluster;
  await run(shop(0).send(['charge', 1]));
  for (let release = 0; release < 12; release++) {
    const { signal } = workers[0];
    const givesUp = () =>
      new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
    consume(workers[0], 'charge', release === 0 ? givesUp : never, { graceMs: 50 });
    await clock.advance(50);
    await cluster.stop('w1');
    await cluster.start('w1');
  }
  consume(workers[0], 'charge');
  await clock.advance(50);
  expect([runs.length, await run(shop(0).ends())]).toEqual([13, [['done', 1, 'ok']]]);
});

test('a harmful message takes along no long job of another consumer in its process', async () => {
  const node = { electionTimeoutMs: [5000, 10_000], heartbeatMs: 1000 };
  const cluster = await shopping({}, { ...ONE, node });
  const { clock, consume, members, run, runs, shop, wait, workers } = cluster;
  await run(shop(0).sendMany(['mail', 2]));
  await run(shop(0).sendMany(['charge', 2]));
  let crashes = 0;
  const serve = () => {
    consume(workers[0], 'mail', () => void crashes++ || never());
    consume(workers[0], 'charge', () => wait(70_000));
  };
  const dead = () => run(listOf(members[0].deadMessages('shop').list()));
  const isOver = async () => (await dead()).length + (await run(shop(0).ends())).length === 4;
  serve();
  for (let seen = 0; !(await isOver()) && runs.length < 100; await clock.advance(5000)) {
    if (crashes === seen) continue;
    seen = crashes;
    await cluster.crash('w1');
    await cluster.start('w1');
    serve();
  }
  expect((await dead()).map(({ name }) => name)).toEqual(['mail', 'mail']);
});

test('300 consumers in three processes log about three entries for a message', async () => {
  const { clock, consume, members, runs, send } = await shopping();
  for (let at = 0; at < 300; at++) consume(members[at % 3], 'mail', undefined, { concurrency: 1 });
  const { last } = members[0].node.status();
  for (let n = 0; n < 10; n++) await send('mail', n).then(() => clock.advance(100));
  expect(runs).toHaveLength(10);
  expect(members[0].node.status().last - last).toBeLessThan(50);
});

test('the consumers of one process all take part in a backlog', async () => {
  const { clock, consume, run, runs, shop, workers } = await shopping({}, ONE);
  for (let at = 0; at < 20; at++)
    consume(workers[0], 'mail', never, { concurrency: 2, graceMs: 0 });
  await run(shop(0).sendMany(['mail', 50]));
  await clock.advance(200);
  expect(runs).toHaveLength(40);
});

test('a consumer takes messages no faster than it can log their long errors', async () => {
  const { clock, consume, members, run, shop } = await shopping({ retryDelayMs: 1e5 }, ONE);
  const entries = new Set();
  const handler = () => {
    entries.add(members[0].node.status().last);
    throw new Error('x'.repeat(4000));
  };
  consume(members[0], 'mail', handler, { concurrency: 200 });
  await run(shop(0).sendMany(['mail', 1000]));
  await clock.advance(300);
  // An entry holds about 60 such errors, so five entries would mean that the rest has piled up.
  expect(entries.size).toBeGreaterThan(12);
});
