// One call by `run`: on which nodes it is made, how often, and when it ends.
import { CoxswainError } from 'coxswain';
import {
  type CallOptions,
  isSafeToRepeat,
  LoadBalancer,
  type LoadBalancerOptions,
  RetryBudget,
  type RetryOptions,
} from 'coxswain/services';
import { ManualClock } from 'coxswain/testkit';
import { describe, expect, test } from 'vitest';
import { nodesOf } from '../../../support/services/balancers.ts';

function setUp(ids: readonly string[], options: Partial<LoadBalancerOptions> = {}) {
  const clock = new ManualClock();
  const balancer = new LoadBalancer({
    nodes: { nodes: nodesOf(...ids) },
    clock,
    seed: 3,
    ...options,
  });
  return { balancer, clock };
}

function refused(): Error {
  return new TypeError('fetch failed', {
    cause: Object.assign(new Error('connect'), { code: 'ECONNREFUSED' }),
  });
}

/** Whatever other tests have retried, these may. */
function retrying(options: RetryOptions = {}): CallOptions {
  return { retry: { budget: new RetryBudget(), ...options } };
}

/** The result of a call that waits for its next attempt. */
async function endOf<T>(clock: ManualClock, result: Promise<T>): Promise<T> {
  const settled = Promise.allSettled([result]);
  await clock.advance(10_000);
  await settled;
  return result;
}

const always = () => true;
const never = () => new Promise<never>(() => undefined);

describe('run', () => {
  test('fails over to another node after each failure, and returns the result', async () => {
    const { balancer, clock } = setUp(['a', 'b', 'c']);
    const tried: string[] = [];
    const result = balancer.run(({ id }) => {
      tried.push(id);
      if (tried.length < 3) throw refused();
      return Promise.resolve(`answer of ${id}`);
    }, retrying());
    expect(await endOf(clock, result)).toBe(`answer of ${tried[2]}`);
    expect([...tried].sort()).toEqual(['a', 'b', 'c']);
  });

  test('does not retry a call that may have been executed, unless retryIf allows it', async () => {
    const { balancer, clock } = setUp(['a', 'b', 'c']);
    let calls = 0;
    const hangUp = () => {
      calls++;
      throw Object.assign(new Error('socket hang up'), { code: 'ECONNRESET' });
    };
    await expect(balancer.run(hangUp)).rejects.toThrow('socket hang up');
    expect(calls).toBe(1);
    const again = endOf(clock, balancer.run(hangUp, retrying({ retryIf: always })));
    await expect(again).rejects.toThrow('socket hang up');
    expect(calls).toBe(4);
  });

  test('a service of one node gets the call again, after a pause', async () => {
    const { balancer, clock } = setUp(['a']);
    const calls: number[] = [];
    const result = balancer.run(() => {
      calls.push(clock.now());
      if (calls.length < 3) throw refused();
      return 'done';
    }, retrying());
    await clock.until(() => calls.length === 3, 1000, 1);
    expect(await result).toBe('done');
    expect(calls[1]).toBeGreaterThan(0);
    expect(clock.pendingTimers).toBe(0);
  });

  test('a node that hangs costs timeoutMs, and its signal aborts', async () => {
    const { balancer, clock } = setUp(['a', 'b']);
    const signals: AbortSignal[] = [];
    const result = balancer.run(
      ({ id }, signal) => {
        signals.push(signal);
        return signals.length === 1 ? never() : Promise.resolve(id);
      },
      { timeoutMs: 100, ...retrying({ retryIf: always }) },
    );
    await clock.advance(99);
    expect(signals).toHaveLength(1);
    await clock.advance(1);
    expect(['a', 'b']).toContain(await endOf(clock, result));
    expect(signals.map(({ aborted }) => aborted)).toEqual([true, false]);
    expect(clock.pendingTimers).toBe(0);
  });

  test('the signal of the caller ends it at once, although the call continues', async () => {
    const { balancer } = setUp(['a', 'b'], { ejection: { failures: 1 } });
    for (let call = 0; call < 10; call++) {
      const caller = new AbortController();
      const result = balancer.run(never, { signal: caller.signal, retry: { retryIf: always } });
      caller.abort(new Error('the user has left'));
      await expect(result).rejects.toMatchObject({ code: 'ERR_ABORTED', outcome: 'unknown' });
    }
    // Nobody is blamed for it, and nothing counts as under way.
    const next = Array.from({ length: 2 }, () => balancer.selectNode().node.id);
    expect(next.sort()).toEqual(['a', 'b']);
  });

  test('with a signal that has aborted, no call is made', async () => {
    const { balancer } = setUp(['a']);
    const work = () => {
      throw new Error('it was called');
    };
    const result = balancer.run(work, { signal: AbortSignal.abort() });
    await expect(result).rejects.toMatchObject({ code: 'ERR_ABORTED', outcome: 'not-applied' });
  });

  test('a caller whose calls are wrong does not eject a node', async () => {
    const { balancer } = setUp(['a', 'b'], { strategy: 'roundRobin' });
    const wrong = new CoxswainError('ERR_INVALID_OPTION', 'wrong', { outcome: 'not-applied' });
    for (let call = 0; call < 20; call++) {
      await expect(balancer.run(() => Promise.reject(wrong))).rejects.toBe(wrong);
    }
    expect(await balancer.run(({ id }) => id)).not.toBe(await balancer.run(({ id }) => id));
  });

  test('isFailure decides which errors count against a node', async () => {
    const isFailure = (error: unknown) => (error as { status?: number }).status !== 404;
    const { balancer } = setUp(['a', 'b'], { strategy: 'roundRobin', isFailure });
    const answer = (status: number) => () => Promise.reject(Object.assign(new Error(), { status }));
    for (let call = 0; call < 20; call++) await balancer.run(answer(404)).catch(always);
    const both = () => Promise.all([0, 1].map(() => balancer.run(({ id }) => id)));
    expect(new Set(await both()).size).toBe(2);
    for (let call = 0; call < 10; call++) await balancer.run(answer(500)).catch(always);
    expect(new Set(await both()).size).toBe(1);
  });

  test('rejects with ERR_NO_NODES without any node, and refuses misspelt options', async () => {
    const none = setUp([]);
    const result = endOf(none.clock, none.balancer.run(never, retrying()));
    await expect(result).rejects.toMatchObject({ code: 'ERR_NO_NODES' });
    const { balancer } = setUp(['a']);
    await expect(balancer.run(never, { retries: 3 } as never)).rejects.toThrow("option 'retries'");
    await expect(balancer.run(undefined as never)).rejects.toThrow('accepted: a function');
  });
});

test('isSafeToRepeat goes by what an error says of the call', () => {
  const details = { retryable: true } as const;
  const lost = new CoxswainError('ERR_LEADERSHIP_LOST', '', { ...details, outcome: 'unknown' });
  const busy = new CoxswainError('ERR_QUEUE_FULL', '', { ...details, outcome: 'not-applied' });
  expect([lost, busy, refused(), new Error('?'), 'text', null].map(isSafeToRepeat)).toEqual([
    false,
    true,
    true,
    false,
    false,
    false,
  ]);
  const loop: { cause?: unknown } = {};
  loop.cause = loop;
  expect(isSafeToRepeat(loop)).toBe(false);
});

describe('with dead nodes', () => {
  const ids = (count: number) => Array.from({ length: count }, (_, at) => `n${at}`);
  const empty = { count: () => undefined, spend: () => false };

  /** Makes calls at once, and returns their errors and the number of all attempts. */
  async function burst({ balancer, clock }, count, answer, options: CallOptions = retrying()) {
    let attempts = 0;
    const work = async ({ id }) => {
      attempts++;
      return answer(id);
    };
    const calls = Array.from({ length: count }, () => balancer.run(work, options));
    const settled = await endOf(clock, Promise.allSettled(calls));
    return { attempts, errors: settled.flatMap((each) => ('reason' in each ? [each.reason] : [])) };
  }
  const only = (living: string) => (id: string) => id === living || Promise.reject(refused());

  test.each(['leastConn', 'roundRobin', 'consistentHash'] as const)(
    'one living node of ten answers every call by %s, without any budget',
    async (strategy) => {
      const options = { key: 'lamp', retry: { budget: empty } };
      const world = setUp(ids(10), { strategy });
      expect((await burst(world, 50, only('n4'), options)).errors).toEqual([]);
      expect((await burst(world, 50, only('n4'), options)).errors).toEqual([]);
    },
  );

  test('calls that may be repeated leave a hanging node, without any budget', async () => {
    const options = { timeoutMs: 100, retry: { budget: empty, retryIf: always } };
    const answer = (id: string) => id !== 'n0' || never();
    expect((await burst(setUp(ids(3)), 60, answer, options)).errors).toEqual([]);
  });

  test('an ejected node that is back takes over when the other one dies', async () => {
    const world = setUp(ids(2));
    await burst(world, 20, only('n1'));
    expect(await burst(world, 20, only('n1'))).toEqual({ attempts: 20, errors: [] });
    expect((await burst(world, 20, only('n0'))).errors).toEqual([]);
    expect(world.balancer.selectNode({ exclude: new Set(['n1']) }).node.id).toBe('n0');
  });

  test('when all nodes fail, the budget limits the retries, and the errors say so', async () => {
    const { attempts, errors } = await burst(setUp(ids(3)), 150, only('none'));
    expect(attempts).toBeLessThan(200);
    const named = errors.filter(({ message }) => message.includes('retry budget is used up'));
    expect(named.length).toBeGreaterThan(120);
    expect(named[0]).toMatchObject({ name: 'TypeError', cause: { code: 'ECONNREFUSED' } });
  });

  test.each([
    [ids(3), {}, 3],
    [ids(10), {}, 10],
    [ids(300), {}, 100],
    [ids(10), { attempts: 2 }, 2],
    [ids(10), { retryIf: () => false }, 1],
  ])('the attempts of a call to dead nodes are bounded (%#)', async (all, more, most) => {
    expect((await burst(setUp(all), 1, only('none'), retrying(more))).attempts).toBe(most);
  });

  test('a call that all servers refuse as busy is made only three times', async () => {
    const busy = () => Promise.reject(new CoxswainError('ERR_QUEUE_FULL', '', { retryable: true }));
    expect((await burst(setUp(ids(10)), 1, busy)).attempts).toBe(3);
  });

  test('a node at which the deadlines of callers pass is ejected', async () => {
    const { balancer } = setUp(['a', 'b'], { strategy: 'roundRobin' });
    const answers: string[] = [];
    for (let call = 0; call < 20; call++) {
      const caller = new AbortController();
      const work = ({ id }) => {
        if (id === 'b') caller.abort(new DOMException('too late', 'TimeoutError'));
        return id === 'b' ? never() : id;
      };
      answers.push(await balancer.run(work, { signal: caller.signal }).catch(() => 'late'));
    }
    expect(answers.filter((each) => each === 'late')).toHaveLength(5);
  });
});

test('a timeout is safe to repeat only if it is that of connecting', () => {
  const late = (syscall: string) => Object.assign(new Error(), { code: 'ETIMEDOUT', syscall });
  const both = new AggregateError([late('connect'), late('connect')]);
  expect([late('connect'), both, late('read')].map(isSafeToRepeat)).toEqual([true, true, false]);
});
