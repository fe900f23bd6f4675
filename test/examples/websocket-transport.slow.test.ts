// The example's WebSocket transport passes its suite, and admits only members.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { setImmediate } from 'node:timers/promises';
import type { Identity } from 'coxswain';
import { transportSuite } from 'coxswain/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocketTransport } from '../../examples/23-websocket-cluster/websocket-transport.ts';
import { PATIENTLY } from '../support/open-cluster/members.ts';

const SECRET = 'a-secret-of-the-members';

class Counting extends WebSocketTransport {
  sent = 0;
  received = 0;
  isClosed = false;

  override open(self: Identity, receive: (from: string, frame: Uint8Array) => void) {
    return super.open(self, (from, frame) => {
      this.received++;
      receive(from, frame);
    });
  }

  override send(to: string, parts: readonly Uint8Array[]): boolean {
    const isSent = super.send(to, parts);
    if (isSent) this.sent++;
    return isSent;
  }

  override close(): Promise<void> {
    this.isClosed = true;
    return super.close();
  }
}

async function make(secretOfA = SECRET) {
  const listen = () => createServer((_, response) => response.end()).listen(0, '127.0.0.1');
  const servers = { a: listen(), b: listen() };
  await Promise.all(Object.values(servers).map((server) => once(server, 'listening')));
  const addressOf = (id: 'a' | 'b') => `ws://127.0.0.1:${servers[id].address().port}/raft`;
  const [a, b] = [new Counting(servers.a, secretOfA), new Counting(servers.b, SECRET)];
  const isQuiet = () =>
    [...a.reachability(), ...b.reachability()].every(({ connected }) => connected) &&
    a.sent + b.sent === a.received + b.received;
  return {
    a,
    b,
    addresses: { a: addressOf('a'), b: addressOf('b') },
    reopen: (id: 'a' | 'b') => new WebSocketTransport(servers[id], SECRET),
    settle: async () => {
      do await setImmediate();
      while (!a.isClosed && !b.isClosed && !isQuiet());
    },
    dispose: async () => {
      await Promise.all([a.close(), b.close()]);
      for (const server of Object.values(servers)) server.close().closeAllConnections();
    },
  };
}

for (const { name, run } of transportSuite(make, { reconnectMs: 30_000 })) {
  test(`WebSocketTransport: ${name}`, run);
}

test.each([
  ['has another secret', `${SECRET}!`, '1', 'b', '401'],
  ['is from another cluster', SECRET, '2', 'b', '421'],
  ['wants another member', SECRET, '1', 'c', '421'],
])('WebSocketTransport refuses a caller that %s', async (_name, secret, digit, wanted, status) => {
  const { a, addresses, b, dispose } = await make(secret);
  onTestFinished(dispose);
  await a.open({ id: 'a', clusterId: digit.repeat(16) } as Identity, () => undefined);
  await b.open({ id: 'b', clusterId: '1'.repeat(16) } as Identity, () => undefined);
  a.setPeers([{ id: wanted, address: addresses.b }]);
  await expect.poll(() => a.reachability()[0]?.fault, PATIENTLY).toContain(status);
});
