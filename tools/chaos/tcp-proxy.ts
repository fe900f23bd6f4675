// A TCP proxy on the loopback interface, for faults between a caller and a server. TCP loses no
// bytes of a connection: a cut delays them until it heals, a reset ends the connection, and a
// silenced connection never carries anything again, although neither side is told.
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { Way } from './way.ts';

export interface ProxyTarget {
  /** Default: 127.0.0.1. */
  readonly host?: string | undefined;
  /** Undefined while nothing listens. */
  readonly port?: number | undefined;
}

type Ways = readonly [there: Way, back: Way];

interface Connection {
  readonly sockets: readonly [Socket, Socket];
  /** Is set once the connection is silent, and is called for bytes that it loses. */
  onLoss?: () => void;
}

export class TcpProxy {
  /** The number of connections that callers have opened, including the refused ones. */
  calls = 0;
  /** The number of bytes that have been passed on. */
  bytes = 0;
  port = 0;
  readonly #target: () => ProxyTarget | undefined;
  readonly #ways: Ways;
  readonly #server = createServer({ noDelay: true }, (caller) => this.#carry(caller));
  readonly #connections = new Set<Connection>();
  #isRefusing = false;

  private constructor(target: () => ProxyTarget | undefined, ways: Ways) {
    this.#target = target;
    this.#ways = ways;
  }

  /** `target` is asked for each connection. */
  static async open(
    target: () => ProxyTarget | undefined,
    ways: Ways = [new Way(), new Way()],
  ): Promise<TcpProxy> {
    const proxy = new TcpProxy(target, ways);
    await once(proxy.#server.listen(0, '127.0.0.1'), 'listening');
    proxy.port = (proxy.#server.address() as AddressInfo).port;
    return proxy;
  }

  get address(): string {
    return `127.0.0.1:${this.port}`;
  }

  /** The number of open connections. */
  get open(): number {
    return this.#connections.size;
  }

  reset(): void {
    for (const { sockets } of this.#connections) for (const each of sockets) each.resetAndDestroy();
  }

  /** Ends all connections without a reset. */
  hangUp(): void {
    for (const { sockets } of this.#connections) for (const each of sockets) each.destroy();
  }

  /** Resets each new connection at once, until `accept`. */
  refuse(): void {
    this.#isRefusing = true;
  }

  accept(): void {
    this.#isRefusing = false;
  }

  /** Silences the present connections. Resolves when the first bytes have been lost. */
  silence(): Promise<void> {
    return new Promise((resolve) => {
      for (const connection of this.#connections) connection.onLoss = resolve;
    });
  }

  close(): void {
    this.#server.close();
    this.hangUp();
  }

  #carry(caller: Socket): void {
    this.calls++;
    caller.on('error', () => undefined);
    const { host = '127.0.0.1', port } = this.#target() ?? {};
    if (port === undefined || this.#isRefusing) return void caller.resetAndDestroy();
    const callee = connect({ host, port, noDelay: true }).on('error', () => undefined);
    const connection: Connection = { sockets: [caller, callee] };
    this.#connections.add(connection);
    const ended = [
      this.#pump(caller, callee, this.#ways[0], connection),
      this.#pump(callee, caller, this.#ways[1], connection),
    ];
    void Promise.all(ended).then(() => this.#connections.delete(connection));
  }

  async #pump(from: Socket, to: Socket, way: Way, connection: Connection): Promise<void> {
    try {
      for await (const chunk of from as AsyncIterable<Buffer>) {
        for (let at = 0, count = 0; at < chunk.length; at += count) {
          count = await way.pass(chunk.length - at);
          if (connection.onLoss !== undefined) connection.onLoss();
          else await this.#write(to, chunk.subarray(at, at + count));
        }
      }
      await way.pass(0);
    } catch {
      // One side was reset, so the other one is closed, too.
    }
    if (connection.onLoss === undefined) to.destroySoon();
  }

  async #write(to: Socket, bytes: Uint8Array): Promise<void> {
    this.bytes += bytes.length;
    if (to.write(bytes) || to.destroyed) return;
    await new Promise<void>((resolve) => {
      const go = () => {
        to.off('drain', go).off('close', go);
        resolve();
      };
      to.on('drain', go).on('close', go);
    });
  }
}
