// Comparisons and repairs come to an end, and then the cluster logs nothing by itself.
import { defineMachine } from 'coxswain';
import { KvClient } from 'coxswain/kv';
import { expect, test } from 'vitest';
import { clusterWorld } from '../support/cluster/cluster-world.ts';
import { testCluster } from '../support/cluster/test-cluster.ts';

const Shop = defineMachine({
  state: () => ({ texts: [], count: 0 }),
  commands: {
    fill: ({ texts }, length: number) => texts.push('x'.repeat(length)),
    count: (shop) => ++shop.count,
  },
  queries: { counted: ({ count }) => count },
});

test('a repair that outlasts many comparisons ends, and loses no command', async () => {
  const { clock, lines, run, startAll, world } = await clusterWorld({
    node: { limits: { maxCommandBytes: 8192 } },
  });
  const members = await startAll(() => ({ shop: Shop }));
  const leader = world.leader().cluster;
  const wrong = members.find((member) => member !== leader);
  const { shop } = leader.machines;
  for (let left = 60; left > 0; left--) await run(shop.fill(7000));
  // Each chunk takes a round trip.
  world.network.delayMs = [5, 80];
  world.running.get(wrong.node.id).backend.member.machine.find('shop').machine.state.texts[0] = '';
  await run(shop.count());
  const isRepaired = () => lines.some((line) => line.includes('has taken the state'));
  let count = 1;
  for (; !isRepaired() && count < 100; count++) {
    await run(shop.count());
    await clock.advance(200);
  }
  expect(isRepaired()).toBe(true);
  await clock.advance(500);
  expect(await run(wrong.machines.shop.counted(undefined, { consistency: 'local' }))).toBe(count);
});

test('a former leader whose entries were replaced lets an idle cluster log nothing', async () => {
  const { clock, crash, members, run, start } = await testCluster({
    workers: 0,
    machines: { shop: Shop },
  });
  await run(members[0].machines.shop.count('nobody'));
  await clock.advance(3000);
  for (const id of 'bc') await crash(id);
  const keys = new KvClient({ proposer: members[0].node, namespace: 'app' });
  for (let count = 0; count < 300; count++) {
    keys.set('lost', count).catch(() => undefined);
    await clock.settle();
  }
  const { last: formerLast } = members[0].node.status();
  await crash('a');

  for (const id of 'bc') await start(id);
  await run(members[1].machines.shop.count('nobody'));
  await run((await start('a')).ready());
  await clock.advance(3000);
  const { last } = members[1].node.status();
  expect(last).toBeLessThan(formerLast);
  await clock.advance(5000);
  expect(members[1].node.status().last).toBe(last);
});
