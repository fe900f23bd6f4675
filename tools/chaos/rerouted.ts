// A transport that connects to its peers through proxies, one for each direction between two
// members.
import type {
  Lane,
  Member,
  MemberId,
  PeerReach,
  Transport,
  TransportSupports,
} from '../../src/index.ts';

export class Rerouted implements Transport {
  readonly supports: TransportSupports;
  readonly #inner: Transport;
  readonly #routes: Readonly<Record<MemberId, string>>;

  constructor(inner: Transport, routes: Readonly<Record<MemberId, string>>) {
    this.supports = inner.supports;
    this.#inner = inner;
    this.#routes = routes;
  }

  open(...args: Parameters<Transport['open']>): Promise<void> {
    return this.#inner.open(...args);
  }

  setPeers(peers: readonly Member[]): void {
    this.#inner.setPeers(
      peers.map(({ address, id }) => ({ id, address: this.#routes[id] ?? address })),
    );
  }

  send(to: MemberId, parts: readonly Uint8Array[], lane: Lane): boolean {
    return this.#inner.send(to, parts, lane);
  }

  reachability(): readonly PeerReach[] {
    return this.#inner.reachability?.() ?? [];
  }

  close(): Promise<void> {
    return this.#inner.close();
  }
}
