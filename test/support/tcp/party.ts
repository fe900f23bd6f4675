// Members over real sockets, and callers that are controlled byte by byte.
import { connect, type Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Identity, Logger } from 'coxswain';
import { TcpTransport, type TcpTransportOptions } from 'coxswain/tcp';
import { onTestFinished } from 'vitest';
import { parseAddress } from '../../../src/host/socket-address.ts';
import { decodeRefusal, KINDS } from '../../../src/tcp/messages.ts';
import { freePort, identity } from './members.ts';

export class Party {
  readonly id: string;
  readonly address: string;
  readonly transport: TcpTransport;
  /** The received frames as text, each after the id of its sender. */
  readonly heard: string[] = [];
  readonly logged: string[] = [];

  constructor(id: string, address: string, options: TcpTransportOptions) {
    this.id = id;
    this.address = address;
    const log = (fields: object, message: string) => {
      this.logged.push(`${message}: ${JSON.stringify(fields)}`);
    };
    const logger: Logger = { debug: log, info: log, warn: log, error: log };
    // A `Stranger` speaks plain text.
    const insecure = (options.secret ?? options.tls) === undefined;
    this.transport = new TcpTransport({ insecure, logger, reconnectMs: [1, 20], ...options });
    onTestFinished(() => this.transport.close());
  }

  open(more: Partial<Identity> = {}): Promise<void> {
    return this.transport.open({ ...identity(this.id, this.address), ...more }, (from, frame) => {
      this.heard.push(`${from}: ${Buffer.from(frame)}`);
    });
  }

  /** Names these as its peers. */
  knows(...parties: readonly Pick<Party, 'address' | 'id'>[]): this {
    this.transport.setPeers(parties.map(({ address, id }) => ({ id, address })));
    return this;
  }

  send(to: string, text: string): boolean {
    return this.transport.send(to, [Buffer.from(text)], 'control');
  }

  isConnectedTo(id: string): boolean {
    return this.transport.peers().some((peer) => peer.id === id && peer.connected);
  }

  faultOf(id: string): string | undefined {
    return this.transport.peers().find((peer) => peer.id === id)?.fault;
  }

  /** Sends until the frame arrives, as it may be lost with a connection. */
  async reaches(other: Party, text: string): Promise<void> {
    let turns = 0;
    await until(() => {
      if (turns++ % 100 === 0) this.send(other.id, text);
      return other.heard.includes(`${this.id}: ${text}`);
    });
  }
}

export async function openParty(
  id: string,
  options: TcpTransportOptions = {},
  more: Partial<Identity> = {},
): Promise<Party> {
  const party = new Party(id, `127.0.0.1:${await freePort()}`, options);
  await party.open(more);
  return party;
}

/** Waits without a timer. If it waits in vain, the time limit of the test ends it. */
export async function until(isSo: () => boolean): Promise<void> {
  while (!isSo()) await nextTurn();
}

/** Calls a member, and sends whatever the test wants. */
export class Stranger {
  readonly socket: Socket;
  isClosed = false;
  #said = Buffer.alloc(0);

  constructor(address: string) {
    this.socket = connect(parseAddress('address', address));
    this.socket.on('error', () => undefined);
    this.socket.on('close', () => {
      this.isClosed = true;
    });
    this.socket.on('data', (bytes) => {
      this.#said = Buffer.concat([this.#said, bytes]);
    });
    onTestFinished(() => void this.socket.destroy());
  }

  say(...messages: readonly Uint8Array[]): this {
    for (const message of messages) this.socket.write(message);
    return this;
  }

  /** The kind of the first answer. */
  get answer(): number | undefined {
    return this.#said[4];
  }

  get refusal(): string | undefined {
    return this.answer === KINDS.refusal ? decodeRefusal(this.#said.subarray(5)) : undefined;
  }
}
