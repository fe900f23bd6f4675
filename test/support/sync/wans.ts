// The lines between the sites of a storm: in memory, or real TCP connections through proxies.
import { type Clock, MemoryNetwork, type Transport } from 'coxswain';
import { TcpTransport } from 'coxswain/tcp';
import { Network } from '../../../tools/chaos/network.ts';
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

/** A cut line is silent, and delivers its bytes later. A bad line resets every connection. */
export class TcpWan implements Wan {
  readonly #ids: readonly string[];
  readonly #network: Network;
  readonly #ports = new Map<string, number>();
  readonly #transports: Transport[] = [];
  /** For each member, the addresses at which it reaches the others. */
  readonly #routes = new Map<string, Readonly<Record<string, string>>>();

  private constructor(ids: readonly string[]) {
    this.#ids = ids;
    this.#network = new Network(ids, (id) => this.#ports.get(id));
  }

  static async open(ids: readonly string[]): Promise<TcpWan> {
    const wan = new TcpWan(ids);
    for (const id of ids) wan.#routes.set(id, await wan.#network.open(id));
    return wan;
  }

  /** The number of bytes that the proxies have passed on. */
  get bytes(): number {
    return this.#network.bytes;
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
        const addressOf = (to: string) => this.#routes.get(id)?.[to] ?? '';
        inner.setPeers(peers.map((peer) => ({ ...peer, address: addressOf(peer.id) })));
      },
      send: (to, parts, lane) => inner.send(to, parts, lane),
      reachability: () => inner.reachability(),
      close: async () => {
        this.#ports.delete(id);
        this.#network.reset(id);
        void inner.close();
      },
    };
  }

  cutOneWay(from: string, to: string): void {
    this.#network.trouble(from, to, { isCut: true });
  }

  heal(): void {
    for (const from of this.#ids) for (const to of this.#ids) this.#network.trouble(from, to, {});
  }

  spoil(): () => void {
    this.#network.reset();
    return () => this.#network.reset();
  }

  close(): void {
    for (const transport of this.#transports) void transport.close();
    this.#network.close();
  }
}
