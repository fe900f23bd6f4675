// Slow steps, holds and a full state cost no heartbeat, no lease and no memory.
import { defineMachine, LargeMap, partsOf } from 'coxswain';
import { ManualClock } from 'coxswain/testkit';
import { describe, expect, test } from 'vitest';
import { releasing } from '../support/cluster/releasing.ts';

/** User code and turns of the event loop can take time on it. */
class BusyClock extends ManualClock {
  turnMs = 0;
  mostStepsInTurn = 0;
  #steps = 0;
  #spentMs = 0;

  now() {
    return super.now() + this.#spentMs;
  }

  wallMs() {
    return super.wallMs() + this.#spentMs;
  }

  soon(callback) {
    if (this.turnMs > 0) this.after(this.turnMs, callback);
    else super.soon(callback);
  }

  step() {
    if (this.#steps++ === 0) queueMicrotask(() => (this.#steps = 0));
    this.mostStepsInTurn = Math.max(this.mostStepsInTurn, this.#steps);
    this.#spentMs += 5;
  }
}

const shopOf = (step, more = {}) =>
  defineMachine({
    transactional: true,
    state: () => ({ ended: [], rows: new LargeMap() }),
    commands: {
      order(_, count, { enqueue }) {
        for (let n = 0; n < count; n++) enqueue('charge', n);
      },
      wait(_, count, { after }) {
        for (let n = 0; n < count; n++) after(10, 'end', n);
      },
      fill({ rows }) {
        for (let n = 0; n < 500; n++) rows.set(`${rows.size}`, { n, text: 'x'.repeat(1900) });
      },
      index(state) {
        step(state);
        return state.rows.addIndex('n', 'n');
      },
    },
    timers: { end: (state, n) => step(state, state.ended.push(n)) },
    outbox: { charge: { done: (state, { input }) => step(state, state.ended.push(input)) } },
    queries: { ended: ({ ended }) => [...ended].sort((one, other) => one - other) },
    ...more,
  });
const upTo = (count) => Array.from({ length: count }, (_, n) => n);

describe('the budget of a turn', () => {
  test('limits done, and loses no result', async () => {
    const clock = new BusyClock();
    const machine = shopOf(() => clock.step());
    const { box, run, workers } = await releasing(machine, { clock, size: 1 });
    const handled = [];
    await run(box('a').order(100));
    workers[0].consume('box', 'charge', (n) => void handled.push(n), { concurrency: 60 });
    await clock.advance(20_000);
    expect([handled, await run(box('a').ended())]).toEqual([upTo(100), upTo(100)]);
    expect(clock.mostStepsInTurn).toBeLessThan(7);
  });

  test('limits timers and their retries, and runs each once', async () => {
    const clock = new BusyClock();
    let runs = 0;
    const machine = shopOf(() => {
      clock.step();
      if (++runs <= 50) throw new Error('a bug');
    });
    const { box, member, run } = await releasing(machine, { clock, size: 1 });
    await run(box('a').wait(50));
    await clock.advance(5000);
    expect(await run(member('a').deadMessages('box').retryTimers('end'))).toBe(50);
    expect([runs, await run(box('a').ended())]).toEqual([100, upTo(50)]);
    expect(clock.mostStepsInTurn).toBeLessThan(7);
  });
});

/** The first run of the handler ends on demand. A rival consumer waits for the message. */
async function charging({ box, clock, member, run, workers }) {
  const signals = [];
  let end = () => undefined;
  const handler = (_, { signal }) => signals.push(signal) > 1 || new Promise((go) => (end = go));
  await run(box('w1').order(1));
  workers[0].consume('box', 'charge', handler, { leaseMs: 2000 });
  await clock.advance(500);
  member('a').consume('box', 'charge', handler, { leaseMs: 2000 });
  return { end, aborts: () => signals.map(({ aborted }) => aborted) };
}

describe('a lease', () => {
  test('outlasts the build of an index, which retries and other calls do not repeat', async () => {
    const clock = new BusyClock();
    let runs = 0;
    const cluster = await releasing(
      shopOf(() => runs++),
      { clock, size: 1 },
    );
    const { box, run } = cluster;
    for (const _ of upTo(10)) await run(box('a').fill());
    const { aborts, end } = await charging(cluster);
    clock.turnMs = 40;
    expect(await run(box('w1').index(undefined, { timeoutMs: 60_000 }))).toBe(true);
    await clock.advance(15_000);
    expect(runs).toBeLessThan(5);
    clock.turnMs = 0;
    end();
    await clock.advance(3000);
    expect([aborts(), await run(box('a').ended())]).toEqual([[false], [0]]);
  });

  test('outlasts a leader that lacks the message', async () => {
    const cluster = await releasing(shopOf(() => undefined));
    const { box, clock, deploy, lead, run } = cluster;
    await deploy(
      'c',
      shopOf(() => undefined, { outbox: {} }),
    );
    await lead('a');
    const first = await charging(cluster);
    await lead('c');
    first.end();
    await clock.advance(15_000);
    await lead('a');
    await clock.advance(8000);
    expect([first.aborts(), await run(box('a').ended())]).toEqual([[false], [0]]);
  });
});

describe('at the quota', () => {
  const page = (n) => `${n}`.padEnd(20_000, 'x');
  const Files = defineMachine({
    state: () => ({ pages: new Map(), sent: 0 }),
    commands: {
      order(_, [name, count], { enqueue }) {
        for (let n = 0; n < count; n++) enqueue(name, n);
      },
      clear: { whenFull: true, run: ({ pages }) => pages.clear() },
    },
    outbox: {
      render: { done: ({ pages }, { input }) => void pages.set(input, page(input)) },
      mail: { done: (state) => void state.sent++ },
    },
    queries: { counts: ({ pages, sent }) => [pages.size, sent] },
  });
  const SMALL = { size: 1, memoryBytes: 16 * 1024 * 1024 };

  test('only the messages that make the state grow wait, until there is room', async () => {
    const { box, clock, run, said, workers } = await releasing(Files, SMALL);
    let handled = 0;
    await run(box('a').order(['render', 200]));
    await run(box('a').order(['mail', 100]));
    workers[0].consume('box', 'render', () => void handled++, { concurrency: 4 });
    await clock.advance(10_000);
    workers[0].consume('box', 'mail', () => undefined);
    await clock.advance(30_000);
    expect(await run(box('a').counts())).toEqual([handled, 100]);
    expect(handled).toBeLessThan(100);
    expect(said(/'render' .* are held back/)).not.toEqual([]);
    await run(box('a').clear());
    await clock.advance(15_000);
    expect((await run(box('a').counts()))[0]).toBeGreaterThan(20);
  });

  test('a migration whose copies do not fit is not tried', async () => {
    const { box, clock, deploy, run, said, workers } = await releasing(Files, SMALL);
    await run(box('a').order(['render', 200]));
    workers[0].consume('box', 'render', () => undefined);
    await clock.advance(3000);
    await deploy('a', defineMachine({ ...partsOf(Files), previous: Files, transactional: true }));
    await clock.advance(5000);
    expect(said(/version 1 .* stays active, .* lacks memory/)).not.toEqual([]);
  });
});

test.each(['a', 'w1'])('a close on %s drops no command that a slow turn has left', async (id) => {
  const clock = new BusyClock();
  const machine = shopOf(undefined, { commands: { slow: () => clock.step() } });
  const { box, member, run, workers } = await releasing(machine, { clock, size: 1 });
  await run(box(id).slow());
  const ends = Promise.allSettled(upTo(40).map(() => box(id).slow()));
  await Promise.resolve();
  await run((id === 'a' ? member(id) : workers[0]).close());
  expect((await ends).filter(({ reason }) => reason)).toEqual([]);
});

test('timers that throw wait once their dead letters exceed the quota', async () => {
  let isFixed = false;
  const machine = shopOf(() => {
    if (!isFixed) throw new Error('a bug');
  });
  const options = { size: 1, memoryBytes: 16 * 1024 * 1024 };
  const { box, clock, member, run, said } = await releasing(machine, options);
  await run(box('a').wait(3000));
  await clock.advance(2000);
  expect(said(/no room for more dead letters/)).toHaveLength(1);
  isFixed = true;
  await clock.advance(7000);
  expect(await run(member('a').deadMessages('box').retryTimers('end'))).toBeLessThan(2500);
  expect(await run(box('a').ended())).toEqual(upTo(3000));
});
