import { randomBytes } from 'node:crypto';
import { brotliCompressSync } from 'node:zlib';
import { MemoryNetwork, MemoryStorage, RaftNode } from 'coxswain';
import { KvClient, KvMachine } from 'coxswain/kv';
import { compressed, TcpTransport } from 'coxswain/tcp';
import { ManualClock, transportSuite } from 'coxswain/testkit';
import { describe, expect, test } from 'vitest';

const TEXT = Buffer.from('the same words again and again. '.repeat(200));

/** Two ends without a network. `sent` has the frames on the wire. */
function wire() {
  const clock = new ManualClock();
  const receivers = {};
  const sent: Buffer[] = [];
  const start = (id, isWrapped) => {
    const plain = {
      supports: { maxFrameBytes: 10_000 },
      open: async (_, receive) => {
        receivers[id] = receive;
      },
      setPeers: () => undefined,
      close: async () => undefined,
      send: (to, parts) => {
        sent.push(Buffer.concat(parts));
        receivers[to]?.(id, sent.at(-1));
        return true;
      },
    };
    const transport = isWrapped ? compressed(plain, { clock }) : plain;
    const got: Buffer[] = [];
    void transport.open({ id }, (_, frame) => got.push(Buffer.from(frame)));
    const send = (...parts) => transport.send(id === 'a' ? 'b' : 'a', parts, 'entries');
    return { got, send };
  };
  return { clock, receivers, sent, start };
}

test('long frames are compressed; short and incompressible ones are sent as they are', () => {
  const { sent, start } = wire();
  const [a, b] = [start('a', true), start('b', true)];
  b.send(Buffer.from('hello'));
  a.send(TEXT.subarray(0, 7), TEXT.subarray(7));
  expect(sent.at(-1)?.length).toBeLessThan(TEXT.length / 10);
  const others = [TEXT.subarray(0, 1023), Buffer.concat([Buffer.from('CX'), randomBytes(5000)])];
  for (const frame of others) a.send(frame);
  expect(sent.slice(-2)).toEqual(others);
  expect(b.got).toEqual([TEXT, ...others]);
});

test('a peer without the wrapper gets plain frames, and ever fewer offers', async () => {
  const { clock, start } = wire();
  const [a, b] = [start('a', true), start('b', false)];
  for (let second = 0; second < 100; second++) {
    b.send(Buffer.from('hello'));
    a.send(TEXT);
    await clock.advance(1000);
  }
  expect(b.got.filter((frame) => frame.equals(TEXT))).toHaveLength(100);
  expect(b.got).toHaveLength(107);
});

test('an offer outlasts silence, but not a restart of the peer without the wrapper', async () => {
  const { clock, sent, start } = wire();
  const a = start('a', true);
  start('b', true).send(Buffer.from('hello'));
  await clock.advance(60_000);
  a.send(TEXT);
  expect(sent.at(-1)?.length).toBeLessThan(TEXT.length);
  const b = start('b', false);
  b.send(Buffer.from('hello'));
  a.send(TEXT);
  expect(b.got.at(-1)).toEqual(TEXT);
});

test('a frame that is damaged, or too long once decompressed, is passed on as it came', () => {
  const { receivers, start } = wire();
  const { got } = start('a', true);
  const frameOf = (bytes) => Buffer.concat([Buffer.from('CZ\x01'), brotliCompressSync(bytes)]);
  const bad = [frameOf(Buffer.alloc(10_001)), frameOf(TEXT).subarray(0, 20)];
  for (const frame of [...bad, frameOf(Buffer.alloc(10_000))]) receivers.a('b', frame);
  expect(got).toEqual([...bad, Buffer.alloc(10_000)]);
});

test('compressed frames of format 1 stay readable', () => {
  const { receivers, start } = wire();
  const { got } = start('a', true);
  receivers.a('b', Buffer.from('435a00', 'hex'));
  receivers.a('b', Buffer.from('435a010b028068656c6c6f03', 'hex'));
  expect(got.map(String)).toEqual(['hello']);
});

test('the wrapper has the optional methods of its transport, and no others', () => {
  const tcp = compressed(new TcpTransport());
  expect(tcp.reachability?.()).toEqual([]);
  expect(() => tcp.checkAddress?.('no port')).toThrow(/no port/);
  expect(compressed(new MemoryNetwork().transport('a')).checkAddress).toBeUndefined();
  expect(() => compressed(TcpTransport)).toThrow(/transport is a function/);
  expect(() => compressed(tcp, { minBytes: 1 })).toThrow(/compress already/);
  expect(() => compressed(tcp, { level: 9 })).toThrow(/no option 'level'/);
});

describe('a compressing transport', () => {
  const make = async () => {
    const clock = new ManualClock();
    const network = new MemoryNetwork({ clock, maxFrameBytes: 100_000 });
    const [a, b] = ['a', 'b'].map((id) => compressed(network.transport(id), { clock }));
    const dispose = async () => undefined;
    return { a, b, addresses: { a: 'a', b: 'b' }, settle: () => clock.settle(), dispose };
  };
  for (const { name, run } of transportSuite(make)) test(name, run);
});

test('members with and without compression replicate, and the former get fewer bytes', async () => {
  const clock = new ManualClock();
  const network = new MemoryNetwork({ clock });
  const bootstrap = ['a', 'b', 'c'].map((id) => ({ id, address: id }));
  const bytesTo = { a: 0, b: 0, c: 0 };
  const open = async ({ id }) => {
    const plain = network.transport(id);
    const send = plain.send.bind(plain);
    plain.send = (to, parts, lane) => {
      bytesTo[to] += Buffer.concat(parts).length;
      return send(to, parts, lane);
    };
    const transport = id === 'c' ? plain : compressed(plain, { clock });
    const parts = { stateMachine: await KvMachine.create(), storage: new MemoryStorage() };
    return RaftNode.open({ cluster: 'z', id, address: id, bootstrap, clock, transport, ...parts });
  };
  const nodes = await Promise.all(bootstrap.map(open));
  await clock.until(() => {
    nodes[0].campaign();
    return nodes[0].status().role === 'leader';
  });
  const written = new KvClient({ proposer: nodes[0], namespace: 'n' }).set('k', 'ab'.repeat(1e5));
  await clock.advance(500);
  const { index } = await written;
  expect(nodes.map((node) => node.status().applied >= index)).toEqual([true, true, true]);
  expect(bytesTo.b).toBeLessThan(bytesTo.c / 10);
  const closed = Promise.all(nodes.map((node) => node.close()));
  await clock.advance(10_000);
  await closed;
});
