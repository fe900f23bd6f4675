import { byteValues, proposeWrites } from 'coxswain/kv';
import { expect, test } from 'vitest';
import { backedWorld } from '../../support/front-door/backends.ts';

const writesOf = (count: number, value: number) =>
  Array.from({ length: count }, (_, at) => {
    return { namespace: 'flags', key: `key ${at}`, content: Buffer.from(`${value}`) };
  });

test('live resolves with every key of a namespace that takes several pages', async () => {
  const { clock, clusterOn, follower, settled } = await backedWorld();
  const cluster = clusterOn(follower);
  await settled(proposeWrites(cluster.proposer, { writes: writesOf(300, 1) }));
  const live = await settled(cluster.live('flags').then((live) => ({ live, size: live.size })));
  expect(live.size).toBe(300);
  await settled(cluster.keys('flags').delete('key 0'));
  await settled(cluster.keys('flags').set('__proto__', null));
  await clock.advance(200);
  expect([live.live.has('key 0'), live.live.get('__proto__')]).toEqual([false, null]);
});

test('live keeps its values in an outage, and never shows a mixed state', async () => {
  const settings = { keepRevisions: 5 };
  const { clock, clusterOn, follower, leader, members, settled } = await backedWorld({ settings });
  const { proposer } = clusterOn(leader);
  await settled(proposeWrites(proposer, { writes: writesOf(300, 1) }));
  const live = await settled(clusterOn(follower).live<number>('flags'));
  members.network.isolate(follower);
  for (const value of [2, 3])
    await settled(proposeWrites(proposer, { writes: writesOf(200, value) }));
  const deletions = writesOf(300, 0).map(({ key, namespace }) => ({ namespace, key }));
  await settled(proposeWrites(proposer, { writes: deletions.slice(200) }));
  members.node(leader).configure({ snapshot: { keepEntries: 0 } });
  await settled(members.node(leader).takeSnapshot());
  await clock.advance(20_000);
  expect(live.state.ageMs).toBeGreaterThanOrEqual(20_000);

  members.network.delayMs = [10, 10];
  members.network.heal();
  const seen = new Set<string>();
  await clock.until(() => {
    seen.add(`${live.size} × ${[...new Set([...live].map(([, value]) => value))]}`);
    return live.state.ageMs < 2000;
  });
  expect([...seen]).toEqual(['300 × 1', '200 × 3']);
});

test('without a majority, live starts from stored keys, and a new member waits', async () => {
  const { clock, clusterOn, follower, leader, members, settled } = await backedWorld();
  await settled(clusterOn(leader).keys('flags').set('stop-payments', true));
  await clock.advance(200);
  for (const id of members.ids) await settled(members.stop(id));
  await settled(members.start(follower));

  const waiting = clusterOn(follower).live('flags', { timeoutMs: 9000 });
  await expect(settled(waiting)).rejects.toThrow(/live: not done in 9000 ms: .*leader/);
  const live = await settled(clusterOn(follower, { hasStoredState: true }).live('flags'));
  expect(live.get('stop-payments')).toBe(true);
  expect(live.state).toMatchObject({ source: 'disk', ageMs: Number.POSITIVE_INFINITY });

  await settled(members.start(leader));
  await clock.until(() => live.state.source === 'cluster');
});

test('a value that live cannot decode is logged, and the key keeps its last value', async () => {
  const { clock, clusterOn, leader, lines, settled } = await backedWorld({ size: 1 });
  const cluster = clusterOn(leader);
  await settled(cluster.keys('flags').set('limit', 5));
  const live = await settled(cluster.live('flags'));
  await settled(cluster.keys('flags', { codec: byteValues() }).set('limit', Buffer.from('{')));
  await clock.advance(10);
  expect(JSON.stringify(live)).toBe('{"limit":5}');
  expect(lines.join()).toContain('flags/limit cannot be decoded');
});

test('live refuses a wrong namespace or option at once', async () => {
  const { clusterOn, leader, settled } = await backedWorld({ size: 1 });
  const { live } = clusterOn(leader);
  for (const call of [() => live('a/b'), () => live(undefined), () => live('a', { cahce: 'x' })]) {
    await expect(settled(call())).rejects.toMatchObject({ code: 'ERR_INVALID_OPTION' });
  }
});

test('live stays current while writes to other namespaces compact the changes', async () => {
  const settings = { keepRevisions: 5 };
  const { clock, clusterOn, leader, settled } = await backedWorld({ size: 1, settings });
  const cluster = clusterOn(leader);
  await settled(cluster.keys('flags').set('beta', true));
  const live = await settled(cluster.live('flags'));
  for (let at = 0; at < 100; at++) await settled(cluster.keys('orders').set(`${at}`, at));
  await clock.advance(10_000);
  expect(live.state.ageMs).toBeLessThan(2000);
  await settled(cluster.keys('flags').set('gamma', true));
  await clock.advance(10);
  expect(live.toJSON()).toEqual({ beta: true, gamma: true });
});

test('live does not skip a change that a remote feed delivers late', async () => {
  const { clock, clusterOn, leader, members, settled } = await backedWorld();
  const machine = members.machine(leader);
  const wakes = [];
  const feed = {
    get revision() {
      return machine.revision;
    },
    changeAfter: (...both) => (wakes.length > 0 ? undefined : machine.changeAfter(...both)),
    onChange: (watched, wake) => machine.onChange(watched, (seen) => wakes.push(() => wake(seen))),
    onGrant: machine.onGrant.bind(machine),
  };
  const cluster = clusterOn(leader, { feed, hasRemoteFeed: true });
  const live = await settled(cluster.live('flags'));
  await settled(cluster.keys('flags').set('beta', true));
  await clock.advance(3000);
  wakes.pop()();
  await clock.settle();
  expect(live.get('beta')).toBe(true);
});
