// A transport on a network in which two processes can have the same id.
//
// Each host has an endpoint of its own, such as `b` or `b2`. Like the TCP transport, a process has
// one connection for each id: to the endpoint that it has called, or to the one that spoke last.
import type {
  Identity,
  Lane,
  MemberId,
  Peer,
  PeerReach,
  Transport,
  TransportSupports,
} from '../../../../../src/contracts/index.ts';
import type { MemoryNetwork } from '../../../../../src/memory/index.ts';

export interface RoutedParts {
  readonly network: MemoryNetwork;
  readonly endpoint: string;
  /** Returns the endpoint that a new call to this id reaches. */
  readonly resolve: (id: MemberId) => string;
  readonly opened: (self: Identity) => void;
}

export class RoutedTransport implements Transport {
  readonly supports: TransportSupports;
  readonly #parts: RoutedParts;
  readonly #inner: Transport;
  readonly #connections = new Map<MemberId, string>();
  #peers: readonly Peer[] = [];

  constructor(parts: RoutedParts) {
    this.#parts = parts;
    this.#inner = parts.network.transport(parts.endpoint);
    this.supports = this.#inner.supports;
  }

  open(self: Identity, receive: (from: MemberId, frame: Uint8Array) => void): Promise<void> {
    this.#parts.opened(self);
    return this.#inner.open(self, (endpoint, frame) => {
      this.#connections.set(idOf(endpoint), endpoint);
      receive(idOf(endpoint), frame);
    });
  }

  setPeers(peers: readonly Peer[]): void {
    this.#peers = peers;
  }

  send(to: MemberId, parts: readonly Uint8Array[], _lane: Lane): boolean {
    const { endpoint, network } = this.#parts;
    const other = this.#endpointOf(to);
    if (other === undefined || network.areNamesakes(endpoint, other)) return false;
    return network.carry(endpoint, other, parts);
  }

  reachability(): readonly PeerReach[] {
    const { endpoint, network } = this.#parts;
    return this.#peers.map(({ address, id }) => {
      const other = this.#endpointOf(id) ?? id;
      const fault = network.faultOf(endpoint, other);
      const isInOtherCluster = fault === undefined && network.areNamesakes(endpoint, other);
      const connected = fault === undefined && !isInOtherCluster;
      return { id, address, connected, fault, isInOtherCluster };
    });
  }

  /** Drops the connection with this id. The next call may reach another process. */
  hangUp(id: MemberId): void {
    this.#connections.delete(id);
  }

  close(): Promise<void> {
    this.#peers = [];
    this.#connections.clear();
    return this.#inner.close();
  }

  /** Undefined if there is no connection, and the id is no peer that would be called. */
  #endpointOf(id: MemberId): string | undefined {
    const { endpoint, network, resolve } = this.#parts;
    const connected = this.#connections.get(id);
    if (connected !== undefined && network.faultOf(endpoint, connected) === undefined)
      return connected;
    this.#connections.delete(id);
    return this.#peers.some((peer) => peer.id === id) ? resolve(id) : undefined;
  }
}

function idOf(endpoint: string): MemberId {
  return endpoint.charAt(0);
}
