// An HTTPS server whose certificate can be renewed without a restart. A handshake takes a
// millisecond or two, and a fleet may connect at once, so only a few begin in each turn.
import type { RequestListener } from 'node:http';
import { Server } from 'node:https';
import type { Socket } from 'node:net';
import type { Clock, Logger } from '../../contracts/index.ts';
import { systemClock } from '../../host/index.ts';
import { UpgradableRequest } from '../../http/internal.ts';
import { Deque } from '../../lib/deque.ts';
import type { ServerCertificate } from '../options/options.ts';

const RELOAD_MS = 1000;
const HANDSHAKES_PER_TURN = 16;
/** The default of `handshakeTimeout`, which begins only with the handshake. */
const SILENT_MS = 120_000;

export class HttpsServer extends Server {
  readonly #sockets = new Set<Socket>();
  /** Their first bytes have arrived. */
  readonly #waiting = new Deque<Socket>();
  readonly #beginHandshake: (socket: Socket) => void;
  #readMs = Number.NEGATIVE_INFINITY;
  #reported = '';

  constructor(
    read: () => ServerCertificate,
    handler: RequestListener,
    { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
  ) {
    super({ ...read(), IncomingMessage: UpgradableRequest }, handler);
    const [begin] = this.listeners('connection');
    this.#beginHandshake = (socket) => begin?.call(this, socket);
    this.removeAllListeners('connection').on('connection', (socket: Socket) => {
      const destroy = () => void socket.destroy();
      this.#sockets.add(socket.once('close', () => this.#sockets.delete(socket)));
      socket.on('error', destroy).setTimeout(SILENT_MS, destroy);
      socket.once('readable', () => {
        if (this.#waiting.length === 0) systemClock.soon(this.#beginSome);
        this.#waiting.push(socket.off('timeout', destroy).setTimeout(0));
      });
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

  readonly #beginSome = (): void => {
    for (let left = HANDSHAKES_PER_TURN; left > 0 && this.#waiting.length > 0; left--) {
      const socket = this.#waiting.shift() as Socket;
      if (socket.destroyed || socket.readableLength === 0) socket.destroy();
      else this.#beginHandshake(socket);
    }
    if (this.#waiting.length > 0) systemClock.soon(this.#beginSome);
  };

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
