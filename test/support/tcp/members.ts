// Two members on this machine, and a way to wait until all frames have arrived.
import { createSocket } from 'node:dgram';
import { createServer } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Identity, Member, Transport } from 'coxswain';
import { TcpTransport, type TcpTransportOptions } from 'coxswain/tcp';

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

/** The blocks of ports end below those that systems assign automatically. */
const FIRST_PORT = 10_000;
const BLOCKS = 200;
const BLOCK_PORTS = 100;

/** Binds the UDP port as a lock, which this process holds until it ends. */
function tryLock(port: number): Promise<boolean> {
  const socket = createSocket('udp4').unref();
  return new Promise((resolve) => {
    socket.once('error', () => socket.close(() => resolve(false)));
    socket.bind({ port, address: '127.0.0.1', exclusive: true }, () => resolve(true));
  });
}

async function* reservePorts(): AsyncGenerator<number> {
  for (let count = 0; count < BLOCKS; count++) {
    const first = FIRST_PORT + ((process.pid + count) % BLOCKS) * BLOCK_PORTS;
    if (!(await tryLock(first))) continue;
    for (let port = first; port < first + BLOCK_PORTS; port++) yield port;
  }
}

const reservedPorts = reservePorts();

/** A port on which nobody listens, and which this function gives to no other running process. */
export async function freePort(): Promise<number> {
  for (;;) {
    const { done, value: port } = await reservedPorts.next();
    if (done) throw new Error('all ports for tests are reserved');
    const server = createServer();
    const isFree = await new Promise<boolean>((resolve) => {
      server.once('error', () => resolve(false));
      server.listen(port, '127.0.0.1', () => resolve(true));
    });
    if (!isFree) continue;
    await new Promise((resolve) => server.close(resolve));
    return port;
  }
}

export function identity(id: string, address: string): Identity {
  const incarnation = Buffer.from(id.padEnd(7).slice(0, 7)).toString('hex');
  return { clusterId: '00112233445566ff', id, address, incarnation, protocolVersion: 1 };
}
