// Whatever happens to a connection, the two members soon have one again, and only one.
import dns from 'node:dns';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { parseAddress } from '../../../src/host/index.ts';
import { createPrng, nextInteger } from '../../../src/lib/prng.ts';
import { messageOf } from '../../../src/tcp/messages.ts';
import { TcpProxy } from '../../../tools/chaos/tcp-proxy.ts';
import { openParty, Stranger, until } from '../../support/tcp/party.ts';
import { helloOf } from '../../support/tcp/talk.ts';

async function proxyTo(address: string): Promise<TcpProxy> {
  const proxy = await TcpProxy.open(() => parseAddress('target', address));
  onTestFinished(() => proxy.close());
  return proxy;
}

test('a peer that falls silent without closing its connection is called again', async () => {
  const a = await openParty('a', { silenceMs: 300 });
  const b = await openParty('b');
  const line = await proxyTo(b.address);
  a.knows({ id: 'b', address: line.address });
  await a.reaches(b, 'before');
  void line.silence();
  await until(() => line.calls > 1);
  expect(a.logged[0]).toContain('nothing was heard for 300 ms');
  await a.reaches(b, 'after');
});

test('a frame that a reset has cut off is not delivered, and the next frame is', async () => {
  const a = await openParty('a');
  const frame = messageOf('frame', Buffer.from('x'.repeat(5000)));
  const first = new Stranger(a.address).say(helloOf('z', 'a'), frame, frame.subarray(0, 4000));
  await until(() => a.heard.length === 1);
  first.socket.resetAndDestroy();
  await until(() => !a.isConnectedTo('z'));
  new Stranger(a.address).say(helloOf('z', 'a'), frame);
  await until(() => a.heard.length === 2);
  expect(a.heard[1]).toBe(a.heard[0]);
});

test('calls that are reset during the handshake are repeated until one succeeds', async () => {
  const [a, b] = [await openParty('a'), await openParty('b')];
  const line = await proxyTo(b.address);
  line.refuse();
  a.knows({ id: 'b', address: line.address });
  await until(() => line.calls > 5);
  expect(a.faultOf('b')).toMatch(/ECONNRESET|closed/);
  line.accept();
  await a.reaches(b, 'at last');
});

describe('a member that has moved', () => {
  test('is called at its new address although it still answers at the old one', async () => {
    const a = await openParty('a');
    const [old, moved] = [await openParty('b'), await openParty('b')];
    a.knows(old);
    await a.reaches(old, 'here');
    a.knows(moved);
    await a.reaches(moved, 'there');
    a.knows();
    a.knows(old);
    await a.reaches(old, 'here again');
  });

  test('is found as soon as its host name can be resolved again', async () => {
    const [a, b] = [await openParty('a'), await openParty('b')];
    const lookup = vi.spyOn(dns, 'lookup').mockImplementation(((...args: unknown[]) => {
      const answer = args.at(-1) as (error: Error) => void;
      process.nextTick(answer, new Error('getaddrinfo ENOTFOUND b.example'));
    }) as typeof dns.lookup);
    a.knows({ id: 'b', address: b.address.replace('127.0.0.1', 'localhost') });
    await until(() => a.faultOf('b')?.includes('ENOTFOUND') === true);
    lookup.mockRestore();
    await a.reaches(b, 'found');
  });
});

test('two members that call each other at the same time keep one connection', async () => {
  const prng = createPrng(1);
  const [a, b] = [await openParty('a'), await openParty('b')];
  const [toA, toB] = [await proxyTo(a.address), await proxyTo(b.address)];
  for (let round = 0; round < 40; round++) {
    const naming = [
      () => a.knows({ id: 'b', address: toB.address }),
      () => b.knows({ id: 'a', address: toA.address }),
    ];
    if (nextInteger(prng, 0, 2) === 0) naming.reverse();
    naming[0]?.();
    for (let turns = nextInteger(prng, 0, 20); turns > 0; turns--) await nextTurn();
    naming[1]?.();
    await a.reaches(b, `a${round}`);
    await b.reaches(a, `b${round}`);
    await until(() => toA.open + toB.open === 1);
    expect([a.isConnectedTo('b'), b.isConnectedTo('a')]).toEqual([true, true]);
    for (const line of [toA, toB]) line.reset();
    await until(() => toA.open + toB.open === 0);
  }
});

test('naming the same peers again and again does not delay a call', async () => {
  const [a, b] = [await openParty('a'), await openParty('b', { reconnectMs: [20, 20] })];
  b.knows(a);
  await until(() => {
    b.knows(a);
    return b.isConnectedTo('a');
  });
});

test('a peer that is no longer named is forgotten once its call has failed', async () => {
  const a = await openParty('a', { handshakeTimeoutMs: 50 });
  const line = await proxyTo(a.address);
  a.knows({ id: 'b', address: line.address });
  await until(() => line.calls === 1);
  a.knows();
  await until(() => a.transport.peers().length === 0);
});
