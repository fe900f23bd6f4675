// The lines between the sites of a storm: in memory, or real TCP connections through relays.
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { type Clock, MemoryNetwork, type Transport } from 'coxswain';
import { TcpTransport } from 'coxswain/tcp';
import { freePort } from '../tcp/members.ts';

export interface Wan {
  /** For a member such as `eu/a`, whose process has this clock. */
  transport(id: string, clock: Clock): Transport;
  cutOneWay(from: string, to: string): void;
  heal(): void;
  /** Makes the lines bad, until the returned function is called. */
  spoil(): () => void;
  close(): void;
}

/** How long a frame takes from site to site, if nothing is wrong. */
const GOOD_MS = [5, 15] as const;
const SECRET = 'one random text that all members of both sites know';

/** Its bad lines lose frames, repeat them, and let them overtake each other. */
export function memoryWan(clock: Clock, seed: number): Wan {
  const network = new MemoryNetwork({ clock, seed });
  const mend = () => {
    [network.drop, network.duplicate, network.delayMs] = [0, 0, GOOD_MS];
  };
  mend();
  return {
    transport: (id) => network.transport(id),
    cutOneWay: (from, to) => network.cutOneWay(from, to),
    heal: () => network.heal(),
    spoil: () => {
      [network.drop, network.duplicate, network.delayMs] = [0.1, 0.1, [5, 200]];
      return mend;
    },
    close: () => undefined,
  };
}

/** One direction of a connection. */
interface Flow {
  readonly from: string;
  readonly to: string;
  readonly socket: Socket;
}

/** A cut line is silent, and delivers its bytes later. A bad line resets every connection. */
export class TcpWan implements Wan {
  /** The number of bytes that the relays have passed on. */
  bytes = 0;
  readonly #ports = new Map<string, number>();
  readonly #flows = new Set<Flow>();
  readonly #cuts = new Set<string>();
  readonly #servers: Server[] = [];
  readonly #transports: Transport[] = [];
  /** The port of the relay for the calls from one member to another. */
  readonly #relays = new Map<string, number>();

  static async open(ids: readonly string[]): Promise<TcpWan> {
    const wan = new TcpWan();
    for (const from of ids) for (const to of ids) if (from !== to) await wan.#relay(from, to);
    return wan;
  }

  transport(id: string, clock: Clock): Transport {
    const inner = new TcpTransport({ secret: SECRET, clock });
    this.#transports.push(inner);
    return {
      supports: inner.supports,
      open: async (self, receive) => {
        const port = await freePort();
        await inner.open({ ...self, address: `127.0.0.1:${port}` }, receive);
        this.#ports.set(id, port);
      },
      setPeers: (peers) => {
        const addressOf = (to: string) => `127.0.0.1:${this.#relays.get(`${id} ${to}`)}`;
        inner.setPeers(peers.map((peer) => ({ ...peer, address: addressOf(peer.id) })));
      },
      send: (to, parts, lane) => inner.send(to, parts, lane),
      reachability: () => inner.reachability(),
      close: async () => {
        this.#ports.delete(id);
        for (const { from, socket } of this.#flows) if (from === id) socket.destroy();
        void inner.close();
      },
    };
  }

  cutOneWay(from: string, to: string): void {
    this.#cuts.add(`${from} ${to}`);
    for (const flow of this.#flows) if (flow.from === from && flow.to === to) flow.socket.pause();
  }

  heal(): void {
    this.#cuts.clear();
    for (const { socket } of this.#flows) socket.resume();
  }

  spoil(): () => void {
    const reset = () => {
      for (const { socket } of this.#flows) socket.destroy();
    };
    reset();
    return reset;
  }

  close(): void {
    for (const server of this.#servers) server.close();
    for (const transport of this.#transports) void transport.close();
    this.spoil();
  }

  async #relay(from: string, to: string): Promise<void> {
    const server = createServer({ noDelay: true }, (caller) => {
      const port = this.#ports.get(to);
      if (port === undefined) return void caller.destroy();
      const called = connect({ port, host: '127.0.0.1', noDelay: true });
      this.#pass({ from, to, socket: caller }, called);
      this.#pass({ from: to, to: from, socket: called }, caller);
    });
    this.#servers.push(server);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    this.#relays.set(`${from} ${to}`, (server.address() as AddressInfo).port);
  }

  #pass(flow: Flow, other: Socket): void {
    const { from, socket, to } = flow;
    this.#flows.add(flow);
    socket.on('data', (bytes) => {
      this.bytes += bytes.length;
      other.write(bytes);
    });
    socket.on('error', () => undefined);
    socket.on('close', () => {
      this.#flows.delete(flow);
      other.destroy();
    });
    if (this.#cuts.has(`${from} ${to}`)) socket.pause();
  }
}
