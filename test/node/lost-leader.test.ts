// A leader whose process has ended is replaced as soon as members may vote for another one.
import { expect, test } from 'vitest';
import { World } from '../support/cluster/nodes.ts';

const ELECTION_MS = [150, 300] as const;

/** How long nobody led after the leader was gone, in simulated ms. `isClosed`: so it looks. */
async function replaceLeader(seed: number, isClosed: boolean): Promise<number> {
  const world = new World('abc');
  const gone = new Set<string>();
  for (const id of 'abc') {
    const inner = world.network.transport(id);
    const reachability = () =>
      [...'abc'].map((peer) => ({
        id: peer,
        address: peer,
        fault: undefined,
        connected: !(isClosed && gone.has(peer)),
      }));
    const transport = {
      supports: inner.supports,
      open: inner.open.bind(inner),
      setPeers: inner.setPeers.bind(inner),
      send: inner.send.bind(inner),
      close: inner.close.bind(inner),
      reachability,
    };
    await world.open(id, { transport, seed: seed * 10 + id.charCodeAt(0) });
  }
  const nodes = [...'abc'].map((id) => world.node(id));
  const leads = (node: (typeof nodes)[number]) => node.status().role === 'leader';
  await world.clock.until(() => nodes.some(leads));
  await world.clock.advance(100);
  const { id } = nodes.find(leads) ?? { id: '' };
  const startMs = world.clock.now();
  gone.add(id);
  world.network.isolate(id);
  await world.clock.until(() => nodes.some((node) => node.id !== id && leads(node)));
  const tookMs = world.clock.now() - startMs;
  world.network.heal(id);
  await world.close();
  return tookMs;
}

test('a leader whose connections are closed is replaced without a long wait', async () => {
  const closed: number[] = [];
  const silent: number[] = [];
  for (let seed = 1; seed <= 5; seed++) {
    closed.push(await replaceLeader(seed, true));
    silent.push(await replaceLeader(seed, false));
  }
  expect(Math.min(...closed, ...silent)).toBeGreaterThan(ELECTION_MS[0] - 25);
  expect(Math.max(...closed)).toBeLessThan(ELECTION_MS[0] + 40);
  expect(Math.max(...silent)).toBeGreaterThan(ELECTION_MS[0] + 40);
});
