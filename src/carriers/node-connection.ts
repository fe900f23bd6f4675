// Looks after the connection of a request in a server of Node.js: it lets a closing server close,
// stops reading a body that was refused, and gives up on a caller that does not read its answer.
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Cancel } from '../contracts/index.ts';
import { backgroundClock, whenAborted } from '../host/index.ts';
import { headersOf, type Reply } from './messages.ts';

/** A server has no event for the beginning of `close`, so a request that waits looks this often. */
const LOOK_MS = 1000;
/** The rest of a body up to this length is read and dropped, which keeps the connection usable. */
const SHORT_BYTES = 64 * 1024;
/** The time for a caller that is still sending to read its refusal, before a reset discards it. */
const LINGER_MS = 1000;
const UNREAD_MS = 60_000;

interface Server {
  readonly listening?: boolean;
}

export class Connections {
  /** A server that only gets its sockets from another one never listens, and is not closing. */
  readonly #listeners = new WeakSet<Server>();
  readonly #closed = new WeakMap<object, AbortSignal>();

  /** Calls `callback` when the server of this request is found to be closing. */
  whenClosing(request: IncomingMessage, callback: () => void): Cancel {
    const server = serverOf(request);
    if (server?.listening === true) this.#listeners.add(server);
    if (server === undefined || !this.#listeners.has(server)) return () => undefined;
    const look = () => {
      if (server.listening === true) cancel = backgroundClock.after(LOOK_MS, look);
      else callback();
    };
    let cancel = backgroundClock.after(LOOK_MS, look);
    return () => cancel();
  }

  /** Resolves when the response was sent, or its connection is gone. */
  ended({ socket }: IncomingMessage, response: ServerResponse): Promise<void> {
    return new Promise((resolve) => {
      if (response.destroyed) return resolve();
      // A response that waits behind another one has no socket yet, and never hears of its end.
      const leave = whenAborted(response.socket ? undefined : this.#closedOf(socket), resolve);
      response.once('close', () => {
        leave();
        resolve();
      });
    });
  }

  #closedOf(socket: IncomingMessage['socket'] | undefined): AbortSignal | undefined {
    if (typeof socket?.once !== 'function') return undefined;
    if (!this.#closed.has(socket)) {
      const closed = new AbortController();
      if (socket.destroyed) closed.abort();
      else socket.once('close', () => closed.abort());
      this.#closed.set(socket, closed.signal);
    }
    return this.#closed.get(socket);
  }
}

export function send(request: IncomingMessage, response: ServerResponse, reply: Reply): void {
  // A time limit of the host's framework may have answered already.
  if (response.destroyed || response.headersSent) return;
  const { connection, ...headers } = headersOf(reply);
  const isUnread = hasLongRest(request);
  const isLast = connection === 'close' || serverOf(request)?.listening === false;
  const isHttp2 = request.httpVersionMajor === 2;
  const closes = (isLast || isUnread) && !isHttp2;
  response.writeHead(reply.status, closes ? { ...headers, connection: 'close' } : headers);
  if (isLast && isHttp2) sessionOf(request)?.close();
  if (reply.body.length > SHORT_BYTES) response.setTimeout?.(UNREAD_MS, () => response.destroy());
  if (!isUnread) return void response.end(reply.body);
  // The reply is complete by its length. Ending it would make Node.js read the rest of the body.
  request.pause();
  response.write(reply.body);
  const cancel = backgroundClock.after(LINGER_MS, () => response.end(() => request.destroy()));
  response.once('close', cancel);
}

function hasLongRest({ complete, headers, method, readableEnded }: IncomingMessage): boolean {
  if (complete || readableEnded) return false;
  const { 'content-length': length, 'transfer-encoding': encoding } = headers;
  if (length !== undefined) return Number(length) > SHORT_BYTES;
  return encoding !== undefined || method === 'POST';
}

function serverOf({ socket }: IncomingMessage): Server | undefined {
  return (socket as { readonly server?: Server } | undefined)?.server ?? undefined;
}

function sessionOf(request: IncomingMessage): { close(): void } | undefined {
  return (request as { readonly stream?: { readonly session?: { close(): void } } }).stream
    ?.session;
}
