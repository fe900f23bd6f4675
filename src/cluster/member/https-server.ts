// An HTTPS server whose certificate can be renewed without a restart.
import type { RequestListener } from 'node:http';
import { Server } from 'node:https';
import type { Duplex } from 'node:stream';
import type { Clock, Logger } from '../../contracts/index.ts';
import { UpgradableRequest } from '../../http/internal.ts';
import type { ServerCertificate } from '../options/options.ts';

const RELOAD_MS = 1000;

export class HttpsServer extends Server {
  readonly #sockets = new Set<Duplex>();
  #readMs = Number.NEGATIVE_INFINITY;
  #reported = '';

  constructor(
    read: () => ServerCertificate,
    handler: RequestListener,
    { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
  ) {
    super({ ...read(), IncomingMessage: UpgradableRequest }, handler);
    // This listener runs before the one that begins the handshake.
    this.prependListener('connection', (socket: Duplex) => {
      this.#sockets.add(socket.once('close', () => this.#sockets.delete(socket)));
      if (clock.now() - this.#readMs < RELOAD_MS) return;
      this.#readMs = clock.now();
      this.#reload(read, logger);
    });
  }

  /** Node.js leaves out upgraded ones, and those in a handshake. `close` would wait for them. */
  override closeAllConnections(): void {
    super.closeAllConnections();
    for (const socket of this.#sockets) socket.destroy();
  }

  /** During a renewal, the new certificate may be read together with the old key. */
  #reload(read: () => ServerCertificate, logger: Logger): void {
    try {
      this.setSecureContext(read());
      this.#reported = '';
    } catch (err) {
      if (String(err) !== this.#reported) logger.warn({ err }, 'the old certificate stays in use');
      this.#reported = String(err);
    }
  }
}
