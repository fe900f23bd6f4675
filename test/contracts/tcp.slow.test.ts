// TcpTransport passes the suite for transports with every way to secure it.
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { TcpTransportOptions } from 'coxswain/tcp';
import { transportSuite } from 'coxswain/testkit';
import { describe, test, vi } from 'vitest';
import { Authority } from '../support/tcp/authority.ts';
import { CountingTransport, freePort, settleBoth } from '../support/tcp/members.ts';

const authority = new Authority();
const certificates = { a: authority.issue(['a']), b: authority.issue(['b']) };

const ways: Readonly<Record<string, (id: 'a' | 'b') => TcpTransportOptions>> = {
  'on one machine': () => ({}),
  'in plain text': () => ({ insecure: true }),
  'with a secret': () => ({ secret: 'a secret that nobody could ever guess' }),
  'with certificates': (id) => ({ tls: certificates[id] }),
};

/**
 * Returns `settle` for a new pair. Until its first call, which must follow `setPeers`, `b` does not
 * learn of its peer, and so does not call. If both call at once, one connection replaces the other,
 * and drops the frames that wait on it.
 */
function settlerOf(a: CountingTransport, b: CountingTransport): () => Promise<void> {
  const { mock } = vi.spyOn(b, 'setPeers').mockImplementationOnce(() => undefined);
  return async () => {
    if (mock.calls.length === 1) {
      while (!b.inner.peers().some((peer) => peer.connected)) await nextTurn();
      b.setPeers(...mock.calls[0]);
    }
    await settleBoth(a, b);
  };
}

describe.each(Object.entries(ways))('TcpTransport %s', (_name, optionsOf) => {
  const make = async () => {
    const [a, b] = [new CountingTransport(optionsOf('a')), new CountingTransport(optionsOf('b'))];
    const addresses = { a: `127.0.0.1:${await freePort()}`, b: `127.0.0.1:${await freePort()}` };
    const settle = settlerOf(a, b);
    const reopen = (id: 'a' | 'b') => new CountingTransport(optionsOf(id));
    return { a, b, addresses, settle, reopen, dispose: async () => undefined };
  };
  for (const { name, run } of transportSuite(make, { reportsGone: true, reconnectMs: 30_000 }))
    test(name, run);
});
