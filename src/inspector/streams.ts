// The open event streams, with backpressure: a page that does not read must not use up memory.

import type { ServerResponse } from 'node:http';
import type { Cancel, Clock } from '../contracts/index.ts';
import { outputOf } from '../host/index.ts';
import type { Messages } from './messages.ts';

const MAX_STREAMS = 16;
/** Above this many unread bytes, a page gets only events; above the second limit, it is dropped. */
const MAX_UNREAD_BYTES = 256 * 1024;
const DISCONNECT_BYTES = 1024 * 1024;
/** Proxies close connections on which nothing is sent for a minute or less. */
const PING_MS = 15_000;

export class Streams {
  readonly #clock: Clock;
  readonly #open = new Set<ServerResponse>();
  /** The pages that may see only some namespaces. They get no reports. */
  readonly #restricted = new WeakSet<ServerResponse>();
  #cancel: Cancel = () => undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#ping();
  }

  get isFull(): boolean {
    return this.#open.size >= MAX_STREAMS;
  }

  get isEmpty(): boolean {
    return this.#open.size === 0;
  }

  /** Adds a response whose headers have been written. */
  add(response: ServerResponse, hello: Messages['hello'], isRestricted = false): void {
    if (isRestricted) this.#restricted.add(response);
    this.#open.add(response);
    response.once('close', () => this.#open.delete(response));
    response.write(textOf('hello', hello));
  }

  send<E extends keyof Messages>(event: E, message: Messages[E]): void {
    if (this.isEmpty) return;
    const text = textOf(event, message);
    for (const response of this.#open) {
      if (event === 'report' && this.#restricted.has(response)) continue;
      const unread = response.writableLength;
      if (unread > DISCONNECT_BYTES) response.destroy();
      else if (unread < MAX_UNREAD_BYTES || event === 'happened') response.write(text);
    }
  }

  close(): void {
    this.#cancel();
    for (const response of this.#open) {
      // `end` would wait for the page to read its backlog, and so would `server.close()`.
      if (outputOf(response).writableNeedDrain) response.destroy();
      else response.end();
    }
    this.#open.clear();
  }

  #ping(): void {
    this.#cancel = this.#clock.after(PING_MS, () => this.#ping());
    for (const response of this.#open) response.write(': still here\n\n');
  }
}

/** JSON has no line breaks, so a message is always one line. */
function textOf(event: string, message: unknown): string {
  return `event: ${event}\ndata: ${JSON.stringify(message)}\n\n`;
}
