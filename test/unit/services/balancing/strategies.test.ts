// How calls are spread over nodes that are all well.
import { createHash } from 'node:crypto';
import { LoadBalancer, type NodeInfo, type PickedNode, type Strategy } from 'coxswain/services';
import { describe, expect, test } from 'vitest';
import { countCalls, nodesOf } from '../../../support/services/balancers.ts';
import { node as nodeOf } from '../../../support/services/nodes.ts';

function balancerOf(strategy: Strategy, nodes: readonly NodeInfo[], boundedLoad?: number) {
  return new LoadBalancer({ nodes: { nodes }, strategy, seed: 7, boundedLoad });
}

function ownersOf(balancer: LoadBalancer, keys: number): readonly string[] {
  return Array.from({ length: keys }, (_, at) => {
    const pick = balancer.selectNode({ key: `customer/${at}` });
    pick.done('ok');
    return pick.node.id;
  });
}

const ten = Array.from({ length: 10 }, (_, at) => nodeOf(`n${at}`));

describe('leastConn', () => {
  test('spreads calls that do not end almost evenly', () => {
    const balancer = balancerOf('leastConn', ten);
    const active = new Map<string, number>();
    for (let call = 0; call < 1000; call++) {
      const { id } = balancer.selectNode().node;
      active.set(id, (active.get(id) ?? 0) + 1);
    }
    const counts = [...active.values()];
    expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(6);
  });

  test('clients that all see the same idle node do not all choose it', () => {
    const chosen = Array.from({ length: 200 }, (_, seed) => {
      const balancer = new LoadBalancer({ nodes: { nodes: ten }, seed });
      // Every node but one has a call. The least loaded of all would be the same for every client.
      const exclude = new Set(['n0']);
      const tried = new Set(exclude);
      for (let call = 0; call < 9; call++)
        tried.add(balancer.selectNode({ exclude: tried }).node.id);
      expect(tried.size).toBe(10);
      return balancer.selectNode().node.id;
    });
    const share = chosen.filter((id) => id === 'n0').length / chosen.length;
    expect(share).toBeGreaterThan(0.1);
    expect(share).toBeLessThan(0.4);
  });

  test('idle nodes get calls in proportion to their weights', () => {
    const nodes = [nodeOf('small', { weight: 10 }), nodeOf('large', { weight: 90 })];
    const { large = 0, small = 0 } = countCalls(balancerOf('leastConn', nodes), 10_000);
    expect(small / (small + large)).toBeGreaterThan(0.08);
    expect(small / (small + large)).toBeLessThan(0.12);
  });

  test('a node with a tenth of the weight has a tenth of the calls in flight', () => {
    const nodes = [nodeOf('small', { weight: 10 }), nodeOf('large', { weight: 100 })];
    const balancer = balancerOf('leastConn', nodes);
    const chosen = Array.from({ length: 110 }, () => balancer.selectNode().node.id);
    const small = chosen.filter((id) => id === 'small').length;
    expect(Math.abs(small - 10)).toBeLessThanOrEqual(2);
  });

  test('a second call of done() counts nothing', () => {
    const balancer = balancerOf('leastConn', nodesOf('a', 'b'));
    const picks: PickedNode[] = Array.from({ length: 10 }, () => balancer.selectNode());
    for (const pick of picks.filter(({ node }) => node.id === 'a')) {
      for (let again = 0; again < 5; again++) pick.done('ok');
    }
    // Now a has no calls and b has five, so a gets the next five.
    const next = Array.from({ length: 5 }, () => balancer.selectNode().node.id);
    expect(next).toEqual(['a', 'a', 'a', 'a', 'a']);
  });
});

describe('round robin', () => {
  test('takes one node after the other, whatever their weights', () => {
    const nodes = [nodeOf('a', { weight: 1 }), nodeOf('b', { weight: 1000 }), nodeOf('c')];
    expect(countCalls(balancerOf('roundRobin', nodes), 300)).toEqual({ a: 100, b: 100, c: 100 });
  });

  test('clients do not all begin with the same node', () => {
    const first = (seed: number) =>
      new LoadBalancer({ nodes: { nodes: ten }, strategy: 'roundRobin', seed }).selectNode().node
        .id;
    expect(new Set(Array.from({ length: 50 }, (_, seed) => first(seed))).size).toBeGreaterThan(7);
  });

  test('with weights, every round has each node as often as its weight', () => {
    const weights = { a: 50, b: 10, c: 10, d: 1 };
    const nodes = Object.entries(weights).map(([id, weight]) => nodeOf(id, { weight }));
    const balancer = balancerOf('weightedRoundRobin', nodes);
    for (let round = 0; round < 20; round++) expect(countCalls(balancer, 71)).toEqual(weights);
  });

  test('with weights, the heavy node gets its calls one by one and not in bursts', () => {
    const nodes = [
      nodeOf('a', { weight: 5 }),
      nodeOf('b', { weight: 1 }),
      nodeOf('c', { weight: 1 }),
    ];
    const balancer = balancerOf('weightedRoundRobin', nodes);
    const order = Array.from({ length: 70 }, () => balancer.selectNode().node.id).join('');
    expect(order).not.toMatch(/aaaaa|bb|cc|bc|cb/);
  });
});

describe.each(['consistentHash', 'rendezvous'] as const)('%s', (strategy) => {
  test('two clients send a key to the same node, whatever the order of their lists', () => {
    const owners = ownersOf(balancerOf(strategy, ten), 500);
    expect(ownersOf(balancerOf(strategy, [...ten].reverse()), 500)).toEqual(owners);
    expect(new Set(owners).size).toBe(10);
  });

  test('when a node goes, only its own keys move; when it returns, they come back', () => {
    let nodes: readonly NodeInfo[] = ten;
    const balancer = new LoadBalancer({ nodes: () => nodes, strategy });
    const before = ownersOf(balancer, 1000);
    nodes = ten.filter(({ id }) => id !== 'n3');
    const without = ownersOf(balancer, 1000);
    for (const [at, owner] of before.entries()) {
      if (owner === 'n3') expect(without[at]).not.toBe('n3');
      else expect(without[at]).toBe(owner);
    }
    nodes = ten;
    expect(ownersOf(balancer, 1000)).toEqual(before);
  });

  test('a restart at another address moves no key', () => {
    const restarted = ten.map((node) => ({
      ...node,
      incarnation: 9,
      address: `10.0.0.9:${node.id}`,
    }));
    const owners = ownersOf(balancerOf(strategy, ten), 500);
    expect(ownersOf(balancerOf(strategy, restarted), 500)).toEqual(owners);
  });

  test('a node with twice the weight has about twice the keys', () => {
    const nodes = ten.map((node) => (node.id === 'n0' ? { ...node, weight: 200 } : node));
    const owners = ownersOf(balancerOf(strategy, nodes), 11_000);
    const share = owners.filter((id) => id === 'n0').length / 1000;
    expect(share).toBeGreaterThan(1.5);
    expect(share).toBeLessThan(2.5);
  });

  test('one hot key fills no node beyond its bounded load', () => {
    const balancer = balancerOf(strategy, ten);
    const active = new Map<string, number>();
    for (let call = 1; call <= 200; call++) {
      const { id } = balancer.selectNode({ key: 'hot' }).node;
      active.set(id, (active.get(id) ?? 0) + 1);
      expect(active.get(id)).toBeLessThanOrEqual(Math.ceil((1.25 * call) / 10));
    }
  });

  test('without a bound a key stays with its node', () => {
    const balancer = balancerOf(strategy, ten, Number.POSITIVE_INFINITY);
    const chosen = Array.from({ length: 50 }, () => balancer.selectNode({ key: 'hot' }).node.id);
    expect(new Set(chosen).size).toBe(1);
  });

  test('a call without a key is refused', () => {
    expect(() => balancerOf(strategy, ten).selectNode()).toThrow(`${strategy} needs a 'key'`);
  });
});

// Clients of different releases run side by side. The digests are those of the first release.
test.each([
  [30, 'dde80f7bc686c254'],
  [4000, '2c1d6ce5dbcb6f42'],
])('consistentHash gives keys the same nodes in every release, of %i', (count, digest) => {
  const weightOf = (at: number) => 1 + ((at * 37) % 1000);
  const nodes = Array.from({ length: count }, (_, at) =>
    nodeOf(`n${at}`, { weight: weightOf(at) }),
  );
  const owners = ownersOf(balancerOf('consistentHash', nodes), 2000).join();
  expect(createHash('sha256').update(owners).digest('hex').slice(0, 16)).toBe(digest);
});
