// The client's batches, against a member whose answers and time are in the test's hands.
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { CallBatcher } from '../../../src/client/call-batcher.ts';
import type { LinkRequest } from '../../../src/client/cluster-link.ts';
import { RemoteCall } from '../../../src/client/remote-call.ts';
import { CoxswainError } from '../../../src/errors.ts';
import { systemClock } from '../../../src/host/index.ts';
import { COMMAND, encodeValue, RETURNED } from '../../../src/http/protocol/index.ts';

beforeEach(() => {
  vi.useFakeTimers();
  vi.spyOn(systemClock, 'now').mockImplementation(() => Date.now());
});

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

/** The member takes `delayMs(calls)` for a request, or times out. */
function clientOf(delayMs: (calls: number) => number) {
  const sizes: number[] = [];
  const sendHedged = ({ calls, waitMs }: LinkRequest) => {
    const ms = delayMs(calls.length);
    sizes.push(calls.length);
    const replies = new Promise((resolve, reject) => {
      const late = new CoxswainError('ERR_TIMEOUT', 'late', { outcome: 'unknown' });
      const answers = calls.map(() => encodeValue([RETURNED, [0, 1, 1]]));
      if (ms > waitMs) setTimeout(reject, waitMs, late);
      else setTimeout(resolve, ms, answers);
    });
    return { replies };
  };
  const [clock, retryDelays] = [systemClock, { firstMs: 10, maxMs: 10 }];
  const link = { clock, retryDelays, sendHedged, saw() {}, avoid() {}, refusalOf() {}, size: 3 };
  const batcher = new CallBatcher(link as never, async () => [1, '']);
  const write = async (count: number) => {
    const add = () => batcher.add(new RemoteCall(clock, COMMAND, new Uint8Array(200), 10_000));
    const all = Promise.allSettled(Array.from({ length: count }, add));
    await vi.runAllTimersAsync();
    return (await all).map((each) => (each.status === 'fulfilled' ? 'ok' : each.reason.outcome));
  };
  return { sizes, write };
}

describe('a client of an overloaded cluster', () => {
  it('sends shorter requests after a timeout, and full ones after quick answers', async () => {
    let msPerCall = 20;
    const { sizes, write } = clientOf((calls) => calls * msPerCall);
    expect(new Set(await write(256))).toEqual(new Set(['ok']));
    expect(sizes).toEqual([256, 64, 64, 64, 64]);
    msPerCall = 0;
    await write(2000);
    expect(sizes.at(-2)).toBe(256);
  });

  it('does not send a command whose answer would come after its deadline', async () => {
    const { write } = clientOf((calls) => (calls > 100 ? 5000 : 700));
    expect(new Set(await write(4096))).toEqual(new Set(['ok', 'not-applied']));
  });

  it('sends all commands that have waited for most of their time during an outage', async () => {
    const endMs = Date.now() + 6500;
    const { write } = clientOf(() => (Date.now() < endMs ? 60_000 : 5));
    expect(new Set(await write(2000))).toEqual(new Set(['ok']));
  });
});
