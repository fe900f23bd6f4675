// A cluster that is restored from a backup while its workers keep running.
import { join } from 'node:path';
import { openCluster } from 'coxswain/cluster';
import { recover } from 'coxswain/maintenance';
import { KeptLease } from 'coxswain/services';
import { expect, test } from 'vitest';
import { valuesOf } from '../support/defined/seats.ts';
import { listen, until } from '../support/http/served.ts';
import { Bank } from '../support/open-cluster/bank.ts';
import { freeAddress, open, tempFolder } from '../support/open-cluster/members.ts';

const machines = { bank: Bank };
const token = '0123456789abcdef';

/** One member at a time behind one URL. */
async function centre() {
  const [root, address] = [tempFolder(), await freeAddress()];
  let count = 0;
  const world = {
    member: undefined,
    async start(name: string, data = join(root, `${++count}`)) {
      await world.stop();
      const member = await open({ name, data, members: `a=${address}`, machines, token });
      await member.ready();
      world.member = member;
      return member;
    },
    async stop() {
      const { member } = world;
      world.member = undefined;
      await member?.close();
    },
    async backup() {
      const file = join(root, `${++count}.backup`);
      await world.member.node.backup(file);
      return file;
    },
    async recover(file: string, name: string) {
      const data = join(root, `${++count}`);
      await recover(file, data, { cluster: name, id: 'a', address });
      return data;
    },
    restore: async (file: string, name: string) =>
      world.start(name, await world.recover(file, name)),
    worker: () => open({ urls: url, token, machines }),
    address,
  };
  const { url } = await listen((request, response) => {
    if (world.member === undefined) response.destroy();
    else world.member.handler(request, response);
  });
  await world.start('blue');
  return world;
}

test('a worker that opened in an outage does not watch past a restore in silence', async () => {
  const world = await centre();
  const file = await world.backup();
  const { member } = world;
  world.member = undefined;
  const keys = (await world.worker()).keys('shop');
  world.member = member;
  await keys.set('lost', true);
  await world.stop();
  const next = keys
    .watch({ prefix: '' })
    .next()
    .catch(({ code }) => code);
  await (await world.restore(file, 'green')).keys('shop').set('new', true);
  expect(await next).toBe('ERR_COMPACTED');
});

test('a restored cluster gives out no revision twice, and keeps the histories', async () => {
  const world = await centre();
  const keys = () => world.member.keys('shop');
  for (let value = 1; value <= 30; value++) await keys().set('limit', value);
  await keys().set('gone', 1);
  const { revision: saved } = await keys().delete('gone');
  const file = await world.backup();
  const given = [(await keys().set('limit', 'lost')).revision];
  for (const name of ['green', 'green', 'red']) {
    await world.restore(file, name);
    expect(await keys().history('limit')).toHaveLength(30);
    expect(await keys().history('gone')).toHaveLength(2);
    const { revision } = await keys().set('other', name);
    expect(revision).toBeGreaterThan(Math.max(...given));
    given.push(revision);
    await expect(keys().get('limit', { revision: saved })).rejects.toMatchObject({
      code: 'ERR_COMPACTED',
    });
  }
});

test('a restored cluster skips revisions once, and not at each start', async () => {
  const world = await centre();
  const data = await world.recover(await world.backup(), 'green');
  const first = await (await world.start('green', data)).keys('shop').set('a', 1);
  const second = await (await world.start('green', data)).keys('shop').set('a', 2);
  expect(second.revision).toBe(first.revision + 1);
});

test('a worker follows each restore, also to a name that an ancestor had', async () => {
  const world = await centre();
  const worker = await world.worker();
  await worker.machines.bank.pay({ to: 'shop', cents: 5n });
  const [first, live] = [await world.backup(), await worker.live('shop')];
  const steps = [['green', first], ['green', first], ['red', first], ['blue']];
  for (const [at, [name, file]] of steps.entries()) {
    const member = await world.restore(file ?? (await world.backup()), name);
    await member.keys('shop').set('step', at);
    await until(() => expect(live.get('step')).toBe(at));
    expect(await worker.machines.bank.balance('shop')).toBe(5n);
    await worker.keys('shop').set('by-worker', at);
  }
});

test('a worker follows neither a stranger nor the cluster that was replaced', async () => {
  const world = await centre();
  const worker = await world.worker();
  await worker.keys('shop').set('a', 1);
  const file = await world.backup();
  const refused = { code: 'ERR_WRONG_CLUSTER' };
  await world.start('stranger');
  await world.restore(await world.backup(), 'child-of-stranger');
  await expect(worker.keys('shop').get('a')).rejects.toMatchObject(refused);
  await world.start('blue');
  await world.restore(await world.backup(), 'child-of-namesake');
  await expect(worker.keys('shop').get('a')).rejects.toMatchObject(refused);
  await world.restore(file, 'green');
  expect((await worker.keys('shop').get('a')).content).toBe(1);
  await world.start('blue');
  await expect(worker.keys('shop').get('a')).rejects.toMatchObject(refused);
});

test('after a restore, a worker loses its leases, and leaves alone those of others', async () => {
  const world = await centre();
  const worker = await world.worker();
  const file = await world.backup();
  for (let count = 0; count < 20; count++) await world.member.keys('shop').set('filler', count);
  const [held, kept] = [await worker.locks.acquire('job'), await KeptLease.grant(worker.proposer)];
  const released = await KeptLease.grant(worker.proposer);
  const data = await world.recover(file, 'green');
  await world.stop();
  const revoking = released.revoke();
  const writing = worker.keys('shop').set('leased', 1, { lease: kept.id });
  const failure = writing.catch((error) => error);
  const member = await open({
    name: 'green',
    data,
    members: `a=${world.address}`,
    machines,
    token,
  });
  const leases = [await member.keys('shop').grant(60_000)];
  expect(leases[0]).toBeGreaterThan(released.id);
  world.member = member;

  await until(() => expect([held.signal.aborted, kept.signal.aborted]).toEqual([true, true]));
  expect(held.signal.reason).toMatchObject({ code: 'ERR_LEASE_LOST' });
  expect(await failure).toMatchObject({ code: 'ERR_LEASE_LOST' });
  await Promise.all([revoking, held.release(), kept.revoke()]);
  const renewed = await member.proposer.propose({ type: 'renew', leases });
  expect(renewed.result.ended).toEqual([]);
  expect((await worker.locks.acquire('job')).token).toBeGreaterThan(held.token);
});

test('a service registers again if the backup has an earlier process under its id', async () => {
  const world = await centre();
  const node = { service: 'shop', id: 'one' };
  await (await world.worker()).services.register({ ...node, address: 'old:1' });
  const file = await world.backup();
  const registration = await (await world.worker()).services.register({
    ...node,
    address: 'new:1',
  });
  const view = (await world.restore(file, 'green')).services.view('shop');
  await until(() => expect(view.nodes).toMatchObject([{ address: 'new:1' }]));
  await until(() => expect(registration.isRegistered).toBe(true));
});

test('a restored folder that is opened without its name says which name it has', async () => {
  const world = await centre();
  const data = await world.recover(await world.backup(), 'shop-2');
  await world.stop();
  await expect(openCluster({ data, members: `a=${world.address}` })).rejects.toMatchObject({
    code: 'ERR_WRONG_CLUSTER',
    message: expect.stringMatching(/restored as the cluster "shop-2".*--name/),
  });
});

test('a transaction that reads across a restore runs again', async () => {
  const world = await centre();
  const put = (ann: number) =>
    world.member.transaction((tx) => {
      tx.set('accounts', 'ann', ann);
      tx.set('accounts', 'bob', 100 - ann);
    });
  await put(100);
  const file = await world.backup();
  await put(30);
  const worker = await world.worker();
  let restoring: Promise<unknown> | undefined;
  const read = async (tx) => {
    const ann = await tx.get('accounts', 'ann');
    restoring ??= world.restore(file, 'green');
    await restoring;
    return [ann, await tx.get('accounts', 'bob')];
  };
  expect(await worker.transaction(read, { timeoutMs: 30_000 })).toEqual([100, 0]);
});

test('the live query of a worker goes back to the restored state, and on from there', async () => {
  const world = await centre();
  const pay = (cents: bigint) => world.member.machines.bank.pay({ to: 'shop', cents });
  await pay(5n);
  const file = await world.backup();
  for (let count = 0; count < 20; count++) await pay(1n);
  const { values } = valuesOf((await world.worker()).machines.bank.balance.watch('shop'));
  await until(() => expect(values).toEqual([25n]));
  await world.restore(file, 'green');
  await until(() => expect(values).toEqual([25n, 5n]));
  await pay(2n);
  await until(() => expect(values).toEqual([25n, 5n, 7n]));
});
