// A Transport on the application's own HTTP server. An address is a URL, such as wss://host/raft.
//
// Each member calls each of its peers, and proves itself with a shared secret. Between hosts, use
// wss: and an HTTPS server: only TLS hides that secret, and proves who has answered the call.
import { createHash, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage, Server } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Identity, MemberId, Peer, PeerReach, Transport } from 'coxswain';
import { WebSocket, WebSocketServer } from 'ws';

const MAX_FRAME_BYTES = 2 * 1024 * 1024;
const MAX_QUEUED_BYTES = 32 * 1024 * 1024;
const RECONNECT_MS = 100;
const SILENCE_MS = 5000;
const SOCKET_OPTIONS = { maxPayload: MAX_FRAME_BYTES, perMessageDeflate: false };

export class WebSocketTransport implements Transport {
  readonly supports = { maxFrameBytes: MAX_FRAME_BYTES };
  readonly #server: Server;
  readonly #authorization: string;
  readonly #acceptor = new WebSocketServer({ ...SOCKET_OPTIONS, noServer: true });
  /** The connections that this member has made. */
  readonly #calls = new Map<MemberId, WebSocket>();
  /** Where each member's last frame came from. A new member must answer before it has peers. */
  readonly #senders = new Map<MemberId, WebSocket>();
  readonly #faults = new Map<MemberId, string>();
  #peers: readonly Peer[] = [];
  #self: Identity | undefined;
  #receive: ((from: MemberId, frame: Uint8Array) => void) | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(server: Server, secret: string) {
    if (!/^[!-~]{16,}$/.test(secret)) throw new Error('the secret needs 16 ASCII characters');
    this.#server = server;
    this.#authorization = `Bearer ${secret}`;
  }

  checkAddress(address: string): void {
    if (/^wss?:\/\/[^#]+$/.test(address) && URL.canParse(address)) return;
    throw new Error('an address is a URL such as wss://host:8443/raft');
  }

  async open(self: Identity, receive: (from: MemberId, frame: Uint8Array) => void): Promise<void> {
    this.#self = self;
    this.#receive = receive;
    this.#server.on('upgrade', this.#accept);
    this.#timer = setInterval(() => this.#callPeers(), RECONNECT_MS);
  }

  setPeers(peers: readonly Peer[]): void {
    for (const { address, id } of this.#peers) {
      if (peers.some((peer) => peer.id === id && peer.address === address)) continue;
      this.#calls.get(id)?.close();
      this.#calls.delete(id);
    }
    this.#peers = peers;
    this.#callPeers();
  }

  send(to: MemberId, parts: readonly Uint8Array[]): boolean {
    const socket = this.#socketOf(to);
    if (socket === undefined || socket.bufferedAmount > MAX_QUEUED_BYTES) return false;
    const frame = Buffer.concat(parts);
    if (frame.length > MAX_FRAME_BYTES) return false;
    socket.send(frame);
    return true;
  }

  reachability(): readonly PeerReach[] {
    return this.#peers.map(({ address, id }) => {
      const connected = this.#socketOf(id) !== undefined;
      return { id, address, connected, fault: connected ? undefined : this.#faults.get(id) };
    });
  }

  async close(): Promise<void> {
    this.#self = undefined;
    this.#receive = undefined;
    clearInterval(this.#timer);
    this.#server.off('upgrade', this.#accept);
    for (const socket of [...this.#calls.values(), ...this.#acceptor.clients]) socket.terminate();
  }

  #socketOf(id: MemberId): WebSocket | undefined {
    const sockets = [this.#calls.get(id), this.#senders.get(id)];
    return sockets.find((socket) => socket?.readyState === WebSocket.OPEN);
  }

  #callPeers(): void {
    const self = this.#self;
    if (self === undefined) return;
    for (const { address, id } of this.#peers.filter((peer) => !this.#calls.has(peer.id))) {
      const call = new URLSearchParams({ from: self.id, to: id, cluster: nameHashOf(self) });
      const headers = { authorization: this.#authorization, 'raft-call': String(call) };
      try {
        const options = { ...SOCKET_OPTIONS, headers, handshakeTimeout: SILENCE_MS };
        this.#calls.set(id, this.#listen(id, new WebSocket(address, options)));
      } catch (error) {
        this.#faults.set(id, String(error));
      }
    }
  }

  readonly #accept = (request: IncomingMessage, socket: Duplex, head: Buffer): void => {
    const { authorization = '', 'raft-call': header } = request.headers;
    const self = this.#self;
    if (self === undefined || header === undefined) {
      // The application may have WebSockets of its own.
      if (this.#server.listenerCount('upgrade') === 1) refuse(socket, '404 Not Found');
      return;
    }
    const { cluster, from, to } = Object.fromEntries(new URLSearchParams(String(header)));
    if (!timingSafeEqual(sha256(authorization), sha256(this.#authorization))) {
      refuse(socket, '401 Unauthorized');
    } else if (!from || to !== self.id || cluster !== nameHashOf(self)) {
      refuse(socket, '421 Misdirected Request');
    } else this.#acceptor.handleUpgrade(request, socket, head, (one) => this.#listen(from, one));
  };

  #listen(id: MemberId, socket: WebSocket): WebSocket {
    // A host that loses its power closes no connection, so only its silence tells.
    let isSilent = false;
    const watchdog = setInterval(() => {
      if (isSilent) socket.terminate();
      else if (socket.readyState === WebSocket.OPEN) socket.ping();
      isSilent = true;
    }, SILENCE_MS);
    socket.on('pong', () => {
      isSilent = false;
    });
    socket.on('message', (frame: Buffer) => {
      isSilent = false;
      this.#senders.set(id, socket);
      setImmediate(() => this.#receive?.(id, frame));
    });
    socket.on('error', ({ message }) => this.#faults.set(id, message));
    return socket.on('close', () => {
      clearInterval(watchdog);
      for (const sockets of [this.#calls, this.#senders]) {
        if (sockets.get(id) === socket) sockets.delete(id);
      }
    });
  }
}

/** A member that is about to join knows only this half of the cluster's id. */
function nameHashOf({ clusterId }: Identity): string {
  return clusterId.slice(0, 8);
}

function refuse(socket: Duplex, status: string): void {
  const response = `HTTP/1.1 ${status}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n`;
  socket.on('error', () => socket.destroy()).end(response, () => socket.destroy());
}

function sha256(text: string): Buffer {
  return createHash('sha256').update(text).digest();
}
