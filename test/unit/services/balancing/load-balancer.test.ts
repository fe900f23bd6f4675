// Which nodes get calls: what they say of themselves, what a judge and their own calls say, and
// what happens when too few are left.
import {
  type HealthStatus,
  LoadBalancer,
  type LoadBalancerOptions,
  type NodeInfo,
} from 'coxswain/services';
import { ManualClock } from 'coxswain/testkit';
import { describe, expect, test } from 'vitest';
import { countCalls, judgeOf, nodesOf } from '../../../support/services/balancers.ts';
import { node as nodeOf } from '../../../support/services/nodes.ts';

function setUp(nodes: readonly NodeInfo[], options: Partial<LoadBalancerOptions> = {}) {
  const clock = new ManualClock();
  const view = { nodes };
  const balancer = new LoadBalancer({
    nodes: view,
    strategy: 'roundRobin',
    clock,
    seed: 1,
    ...options,
  });
  const used = () => Object.keys(countCalls(balancer, 40)).sort().join('');
  return { balancer, clock, used, view };
}

/** Calls `id` until so many calls to it have failed. */
function fail(balancer: LoadBalancer, id: string, times: number): void {
  for (let failed = 0, calls = 0; failed < times; calls++) {
    if (calls > 1000) throw new Error(`${id} gets no calls`);
    const pick = balancer.selectNode();
    if (pick.node.id === id) failed++;
    pick.done(pick.node.id === id ? 'failed' : 'ok');
  }
}

describe('what a node says of itself', () => {
  test('a draining or starting node gets no calls, although a judge finds it healthy', () => {
    const nodes = [
      nodeOf('a', { state: 'draining' }),
      nodeOf('b'),
      nodeOf('c', { state: 'starting' }),
    ];
    expect(setUp(nodes, { judge: judgeOf(new Map()) }).used()).toBe('b');
  });

  test('without a node that is up, the error says how many there are', () => {
    const { balancer } = setUp([nodeOf('a', { state: 'draining' })]);
    expect(() => balancer.selectNode()).toThrowError(
      expect.objectContaining({
        code: 'ERR_NO_NODES',
        outcome: 'not-applied',
        retryable: true,
        message: "no node of 'stock' can take the call: 1 listed, 0 up, 0 usable",
      }),
    );
    expect(() => setUp([]).balancer.selectNode()).toThrow('no node of the service can take');
  });

  test('a change of the list counts from the next call on', () => {
    const { used, view } = setUp(nodesOf('a', 'b'));
    expect(used()).toBe('ab');
    view.nodes = [nodeOf('a', { state: 'draining' }), nodeOf('b'), nodeOf('c')];
    expect(used()).toBe('bc');
  });

  test('a node that restarts begins without the calls and failures of its earlier process', () => {
    const { balancer, used, view } = setUp(nodesOf('a', 'b'), { strategy: 'leastConn' });
    const open = Array.from({ length: 20 }, () => balancer.selectNode());
    view.nodes = [nodeOf('a', { incarnation: 2 }), nodeOf('b')];
    const next = Array.from({ length: 8 }, () => balancer.selectNode().node.id);
    expect(next.every((id) => id === 'a')).toBe(true);
    for (const pick of open) pick.done('failed');
    expect(used()).toContain('a');
  });
});

describe('what a judge says', () => {
  test('a node that has failed gets no calls from then on, without any event', () => {
    const verdicts = new Map<string, HealthStatus>();
    const { used } = setUp(nodesOf('a', 'b', 'c'), { judge: judgeOf(verdicts) });
    expect(used()).toBe('abc');
    verdicts.set('b', 'failed');
    expect(used()).toBe('ac');
  });

  test('a node that has recovered gets calls again within a second', async () => {
    const verdicts = new Map<string, HealthStatus>([['b', 'suspect']]);
    const { clock, used } = setUp(nodesOf('a', 'b', 'c'), { judge: judgeOf(verdicts) });
    expect(used()).toBe('ac');
    verdicts.delete('b');
    await clock.advance(1000);
    expect(used()).toBe('abc');
  });

  test('with most nodes failed, all that are up get calls, but for those that shut down', () => {
    const verdicts = new Map<string, HealthStatus>([
      ['a', 'failed'],
      ['b', 'failed'],
      ['c', 'suspect'],
      ['d', 'shuttingDown'],
    ]);
    const nodes = [...nodesOf('a', 'b', 'c', 'd', 'e'), nodeOf('f', { state: 'starting' })];
    expect(setUp(nodes, { judge: judgeOf(verdicts) }).used()).toBe('abce');
    expect(setUp(nodes, { judge: judgeOf(verdicts), panicThreshold: 0 }).used()).toBe('e');
  });

  test('nodes that have not started do not count as lost: one ready node of ten is enough', () => {
    const starting = Array.from({ length: 9 }, (_, at) => nodeOf(`s${at}`, { state: 'starting' }));
    expect(setUp([nodeOf('a'), ...starting]).used()).toBe('a');
  });
});

describe('ejection', () => {
  test('a node that fails five calls in a row gets none for a while, then again', async () => {
    const { balancer, clock, used } = setUp(nodesOf('a', 'b', 'c'));
    fail(balancer, 'b', 4);
    expect(used()).toBe('abc');
    fail(balancer, 'b', 5);
    expect(used()).toBe('ac');
    await clock.advance(29_999);
    expect(used()).toBe('ac');
    await clock.advance(1);
    expect(used()).toBe('abc');
  });

  test('each ejection of a node that stays bad is longer, up to ten times the first', async () => {
    const { balancer, clock, used } = setUp(nodesOf('a', 'b', 'c'), { ejection: { forMs: 1000 } });
    const durations: number[] = [];
    for (let round = 0; round < 12; round++) {
      fail(balancer, 'b', 5);
      let passed = 0;
      for (; used() === 'ac'; passed++) await clock.advance(1000);
      durations.push(passed);
    }
    expect(durations).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 10, 10]);
    // It works for longer than it was out.
    await clock.advance(11_000);
    fail(balancer, 'b', 5);
    await clock.advance(1000);
    expect(used()).toBe('abc');
  });

  test('calls from before an ejection that fail after it do not eject the node again', async () => {
    const { balancer, clock, used } = setUp(nodesOf('a', 'b'));
    const open = Array.from({ length: 40 }, () => balancer.selectNode());
    const ofB = open.filter(({ node }) => node.id === 'b');
    for (const pick of ofB.slice(0, 5)) pick.done('failed');
    expect(used()).toBe('a');
    await clock.advance(30_000);
    expect(used()).toBe('ab');
    for (const pick of ofB.slice(5)) pick.done('failed');
    expect(used()).toBe('ab');
  });

  test('the only node is never ejected', () => {
    const { balancer, used } = setUp(nodesOf('a'), { ejection: { atMost: 1 } });
    fail(balancer, 'a', 50);
    expect(used()).toBe('a');
  });

  test('the limit of ejections keeps no node that a judge has found to fail', () => {
    const verdicts = new Map<string, HealthStatus>();
    const options = { judge: judgeOf(verdicts), ejection: { atMost: 0.2 }, panicThreshold: 0.2 };
    const { balancer, used } = setUp(nodesOf('a', 'b', 'c', 'd', 'e'), options);
    fail(balancer, 'a', 5);
    fail(balancer, 'b', 5);
    expect(used()).toBe('bcde');
    for (const id of ['b', 'c', 'd']) verdicts.set(id, 'failed');
    expect(used()).toBe('e');
  });

  test('calls that say nothing of the node neither eject it nor clear it', () => {
    const { balancer, used } = setUp(nodesOf('a', 'b'));
    fail(balancer, 'a', 4);
    for (let call = 0; call < 20; call++) balancer.selectNode().done('ignored');
    fail(balancer, 'a', 1);
    expect(used()).toBe('b');
  });
});

describe('zones', () => {
  const near = { zone: 'eu' };
  const nodes = [
    nodeOf('a', near),
    nodeOf('b', near),
    nodeOf('c', near),
    nodeOf('x', { zone: 'us' }),
    nodeOf('y'),
  ];

  test('nodes of the own zone are preferred while half of them work', () => {
    const verdicts = new Map<string, HealthStatus>([['a', 'failed']]);
    const { used } = setUp(nodes, { judge: judgeOf(verdicts), zone: 'eu' });
    expect(used()).toBe('bc');
    verdicts.set('b', 'failed');
    expect(used()).toBe('cxy');
  });

  test('a call that has failed on all nodes of the zone goes to another zone', () => {
    for (const strategy of ['leastConn', 'roundRobin', 'consistentHash'] as const) {
      const { balancer } = setUp(nodes, { zone: 'eu', strategy });
      const exclude = new Set(['a', 'b', 'c']);
      expect('xy').toContain(balancer.selectNode({ key: 'k', exclude }).node.id);
    }
  });

  test('a zone without any node is no reason to fail', () => {
    expect(setUp(nodes, { zone: 'asia' }).used()).toBe('abcxy');
  });
});

describe('slow start', () => {
  const slow = { strategy: 'weightedRoundRobin', slowStartMs: 10_000 } as const;

  test('a new node begins with a tenth of its weight; those of the first view do not', async () => {
    const { balancer, clock, view } = setUp(nodesOf('a', 'b'), slow);
    expect(countCalls(balancer, 100)).toEqual({ a: 50, b: 50 });
    view.nodes = nodesOf('a', 'b', 'c');
    const share = () => (countCalls(balancer, 2100)['c'] ?? 0) / 2100;
    expect(share()).toBeCloseTo(0.1 / 2.1, 2);
    await clock.advance(5000);
    expect(share()).toBeCloseTo(0.5 / 2.5, 2);
    await clock.advance(5000);
    expect(share()).toBeCloseTo(1 / 3, 2);
  });

  test('time as starting does not count', async () => {
    const { balancer, clock, view } = setUp(
      [nodeOf('a'), nodeOf('b', { state: 'starting' })],
      slow,
    );
    balancer.selectNode().done('ok');
    await clock.advance(60_000);
    view.nodes = nodesOf('a', 'b');
    expect(countCalls(balancer, 1100)['b']).toBeCloseTo(100, -1);
  });
});

describe('options', () => {
  const nodes = { nodes: nodesOf('a') };

  test.each([
    [{}, 'nodes is null'],
    [{ nodes: [] }, 'nodes is a list'],
    [{ nodes, strategy: 'random' }, 'strategy is "random"'],
    [{ nodes, panicThreshold: 50 }, 'panicThreshold is 50; accepted: from 0 to 1'],
    [{ nodes, boundedLoad: 0.5 }, 'boundedLoad is 0.5; accepted: at least 1'],
    [{ nodes, ejection: { after: 3 } }, "no option 'after'"],
    [{ nodes, slowstartMs: 3 }, "no option 'slowstartMs'"],
    [{ nodes, judge: {} }, 'judge is an object; accepted: an object with the methods statusOf'],
  ])('%o is refused by name', (options, message) => {
    expect(() => new LoadBalancer(options as never)).toThrow(message);
  });

  test('a misspelt option of selectNode and an unknown outcome are refused', () => {
    const balancer = new LoadBalancer({ nodes });
    expect(() => balancer.selectNode({ exlude: new Set() } as never)).toThrow("no option 'exlude'");
    expect(() => balancer.selectNode({ exclude: ['a'] } as never)).toThrow('a set of ids');
    expect(() => balancer.selectNode(null as never)).toThrow('accepted: an object');
    const pick = balancer.selectNode();
    expect(() => pick.done('success' as never)).toThrow('accepted: ok, failed, ignored');
  });

  test('a node without a weight is refused by its id, not given a share of NaN', () => {
    const broken = [{ ...nodeOf('a'), weight: undefined }] as never;
    expect(() => new LoadBalancer({ nodes: () => broken }).selectNode()).toThrow("node 'a'");
  });
});
