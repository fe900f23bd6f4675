// One copy of a service: an HTTP server that registers itself. Copy this into your own program.
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout } from 'node:timers/promises';
import { type Registration, ServiceRegistry, type ServiceRegistryOptions } from 'coxswain/services';

const WORK_MS = 5;
/** A node that has died is gone from all lists after this time. The default is 15 s. */
const TTL_MS = 1500;

export class StockNode {
  readonly #server: Server;
  readonly #registration: Registration;

  static async start(
    id: string,
    member: Pick<ServiceRegistryOptions, 'proposer' | 'machine'>,
    port = 0,
  ): Promise<StockNode> {
    const server = createServer(async (_request, response) => {
      await setTimeout(WORK_MS);
      response.end(id);
    });
    await once(server.listen(port, '127.0.0.1'), 'listening');
    const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const registry = new ServiceRegistry({ ...member, ttlMs: TTL_MS });
    return new StockNode(server, await registry.register({ service: 'stock', id, address }));
  }

  private constructor(server: Server, registration: Registration) {
    this.#server = server;
    this.#registration = registration;
  }

  get address(): string {
    return this.#registration.node.address;
  }

  /** What a program does when it is told to stop: no new calls, the last answers, and then out. */
  async stop(): Promise<void> {
    // In an outage, clients cannot be told, and the server has to stop anyway.
    await this.#registration.drain().catch(() => undefined);
    await setTimeout(10 * WORK_MS);
    await this.#registration.deregister();
    this.#server.close();
    this.#server.closeIdleConnections();
  }

  /** Ends every connection at once, as the end of a process does. Nobody is told. */
  die(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }
}
