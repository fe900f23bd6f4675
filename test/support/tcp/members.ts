// Two members on this machine, and a way to wait until all frames have arrived.
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Identity, Member, Transport } from 'coxswain';
import { TcpTransport, type TcpTransportOptions } from 'coxswain/tcp';

export { freePort } from '../../../tools/sim/free-ports.ts';

/** Counts frames, so that a test knows when none is on its way any more. */
export class CountingTransport implements Transport {
  readonly inner: TcpTransport;
  sent = 0;
  received = 0;
  isOpen = false;
  peersNamed = 0;

  constructor(options: TcpTransportOptions) {
    this.inner = new TcpTransport(options);
  }

  get supports() {
    return this.inner.supports;
  }

  async open(...[self, receive, gone]: Parameters<Transport['open']>): Promise<void> {
    const count = (from: string, frame: Uint8Array) => {
      this.received++;
      receive(from, frame);
    };
    await this.inner.open(self, count, gone);
    this.isOpen = true;
  }

  setPeers(peers: readonly Member[]): void {
    this.peersNamed = peers.length;
    this.inner.setPeers(peers);
  }

  send(...args: Parameters<Transport['send']>): boolean {
    const isAccepted = this.inner.send(...args);
    if (isAccepted) this.sent++;
    return isAccepted;
  }

  async close(): Promise<void> {
    this.isOpen = false;
    await this.inner.close();
  }

  get isConnected(): boolean {
    const connected = this.inner.peers().filter((peer) => peer.connected).length;
    return connected >= this.peersNamed;
  }
}

export async function settleBoth(a: CountingTransport, b: CountingTransport): Promise<void> {
  const isQuiet = () => {
    if (!a.isOpen || !b.isOpen) return true;
    return a.isConnected && b.isConnected && a.sent === b.received && b.sent === a.received;
  };
  while (!isQuiet()) await nextTurn();
}

export function identity(id: string, address: string): Identity {
  const incarnation = Buffer.from(id.padEnd(7).slice(0, 7)).toString('hex');
  return { clusterId: '00112233445566ff', id, address, incarnation, protocolVersion: 1 };
}
