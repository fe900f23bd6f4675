// Receives questions from node:http, Express and other servers that pass on its requests.
import type { IncomingMessage, ServerResponse } from 'node:http';
import { frameError } from '../lib/bytes.ts';
import { errorReply, HttpError, unavailable } from './http-error.ts';
import type { Body, BodyLimits, Incoming, Reply } from './messages.ts';
import { Connections, send } from './node-connection.ts';
import { readStream } from './read-stream.ts';
import { findRoute } from './routes.ts';

/** A request as frameworks leave it. */
interface Handled extends IncomingMessage {
  /** The URL before the path of a mount was taken off. */
  readonly originalUrl?: string;
  /** What a body parser has made of the body. */
  readonly body?: unknown;
}

/** Fits `createServer` of Node.js, and as middleware Express. */
export type NodeHandler = (
  request: IncomingMessage,
  response: ServerResponse,
  next?: (error?: unknown) => void,
) => void;

export function createNodeHandler(
  path: string,
  reply: (incoming: Incoming) => Promise<Reply>,
): NodeHandler {
  const connections = new Connections();
  return (request: Handled, response, next) => {
    const target = findRoute(path, request.url ?? '', request.originalUrl);
    if (target === undefined) {
      if (next === undefined) send(request, response, errorReply(notFound(path)));
      else next();
      return;
    }
    const gone = new AbortController();
    if (response.destroyed) gone.abort();
    const cancel = connections.whenClosing(request, () => {
      send(request, response, errorReply(unavailable('the server is closing')));
      gone.abort();
    });
    const ended = connections.ended(request, response).then(() => {
      cancel();
      if (!response.writableFinished) gone.abort();
    });
    const incoming: Incoming = {
      ...target,
      method: request.method ?? '',
      header: (name) => request.headers[name]?.toString(),
      read: (limits) => readBody(request, limits),
      gone: gone.signal,
      ended,
    };
    reply(incoming)
      .then((ready) => send(request, response, ready))
      // Something in front of this has changed the response. The process must survive that.
      .catch(() => void response.destroy());
  };
}

export function notFound(path: string): HttpError {
  const text = `nothing is here; accepted: ${path}, ${path}/pull, ${path}/push`;
  return new HttpError(404, 'ERR_INVALID_OPTION', text);
}

async function readBody(request: Handled, limits: BodyLimits): Promise<Body> {
  const { 'content-encoding': encoding, 'content-length': length } = request.headers;
  if (!request.readableDidRead && !request.readableEnded) {
    return { bytes: await readStream(request, limits, length), encoding };
  }
  // A body parser, such as express.json(), has read and unpacked the body.
  const { body } = request;
  if (body instanceof Uint8Array) return { bytes: body, encoding: undefined };
  const text = typeof body === 'string' ? body : textOf(body);
  if (text !== undefined) return { bytes: Buffer.from(text), encoding: undefined };
  const reason = 'a body parser has read the question and left nothing in request.body';
  throw new HttpError(500, 'ERR_TRANSPORT', `${reason}: mount HttpCarrier before it`);
}

function textOf(body: unknown): string | undefined {
  try {
    return JSON.stringify(body);
  } catch (cause) {
    throw frameError('the question is nested too deeply', cause);
  }
}
