// A proxy between every two members. TCP loses no bytes of a connection: a cut delays them until it
// heals, a reset ends the connection, and a silenced connection never carries anything again,
// although neither side is told.
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import type { MemberId } from '../../src/index.ts';
import { type Trouble, Way } from './way.ts';

interface Connection {
  readonly between: readonly [MemberId, MemberId];
  readonly sockets: readonly [Socket, Socket];
  isSilent: boolean;
}

export class Network {
  readonly #ids: readonly MemberId[];
  readonly #portOf: (id: MemberId) => number | undefined;
  readonly #ways = new Map<string, Way>();
  readonly #servers: Server[] = [];
  readonly #connections = new Set<Connection>();
  /** Calls are refused between these members, or between the only one and all others. */
  #refused: readonly MemberId[] | undefined;

  /** `portOf` returns the port on which a member listens; undefined while it does not. */
  constructor(ids: readonly MemberId[], portOf: (id: MemberId) => number | undefined) {
    this.#ids = ids;
    this.#portOf = portOf;
  }

  /** Returns the addresses at which `from` reaches each of the others. */
  async open(from: MemberId): Promise<Readonly<Record<MemberId, string>>> {
    const routes: Record<MemberId, string> = {};
    for (const to of this.#ids.filter((id) => id !== from)) {
      const server = createServer((caller) => this.#carry(caller, from, to));
      server.listen(0, '127.0.0.1');
      await once(server, 'listening');
      this.#servers.push(server);
      routes[to] = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    }
    return routes;
  }

  trouble(from: MemberId, to: MemberId, trouble: Trouble): void {
    this.#wayOf(from, to).trouble = trouble;
  }

  /** Resets all connections of a member. */
  reset(id: MemberId): void {
    for (const { sockets } of this.#connectionsOf(id)) {
      for (const socket of sockets) socket.resetAndDestroy();
    }
  }

  /** Resets the connections of a member, or only that with `other`, and refuses new ones. */
  refuse(id: MemberId, other?: MemberId): void {
    this.#refused = other === undefined ? [id] : [id, other];
    for (const { between, sockets } of this.#connections) {
      if (this.#isRefused(between)) for (const socket of sockets) socket.resetAndDestroy();
    }
  }

  /** Ends the refusal. */
  accept(): void {
    this.#refused = undefined;
  }

  silence(id: MemberId): void {
    for (const connection of this.#connectionsOf(id)) connection.isSilent = true;
  }

  close(): void {
    for (const server of this.#servers) server.close();
    for (const { sockets } of this.#connections) for (const socket of sockets) socket.destroy();
  }

  #isRefused(between: readonly MemberId[]): boolean {
    return this.#refused?.every((id) => between.includes(id)) ?? false;
  }

  #connectionsOf(id: MemberId): readonly Connection[] {
    return [...this.#connections].filter(({ between }) => between.includes(id));
  }

  #wayOf(from: MemberId, to: MemberId): Way {
    const name = JSON.stringify([from, to]);
    const way = this.#ways.get(name) ?? new Way();
    this.#ways.set(name, way);
    return way;
  }

  #carry(caller: Socket, from: MemberId, to: MemberId): void {
    caller.on('error', () => undefined);
    const port = this.#portOf(to);
    if (port === undefined || this.#isRefused([from, to])) return void caller.resetAndDestroy();
    const callee = connect(port, '127.0.0.1');
    callee.on('error', () => undefined);
    const sockets = [caller, callee] as const;
    for (const socket of sockets) socket.setNoDelay();
    const connection: Connection = { between: [from, to], sockets, isSilent: false };
    this.#connections.add(connection);
    const ended = [
      pump(caller, callee, this.#wayOf(from, to), connection),
      pump(callee, caller, this.#wayOf(to, from), connection),
    ];
    void Promise.all(ended).then(() => this.#connections.delete(connection));
  }
}

async function pump(from: Socket, to: Socket, way: Way, connection: Connection): Promise<void> {
  try {
    for await (const chunk of from as AsyncIterable<Buffer>) {
      for (let at = 0; at < chunk.length; ) {
        const count = await way.pass(chunk.length - at);
        if (!connection.isSilent) await write(to, chunk.subarray(at, at + count));
        at += count;
      }
    }
    await way.pass(0);
  } catch {
    // One side was reset, so the other one is reset, too.
  }
  if (!connection.isSilent) to.destroySoon();
}

async function write(to: Socket, bytes: Uint8Array): Promise<void> {
  if (to.write(bytes) || to.destroyed) return;
  await new Promise<void>((resolve) => {
    const go = () => {
      to.off('drain', go).off('close', go);
      resolve();
    };
    to.on('drain', go).on('close', go);
  });
}
