// Reserves ports for a server that starts later, or starts again. A port that the system assigns is
// not safe for that: once it is closed, any listener or outgoing connection may get it.
import { createSocket } from 'node:dgram';
import { createServer } from 'node:net';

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

export function freePorts(count: number): Promise<number[]> {
  return Promise.all(Array.from({ length: count }, freePort));
}
