// Quick elections of whole nodes, on a manual clock: who waits for a timeout, and who does not.
import { once } from 'node:events';
import { describe, expect, test } from 'vitest';
import { type Node, type Options, World } from '../support/cluster/nodes.ts';

/** Three members whose transports can be made to say that a is gone. a leads. */
async function cluster(more: Partial<Options> = {}, reportsGone = true) {
  const world = new World('abc');
  const signals: (() => void)[] = [];
  for (const id of world.ids) {
    const inner = world.network.transport(id);
    const transport: Options['transport'] = {
      supports: { ...inner.supports, reportsGone },
      open: (self, receive, gone) => {
        signals.push(() => gone?.('a'));
        return inner.open(self, receive);
      },
      setPeers: (peers) => inner.setPeers(peers),
      send: (to, parts, lane) => inner.send(to, parts, lane),
      close: () => inner.close(),
    };
    await world.open(id, { transport, ...more });
  }
  await world.clock.advance(2000);
  const [a, b, c] = [...world.nodes.values()] as [Node, Node, Node];
  const first = [a, b, c].find((node) => node.status().role === 'leader');
  if (first !== a) await world.value(first?.transferLeadership('a') ?? Promise.reject());
  await world.clock.advance(1000);
  const cutOff = () => {
    world.network.isolate('a');
    for (const signal of signals) signal();
  };
  /** Whether another member leads after that time. */
  const isReplacedIn = async (ms: number) => {
    await world.clock.advance(ms);
    return [b, c].some((node) => node.status().role === 'leader');
  };
  return { a, b, c, cutOff, isReplacedIn, world };
}

const byLease = (node: Node) => node.read(undefined, { consistency: 'lease', timeoutMs: 50 });

describe('a leader that is reported as gone', () => {
  test('is replaced at once, and a session repeats its forwarded call at once', async () => {
    const { c, cutOff, isReplacedIn, world } = await cluster();
    const session = await world.value(c.openSession());
    world.network.isolate('a');
    let applied = 0;
    void session.propose('x').then(() => applied++);
    await world.clock.advance(1);
    cutOff();
    expect(await isReplacedIn(1)).toBe(true);
    expect(applied).toBe(1);
    expect(await world.value(c.read(undefined))).toEqual(['x']);
  });

  test('answers its first lease read only by asking a majority', async () => {
    const { a, cutOff, isReplacedIn, world } = await cluster();
    cutOff();
    expect(await isReplacedIn(1)).toBe(true);
    await expect(world.value(byLease(a))).rejects.toMatchObject({ code: 'ERR_TIMEOUT' });
  });

  test('is not replaced while it answers reads by its lease', async () => {
    const { a, cutOff, isReplacedIn, world } = await cluster();
    await world.value(byLease(a));
    await world.clock.advance(5 * 300 - 100);
    cutOff();
    expect(await isReplacedIn(80)).toBe(false);
    expect(await byLease(a)).toEqual([]);
    expect(await isReplacedIn(71)).toBe(true);
  });

  test('is replaced at once again when lease reads have ended', async () => {
    const { a, cutOff, isReplacedIn, world } = await cluster();
    await world.value(byLease(a));
    await world.clock.advance(5 * 300 + 200);
    cutOff();
    expect(await isReplacedIn(1)).toBe(true);
  });

  test('is not replaced before the work of whileLeader was told to stop', async () => {
    const { a, cutOff, isReplacedIn, world } = await cluster();
    let isWorking = false;
    const work = a.whileLeader(async ({ signal }) => {
      isWorking = true;
      await once(signal, 'abort');
      isWorking = false;
    });
    work.catch(() => undefined);
    await world.clock.advance(1);
    expect(isWorking).toBe(true);
    await world.clock.advance(5000);
    cutOff();
    while (isWorking) expect(await isReplacedIn(1)).toBe(false);
    expect(await isReplacedIn(100)).toBe(true);
  });

  test.each([
    ['with quickElection: false', { quickElection: false }, true],
    ['on a transport without reportsGone', {}, false],
  ])('keeps its lease, and is waited for, %s', async (_, options, reportsGone) => {
    const { a, cutOff, isReplacedIn } = await cluster(options, reportsGone);
    cutOff();
    expect(await isReplacedIn(80)).toBe(false);
    expect(await byLease(a)).toEqual([]);
    expect(await isReplacedIn(2000)).toBe(true);
  });
});

test('quickElection must be a boolean', async () => {
  const opening = new World('a').open('a', { quickElection: 'off' as unknown as boolean });
  await expect(opening).rejects.toThrow(/quickElection/);
});
