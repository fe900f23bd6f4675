// The open event streams, with backpressure: a page that does not read must not use up memory.

import type { ServerResponse } from 'node:http';
import type { Cancel, Clock } from '../contracts/index.ts';
import { withDeadline } from '../host/index.ts';
import { outputOf } from '../http/common/index.ts';
import type { Messages } from './messages.ts';

const MAX_STREAMS = 16;
/** Above this many unread bytes, a page gets only events; above the second limit, it is dropped. */
const MAX_UNREAD_BYTES = 256 * 1024;
const DISCONNECT_BYTES = 1024 * 1024;
/** Proxies close connections on which nothing is sent for a minute or less. */
const PING_MS = 15_000;
/** A visitor's access is checked again after this time, and the check may take as long. */
const RECHECK_MS = 5000;

/** What the visitor of a page may see. */
export interface VisitorAccess {
  /** True if the page may see only some namespaces. It gets no reports. */
  readonly isRestricted: boolean;
  /** Resolves with false if the visitor has lost some of the access that the stream began with. */
  readonly isStillAllowed: () => Promise<boolean>;
}

export class Streams {
  readonly #clock: Clock;
  readonly #open = new Map<ServerResponse, VisitorAccess>();
  #cancel: Cancel = () => undefined;
  #cancelRecheck: Cancel | undefined;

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
  add(response: ServerResponse, hello: Messages['hello'], access: VisitorAccess): void {
    this.#open.set(response, access);
    this.#cancelRecheck ??= this.#clock.after(RECHECK_MS, () => this.#recheck());
    response.once('close', () => this.#open.delete(response));
    response.write(textOf('hello', hello));
  }

  send<E extends keyof Messages>(event: E, message: Messages[E]): void {
    if (this.isEmpty) return;
    const text = textOf(event, message);
    for (const [response, { isRestricted }] of this.#open) {
      if (event === 'report' && isRestricted) continue;
      const unread = response.writableLength;
      if (unread > DISCONNECT_BYTES) response.destroy();
      else if (unread < MAX_UNREAD_BYTES || event === 'happened') response.write(text);
    }
  }

  close(): void {
    this.#cancel();
    this.#cancelRecheck?.();
    for (const response of this.#open.keys()) this.#end(response);
  }

  #end(response: ServerResponse): void {
    if (!this.#open.delete(response)) return;
    // `end` would wait for the page to read its backlog, and so would `server.close()`.
    if (outputOf(response).writableNeedDrain) response.destroy();
    else response.end();
  }

  /** A check that fails or hangs ends the stream too. The page then asks again, and learns why. */
  #recheck(): void {
    const clock = this.#clock;
    this.#cancelRecheck = this.isEmpty ? undefined : clock.after(RECHECK_MS, () => this.#recheck());
    const deadline = { clock, ms: RECHECK_MS, late: () => new Error('the access check hangs') };
    for (const [response, { isStillAllowed }] of this.#open) {
      const end = () => this.#end(response);
      withDeadline(deadline, isStillAllowed).then((isAllowed) => isAllowed || end(), end);
    }
  }

  #ping(): void {
    this.#cancel = this.#clock.after(PING_MS, () => this.#ping());
    for (const response of this.#open.keys()) response.write(': still here\n\n');
  }
}

/** JSON has no line breaks, so a message is always one line. */
function textOf(event: string, message: unknown): string {
  return `event: ${event}\ndata: ${JSON.stringify(message)}\n\n`;
}
