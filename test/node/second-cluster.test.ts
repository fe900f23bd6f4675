// A cluster of one is grown the wrong way: four more members start with all five in `bootstrap`.
import { MemoryNetwork, MemoryStorage, RaftNode, type Transport } from 'coxswain';
import { KvMachine } from 'coxswain/kv';
import { TcpTransport } from 'coxswain/tcp';
import { ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../support/tcp/members.ts';

const all = [...'abcde'].map((id) => ({ id, address: id }));

async function open(id: string, bootstrap: typeof all, transport: Transport, more = {}) {
  const node = await RaftNode.open({
    cluster: 'centre',
    id,
    address: bootstrap.find((member) => member.id === id)?.address ?? '',
    bootstrap,
    stateMachine: await KvMachine.create(),
    storage: new MemoryStorage(),
    transport,
    ...more,
  });
  onTestFinished(() => node.close());
  return node;
}

function inMemory() {
  const clock = new ManualClock();
  const network = new MemoryNetwork({ clock });
  const start = (id: string, list = all) => open(id, list, network.transport(id), { clock });
  return { clock, start };
}

test('first members found no cluster if one of them was seen in another of that name', async () => {
  const { clock, start } = inMemory();
  const a = await start('a', all.slice(0, 1));
  const others = await Promise.all([...'bcde'].map((id) => start(id)));
  await clock.advance(5000);
  await a.close();
  await clock.advance(10_000);
  expect(others.map((node) => node.status().admitted)).toEqual([false, false, false, false]);

  await start('a');
  await clock.until(() => others.every((node) => node.status().leader !== undefined));
});

test('four of five first members found their cluster when the fifth is down', async () => {
  const { clock, start } = inMemory();
  const others = await Promise.all([...'bcde'].map((id) => start(id)));
  await clock.advance(10_000);
  expect(others.filter((node) => node.status().role === 'leader')).toHaveLength(1);
});

test('first members that a cluster of their name refuses over TCP found none', async () => {
  const list = [];
  for (const { id } of all) list.push({ id, address: `127.0.0.1:${await freePort()}` });
  const clock = new ManualClock();
  const transports = list.map(() => new TcpTransport());
  await open('a', list.slice(0, 1), transports[0] as Transport);
  const others = [];
  for (const [at, { id }] of list.entries()) {
    if (at > 0) others.push(await open(id, list, transports[at] as Transport, { clock }));
  }
  const isSettled = (transport: TcpTransport) =>
    transport.reachability().every((peer) => peer.connected || peer.isInOtherCluster);
  await expect.poll(() => transports.every(isSettled), { timeout: 30_000 }).toBe(true);
  const waiting = others[0]?.waitFor('leader', { timeoutMs: 20_000 }).catch(String);
  await clock.advance(20_001);
  expect(await waiting).toContain('Both clusters have the same name');
  expect(others.map((node) => node.status().admitted)).toEqual([false, false, false, false]);
});
