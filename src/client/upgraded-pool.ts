// The upgraded connections to one member. They are opened and tried in the background, so no call
// waits for an upgrade, or fails with one. While none is idle, requests go by `POST`.
import type { ClientRequest } from 'node:http';
import { systemClock } from '../host/index.ts';
import { CALLS_PROTOCOL, type CallsRequest, encodeValue } from '../http/protocol/index.ts';
import { retryDelayMs } from '../lib/retry-delay.ts';
import { type ConnectionOwner, UpgradedConnection } from './upgraded-connection.ts';

/** A program that makes a few requests and ends gains nothing from an upgrade. */
const IGNORED_OFFERS = 4;
const UPGRADE_MS = 5000;
/** A proxy that refuses upgrades will go on doing so. */
const RETRY_DELAYS = { firstMs: 1000, maxMs: 3_600_000 };
/** A firewall may pass the handshake, and then nothing but WebSocket frames. */
const PROBE: CallsRequest = { cluster: '', index: 0, waitMs: 1, session: 0, floor: 0, calls: [] };

export interface PoolParts {
  /** Creates a `GET` for the path of calls, on one of the connections that are kept alive. */
  get(headers: readonly string[], timeoutMs: number): ClientRequest;
  readonly lost: ConnectionOwner['lost'];
}

export class UpgradedPool {
  readonly #parts: PoolParts;
  readonly #owner: ConnectionOwner;
  readonly #all = new Set<UpgradedConnection>();
  /** The last one is used first, so that those that are not needed time out. */
  #idle: UpgradedConnection[] = [];
  #upgrading: ClientRequest | undefined;
  #offers = 0;
  #failures = 0;
  #retryMs = 0;
  #isClosed = false;

  constructor(parts: PoolParts) {
    this.#parts = parts;
    this.#owner = {
      lost: parts.lost,
      idle: (connection) => this.#idle.push(connection),
      closed: (connection) => {
        this.#all.delete(connection);
        this.#idle = this.#idle.filter((other) => other !== connection);
      },
    };
  }

  /** The connection comes back by itself, with the response to the caller's request. */
  take(): UpgradedConnection | undefined {
    return this.#idle.pop();
  }

  /** The response to a `POST` has said that its connection could be upgraded. */
  offered(): void {
    if (++this.#offers <= IGNORED_OFFERS || this.#idle.length > 0) return;
    const isDue = this.#upgrading === undefined && systemClock.now() >= this.#retryMs;
    if (isDue && !this.#isClosed) this.#upgrade();
  }

  closeIdle(): void {
    for (const connection of this.#idle) connection.close();
  }

  close(): void {
    this.#isClosed = true;
    this.#upgrading?.destroy();
    for (const connection of this.#all) connection.close();
  }

  #upgrade(): void {
    const headers = ['connection', 'upgrade', 'upgrade', CALLS_PROTOCOL];
    const request = this.#parts.get(headers, UPGRADE_MS);
    const giveUp = () => void request.destroy();
    this.#upgrading = request;
    // It counts as failed until the probe has been answered.
    this.#failures++;
    request.on('socket', (socket) => socket.unref());
    request.on('error', giveUp).on('timeout', giveUp).on('response', giveUp);
    request.on('upgrade', (response, socket, head) => {
      const isOurs = response.headers.upgrade === CALLS_PROTOCOL && head.length === 0;
      if (!isOurs || this.#isClosed) return void socket.destroy();
      const connection = new UpgradedConnection(socket, this.#owner);
      this.#all.add(connection);
      const worked = () => {
        this.#failures = 0;
        this.#retryMs = 0;
      };
      connection.request(encodeValue(PROBE), UPGRADE_MS).body.then(worked, () => undefined);
      socket.unref();
    });
    request.on('close', () => {
      this.#upgrading = undefined;
      this.#retryMs = systemClock.now() + retryDelayMs(this.#failures, RETRY_DELAYS, Math.random());
    });
    request.end();
  }
}
