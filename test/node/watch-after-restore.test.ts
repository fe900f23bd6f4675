// A watcher may know a later revision than its member: the member lags, or the keys were restored.
import { createMemoryCluster } from 'coxswain';
import { KvClient, KvMachine } from 'coxswain/kv';
import { ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished, test } from 'vitest';

async function start() {
  const clock = new ManualClock();
  const options = { clock, requestTimeoutMs: 500, stateMachine: () => KvMachine.create() };
  const cluster = await createMemoryCluster(options);
  onTestFinished(() => cluster.close());
  const [leader] = await Promise.all([cluster.leader(), clock.advance(1000)]);
  const follower = cluster.ids.find((id) => id !== leader.id) ?? '';
  const keysOf = (id: string) => {
    return new KvClient({
      proposer: cluster.node(id),
      machine: cluster.machine(id),
      namespace: 'n',
    });
  };
  const set = (value: number) =>
    Promise.all([keysOf(leader.id).set('key', value), clock.advance(50)]);
  cluster.network.isolate(follower);
  return { clock, network: cluster.network, keys: keysOf(follower), set };
}

test('a watcher that is ahead of the whole cluster is told to read again', async () => {
  const { clock, keys, network, set } = await start();
  await set(1);
  const next = keys.watch({ key: 'key' }, { after: 5000 }).next();
  const error = next.catch((error: unknown) => error);
  await clock.advance(2000);
  network.heal();
  await clock.advance(2000);
  expect(await error).toMatchObject({
    code: 'ERR_COMPACTED',
    message: expect.stringMatching(/5000.*only at revision 1.*sendInitialEvents/),
  });
});

test('a watcher that is only ahead of its own member gets the next change', async () => {
  const { clock, keys, network, set } = await start();
  const [{ revision: after }] = await set(1);
  const next = keys.watch({ key: 'key' }, { after }).next();
  await clock.advance(2000);
  network.heal();
  await clock.advance(2000);
  await set(2);
  expect((await next).value?.versions.map(({ content }) => content)).toEqual([2]);
});
