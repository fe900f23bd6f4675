// An HTTP server on which clients may upgrade their connections.
import type { RequestListener } from 'node:http';
import type { Duplex } from 'node:stream';
import { nodeHttp } from '../../http/common/index.ts';
import { UpgradableRequest } from '../../http/internal.ts';

export class HttpServer extends nodeHttp.Server {
  readonly #upgraded = new Set<Duplex>();

  constructor(handler: RequestListener) {
    super({ IncomingMessage: UpgradableRequest }, handler);
    this.on('upgrade', (_request, socket) => {
      this.#upgraded.add(socket.once('close', () => this.#upgraded.delete(socket)));
    });
  }

  /** Node.js leaves out upgraded ones, and `close` would wait for them. */
  override closeAllConnections(): void {
    super.closeAllConnections();
    for (const socket of this.#upgraded) socket.destroy();
  }
}
