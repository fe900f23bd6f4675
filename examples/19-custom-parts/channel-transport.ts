// A Transport between the threads of one process. Each address is the name of a BroadcastChannel.
//
// Raft repeats what is lost, so a transport needs no connections, acknowledgements or retries. This
// one believes the id in a message. Between machines, the sender has to be authenticated.
import { BroadcastChannel } from 'node:worker_threads';
import type { Identity, MemberId, Peer, Transport } from 'coxswain';

interface Message {
  readonly from: Identity;
  readonly to: MemberId;
  readonly frame: Uint8Array;
}

export class ChannelTransport implements Transport {
  readonly supports = { maxFrameBytes: 4 * 1024 * 1024 };
  #open: { readonly self: Identity; readonly inbox: BroadcastChannel } | undefined;
  #peers: readonly Peer[] = [];
  /** A member that joins must answer the leader before it knows any peers. */
  readonly #senders = new Map<MemberId, string>();

  async open(self: Identity, receive: (from: MemberId, frame: Uint8Array) => void): Promise<void> {
    const inbox = new BroadcastChannel(self.address);
    inbox.onmessage = (event) => {
      const { from, to, frame } = (event as { data: Message }).data;
      if (to !== self.id) return;
      this.#senders.set(from.id, from.address);
      receive(from.id, frame);
    };
    this.#open = { self, inbox };
  }

  setPeers(peers: readonly Peer[]): void {
    this.#peers = peers;
  }

  send(to: MemberId, parts: readonly Uint8Array[]): boolean {
    const address = this.#peers.find(({ id }) => id === to)?.address ?? this.#senders.get(to);
    if (this.#open === undefined || address === undefined) return false;
    // A small Buffer is part of a shared pool, all of which would be sent with it.
    const frame = new Uint8Array(Buffer.concat(parts));
    if (frame.length > this.supports.maxFrameBytes) return false;
    const channel = new BroadcastChannel(address);
    channel.postMessage({ from: this.#open.self, to, frame } satisfies Message);
    channel.close();
    return true;
  }

  async close(): Promise<void> {
    this.#open?.inbox.close();
    this.#open = undefined;
  }
}
