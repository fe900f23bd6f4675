// Timers for dates, messages with an ID of their own, and a command's cancellation of a message.
import { defineMachine, partsOf } from 'coxswain';
import { ManualClock } from 'coxswain/testkit';
import { expect, test, vi } from 'vitest';
import { withKeysVersion } from '../support/cluster/earlier-keys.ts';
import { releasing } from '../support/cluster/releasing.ts';

const [HOUR_MS, DAY_MS] = [3_600_000, 86_400_000];

class SetClock extends ManualClock {
  aheadMs = 0;
  wallMs() {
    return super.wallMs() + this.aheadMs;
  }
}

const onNext = vi.fn();

const Box = defineMachine({
  state: () => ({ fired: [], done: [] }),
  commands: {
    act(_, calls, context) {
      return calls.map(([method, ...given]) => {
        if (method === 'throw') throw new Error('undone');
        return context[method](...given);
      });
    },
  },
  timers: { ring: ({ fired }, text, { wallMs }) => void fired.push([text, wallMs]) },
  outbox: {
    mail: {
      attempts: 1,
      done({ done }, { id, input }, context) {
        done.push(id);
        if (!input?.next) return;
        done.push(context[input.next[0]](...input.next.slice(1)));
        onNext();
      },
    },
    receipt: {},
  },
  queries: { fired: ({ fired }) => fired, done: ({ done }) => done },
});

async function open(options = {}) {
  const cluster = await releasing(Box, { clock: new SetClock(), ...options });
  const { box, clock, run } = cluster;
  return {
    ...cluster,
    act: (...calls) => run(box('w1').act(calls)),
    refusalOf: (...calls) => cluster.failureOf(box('w1').act(calls)),
    fired: () => run(box('w1').fired()),
    async consume(handler = () => undefined) {
      cluster.workers[0].consume('box', 'mail', handler, { graceMs: 1 });
      await clock.advance(1000);
      return run(box('w1').done());
    },
  };
}

test.each([-HOUR_MS, -200, 0, 200, 20_000])(
  'a date is kept if clocks move by %i ms',
  async (ms) => {
    const { act, clock, fired } = await open();
    const dateMs = clock.wallMs() + 30_000;
    await act(['at', new Date(dateMs), 'ring', 'date']);
    clock.aheadMs += ms;
    await clock.skip(dateMs - clock.wallMs() - 100);
    expect(await fired()).toEqual([]);
    await clock.advance(300);
    const [[, wallMs], ...others] = await fired();
    expect([wallMs - dateMs >= 0, wallMs - dateMs < 100, others]).toEqual([true, true, []]);
  },
);

test('a clock that is set past a date fires that timer, and no delay', async () => {
  const { act, clock, fired, member } = await open();
  await act(['after', HOUR_MS, 'ring', 'delay'], ['at', clock.wallMs() + DAY_MS, 'ring', 'date']);
  clock.aheadMs += DAY_MS;
  await clock.advance(5000);
  expect((await fired()).map(([text]) => text)).toEqual(['date']);
  const { last } = member('a').node.status();
  await clock.advance(20_000);
  expect(member('a').node.status().last).toBeLessThanOrEqual(last + 4);
});

test('dates and delays fire in order, after snapshots, restarts and a migration', async () => {
  const { act, clock, deploy, fired, member, run, said } = await open();
  const nowMs = clock.wallMs();
  const [cancelled] = await act(
    ['at', nowMs + HOUR_MS, 'ring', 'cancelled'],
    ['at', nowMs + 3 * HOUR_MS, 'ring', 3],
    ['after', 2 * HOUR_MS, 'ring', 2],
    ['at', nowMs + HOUR_MS, 'ring', 1],
    ['at', -1, 'ring', 0],
  );
  for (const id of 'abc') await run(member(id).node.takeSnapshot());
  const migrate = (_, __, { at }) => void at(nowMs + 5 * HOUR_MS, 'ring', 4);
  await deploy('abc', defineMachine({ ...partsOf(Box), previous: Box, migrate }));
  await clock.advance(5000);
  expect(await act(['cancel', cancelled])).toEqual([true]);
  await clock.skip(4 * HOUR_MS);
  clock.aheadMs -= HOUR_MS;
  await clock.skip(1.5 * HOUR_MS);
  expect((await fired()).map(([text]) => text)).toEqual([0, 1, 2, 3]);
  await clock.skip(HOUR_MS);
  expect(await fired()).toHaveLength(5);
  expect(said(/diverged|machine.*differs/)).toEqual([]);
});

test('a skipped month sets fewer timers than 20 seconds do, and workers go on', async () => {
  const { act, box, clock, consume, fired, run, workers } = await open({ workers: 2 });
  await consume();
  const watch = box('w1').done.watch();
  await run(watch.next());
  let runs = 0;
  workers[1].every('nightly', '0 2 * * *', () => void runs++);
  await act(['at', clock.wallMs() + 30 * DAY_MS, 'ring', 'month']);
  let timers = 0;
  const after = clock.after.bind(clock);
  clock.after = (...given) => ++timers && after(...given);
  await clock.advance(20_000);
  const usual = timers;
  await clock.skip(30 * DAY_MS);
  expect(timers - usual).toBeLessThan(usual);
  expect(await fired()).toHaveLength(1);
  await act(['enqueue', 'mail', 1, { id: 'after' }]);
  expect((await run(watch.next())).value).toEqual(['after']);
  expect(runs).toBe(1);
  await run(watch.return());
});

test('a message has the chosen ID, which no different message can take', async () => {
  const { act, consume, refusalOf } = await open();
  const enqueue = (input, more) => ['enqueue', 'mail', input, { id: 'invoice/7', ...more }];
  expect(await act(enqueue({ a: 1n }), enqueue({ a: 1n }))).toEqual(['invoice/7', 'invoice/7']);
  for (const call of [enqueue({ a: 2n }), enqueue({ a: 1n }, { key: 'k' })]) {
    expect((await refusalOf(call)).message).toMatch(/id.*no other message/);
  }
  for (const id of [undefined, '', 'a b', 'a\n', 'timer-1', 'x'.repeat(256), 7]) {
    expect(await refusalOf(enqueue(1, { id }))).toMatchObject({ code: 'ERR_INVALID_OPTION' });
  }
  const seen = [];
  expect(await consume((_, { id }) => void seen.push(id))).toEqual(['invoice/7']);
  expect(seen).toEqual(['invoice/7']);
});

test('a result that is sent again does not end a later message with its ID', async () => {
  const { act, clock, heal, isolate, workers } = await open();
  const next = ['enqueue', 'mail', { run: 3 }, { id: 'x' }];
  await act(
    ['enqueue', 'mail', { run: 1 }, { id: 'x' }],
    ['enqueue', 'mail', { run: 2, next }, { id: 'y' }],
  );
  // The worker gets no reply to the exchange that ends both messages, and hands out the third.
  onNext.mockImplementationOnce(() => isolate('w1'));
  const runs = [];
  workers[0].consume('box', 'mail', ({ run }) => void runs.push(run));
  await clock.advance(7000);
  heal();
  await clock.advance(5000);
  expect(runs).toEqual([1, 2, 3]);
});

test('done gives a new ID to what it enqueues, even if its own ID was used before', async () => {
  const { act, clock, deploy, member, run, said, workers } = await open();
  const runs = [];
  for (let round = 0; round < 2; round++) {
    await act(['enqueue', 'mail', { next: ['enqueue', 'receipt', 0] }, { id: 'sync' }]);
    for (const id of 'abc') await run(member(id).node.takeSnapshot());
    await deploy('abc', Box);
    const consumer = workers[0].consume('box', 'mail', () => undefined);
    await clock.advance(1000);
    await run(consumer.stop());
  }
  workers[0].consume('box', 'receipt', (_, { id }) => void runs.push(id));
  await clock.advance(1000);
  expect(new Set(runs).size).toBe(2);
  expect(said(/diverged|differs/)).toEqual([]);
});

test('done cannot lose a message by giving it its own ID', async () => {
  const { act, consume, member, run } = await open();
  const input = { next: ['enqueue', 'mail', undefined, { id: 'own' }] };
  input.next[2] = input;
  await act(['enqueue', 'mail', input, { id: 'own' }]);
  expect(await consume()).toEqual([]);
  const { value } = await run(member('a').deadMessages('box').list().next());
  expect(value.error.message).toMatch(/no other message.*the message that is ending/);
});

test('a command cancels a waiting message atomically, which frees its key', async () => {
  const { act, consume, lead, refusalOf, said } = await open();
  const enqueue = (id, input) => ['enqueue', 'mail', input, { id, key: 'k' }];
  await act(enqueue('1'), enqueue('2', { next: ['cancel', '3'] }), enqueue('3'), enqueue('4'));
  expect(await refusalOf(['cancel', '1'], ['cancel', '2'], ['throw'])).toBeDefined();
  const cancels = ['1', '1', 'unknown'].map((id) => ['cancel', id]);
  expect(await act(...cancels)).toEqual([true, false, false]);
  await lead('b');
  expect(await consume()).toEqual(['2', true, '4']);
  expect(said(/diverged|differs/)).toEqual([]);
});

test('a dead letter can be cancelled, and a running message ends as usual', async () => {
  const { act, box, clock, consume, run } = await open();
  await act(['enqueue', 'mail', 0, { id: 'dead' }], ['enqueue', 'mail', 0, { id: 'running' }]);
  await consume((_, { id }) => {
    if (id === 'dead') throw new Error('refused');
    return new Promise((resolve) => clock.after(5000, resolve));
  });
  expect(await act(['cancel', 'dead'], ['cancel', 'running'])).toEqual([true, false]);
  await clock.advance(5000);
  expect(await run(box('a').done())).toEqual(['running']);
});

test.each(['tomorrow', Number.NaN, 9e15, null])('the date %j is refused', async (date) => {
  const { refusalOf } = await open({ size: 1 });
  expect((await refusalOf(['at', date, 'ring'])).message).toMatch(/box.act: context.at: date/);
});

test('all three wait for version 18 of the keys', async () => {
  const { refusalOf } = await withKeysVersion(17, open);
  const message = expect.stringContaining('needs version 18');
  for (const call of [
    ['at', 0, 'ring'],
    ['cancel', 'id'],
    ['enqueue', 'mail', 0, { id: 'id' }],
  ]) {
    expect(await refusalOf(call)).toMatchObject({ code: 'ERR_VERSION_UNSUPPORTED', message });
  }
});
