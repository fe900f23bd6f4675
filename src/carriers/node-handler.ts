// The adapter for node:http, Express and other servers that pass on Node.js requests.
import {
  type BodyLimits,
  Connections,
  type FrameworkRequest,
  HttpError,
  type NodeHandler,
  type OutgoingResponse,
  readStream,
  sendResponse,
  unavailable,
} from '../http/common/index.ts';
import { frameError } from '../lib/bytes.ts';
import { errorResponse } from './http-error.ts';
import type { EncodedBody, IncomingRequest } from './messages.ts';
import { findRoute } from './routes.ts';

export function createNodeHandler(
  path: string,
  respond: (incoming: IncomingRequest) => Promise<OutgoingResponse>,
): NodeHandler {
  const connections = new Connections();
  return (request: FrameworkRequest, response, next) => {
    const target = findRoute(path, request.url ?? '', request.originalUrl);
    if (target === undefined) {
      if (next === undefined) sendResponse(request, response, errorResponse(notFound(path)));
      else next();
      return;
    }
    const gone = new AbortController();
    if (response.destroyed) gone.abort();
    const cancel = connections.whenClosing(request, () => {
      sendResponse(request, response, errorResponse(unavailable('the server is closing')));
      gone.abort();
    });
    const ended = connections.ended(request, response).then(() => {
      cancel();
      if (!response.writableFinished) gone.abort();
    });
    const incoming: IncomingRequest = {
      ...target,
      method: request.method ?? '',
      header: (name) => request.headers[name]?.toString(),
      read: (limits) => readBody(request, limits),
      gone: gone.signal,
      ended,
    };
    respond(incoming)
      .then((outgoing) => sendResponse(request, response, outgoing))
      // Earlier middleware has changed the response. That must not crash the process.
      .catch(() => void response.destroy());
  };
}

export function notFound(path: string): HttpError {
  const text = `unknown path; accepted: ${path}, ${path}/pull, ${path}/push`;
  return new HttpError(404, 'ERR_INVALID_OPTION', text);
}

async function readBody(request: FrameworkRequest, limits: BodyLimits): Promise<EncodedBody> {
  const { 'content-encoding': encoding, 'content-length': length } = request.headers;
  if (!request.readableDidRead && !request.readableEnded) {
    return { bytes: await readStream(request, limits, length), encoding };
  }
  // A body parser, such as express.json(), has read and decompressed the body.
  const { body } = request;
  if (body instanceof Uint8Array) return { bytes: body, encoding: undefined };
  const text = typeof body === 'string' ? body : textOf(body);
  if (text !== undefined) return { bytes: Buffer.from(text), encoding: undefined };
  const reason = 'a body parser has read the request and left nothing in request.body';
  throw new HttpError(500, 'ERR_TRANSPORT', `${reason}: mount HttpCarrier before it`);
}

function textOf(body: unknown): string | undefined {
  try {
    return JSON.stringify(body);
  } catch (cause) {
    throw frameError('the request is nested too deeply', cause);
  }
}
