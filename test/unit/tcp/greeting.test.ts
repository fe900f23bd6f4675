// A caller that is not the member that it should be is refused, and both sides log why.
import { expect, test } from 'vitest';
import { openParty, Stranger, until } from '../../support/tcp/party.ts';
import { helloOf } from '../../support/tcp/talk.ts';

test('a member of another cluster is refused, and both sides log why', async () => {
  const a = await openParty('a');
  const b = await openParty('b', {}, { clusterId: 'ffffffffffffffff' });
  b.knows(a);
  const reason = 'b is in cluster ffffffffffffffff, but a is in 00112233445566ff';
  await until(() => b.logged.length > 0 && a.logged.length > 0);
  expect(a.logged[0]).toBe(
    `refused an incoming call: {"address":"127.0.0.1","reason":"${reason}"}`,
  );
  expect(b.logged[0]).toContain(`{"peer":"a","reason":"the other side refused: ${reason}"}`);
  expect(b.faultOf('a')).toContain(reason);
});

test('by default, members reach each other, and admit no caller without their secret', async () => {
  const [a, b] = [
    await openParty('a', { insecure: false }),
    await openParty('b', { insecure: false }),
  ];
  await b.knows(a).reaches(a, 'hello');
  const other = (await openParty('c')).knows(a);
  await until(() => other.isConnectedTo('a') || other.faultOf('a') !== undefined);
  expect([other.isConnectedTo('a'), a.isConnectedTo('c')]).toEqual([false, false]);
});

test('a call that reaches the wrong member is refused, and both sides log why', async () => {
  const a = await openParty('a');
  const b = (await openParty('b')).knows({ id: 'c', address: a.address });
  await until(() => b.logged.length > 0 && a.logged.length > 0);
  const reason = 'the caller wants member c, but this is a';
  expect(a.logged[0]).toContain(reason);
  expect(b.logged[0]).toContain(`the other side refused: ${reason}`);
});

test('a repeated failure to reach a member is logged once', async () => {
  const a = await openParty('a');
  const b = (await openParty('b')).knows({ id: 'c', address: a.address });
  await until(() => a.logged.length > 5);
  expect(b.logged).toHaveLength(1);
});

test.each([
  ['its own id', helloOf('a', 'a'), 'both sides have the same member id, a'],
  ['another version', Uint8Array.from(helloOf('c', 'a'), (byte, at) => (at === 9 ? 2 : byte)), '2'],
  ['another cluster', helloOf('c', 'a', { clusterId: 'a\n{"level":"fatal"}' }), 'a?{"level"'],
])('a caller with %s is refused, and told why', async (_name, hello, reason) => {
  const a = await openParty('a');
  const stranger = new Stranger(a.address).say(hello);
  await until(() => stranger.isClosed);
  expect(stranger.refusal).toContain(reason);
  expect(a.logged).toHaveLength(1);
  expect(a.transport.peers()).toEqual([]);
});

test('a member that has not joined yet is accepted by the name of its cluster', async () => {
  const a = await openParty('a');
  const b = await openParty('b', {}, { clusterId: '0011223300000000' });
  a.knows(b);
  await a.reaches(b, 'welcome');
  await b.reaches(a, 'thanks');
});

test('a member that closes during a handshake logs no refusal', async () => {
  const a = await openParty('a');
  const silent = new Stranger(a.address);
  // Connections are accepted in order, so the silent one is in its handshake by then.
  await (await openParty('b')).knows(a).reaches(a, 'hello');
  await a.transport.close();
  await until(() => silent.isClosed);
  expect(a.logged.filter((line) => line.includes('refused'))).toEqual([]);
});
