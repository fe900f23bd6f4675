import { expect, test } from 'vitest';
import { testCluster } from '../support/cluster/test-cluster.ts';
import { onManualClock } from '../support/open-cluster/members.ts';

test('a drain that does not settle is logged, and closing still waits for it', async () => {
  const { clock, cluster, lines, settled } = await onManualClock();
  let finish = () => {};
  const closing = cluster.close(() => new Promise<void>((resolve) => (finish = resolve)));
  await clock.advance(30_000);
  const [logged, running] = [lines.join(), cluster.node?.status().running];
  finish();
  await settled(closing);
  expect(logged).toContain('closing still waits for drain');
  expect(running).toBe(true);
});

test('the drain of a second close can still write while the first one drains', async () => {
  const { clock, cluster, settled } = await onManualClock();
  const after = (ms: number) => new Promise<void>((resolve) => clock.after(ms, resolve));
  const first = cluster.close(() => after(100));
  const second = cluster.close(() => after(5000).then(() => cluster.keys('a').set('last', 1)));
  await expect(settled(Promise.all([first, second]))).resolves.toHaveLength(2);
});

test('ready rejects with ERR_CLOSED after the cluster was closed', async () => {
  const { cluster, settled } = await onManualClock();
  await settled(cluster.close());
  await expect(cluster.ready()).rejects.toMatchObject({ code: 'ERR_CLOSED' });
});

test.each([1, 3])(
  'a first write is stored although close follows at once, with %i members',
  async (size) => {
    const { members, run, start, stop } = await testCluster({ size, workers: 0 });
    const written = members[size - 1].keys('service').set('state', 'stopped');
    await stop(size - 1);
    await expect(written).resolves.toMatchObject({ version: 1 });
    const found = await run((await start(size - 1)).keys('service').get('state'));
    expect(found.content).toBe('stopped');
  },
);
