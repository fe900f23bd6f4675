// The adapter for servers with the Fetch API, which pass a `Request` and expect a `Response`.
import { systemClock } from '../host/index.ts';
import {
  type BodyLimits,
  HttpError,
  headersOf,
  type OutgoingResponse,
  readWebStream,
} from '../http/common/index.ts';
import { errorResponse } from './http-error.ts';
import type { IncomingRequest } from './messages.ts';
import { notFound } from './node-handler.ts';
import { findRoute } from './routes.ts';

/**
 * A `Request` does not reveal that its server is closing, and long polling would keep a connection
 * busy for ever. So time is divided into periods of this length, and a request that spans two of
 * them gets `connection: close`.
 */
const CONNECTION_MS = 10_000;

export async function handleFetch(
  path: string,
  request: Request,
  respond: (incoming: IncomingRequest) => Promise<OutgoingResponse>,
): Promise<Response> {
  const { pathname, search } = new URL(request.url);
  const target = findRoute(path, pathname + search, undefined);
  if (target === undefined) return responseOf(errorResponse(notFound(path)));
  const header = (name: string) => request.headers.get(name) ?? undefined;
  const read = async (limits: BodyLimits) => {
    if (request.bodyUsed) {
      const text = 'the request body was already read: pass the request on unread';
      throw new HttpError(500, 'ERR_TRANSPORT', text);
    }
    const bytes = await readWebStream(request.body, limits, header('content-length'));
    return { bytes, encoding: header('content-encoding') };
  };
  const { method, signal: gone } = request;
  const period = periodNow();
  const { promise: ended, resolve: end } = Promise.withResolvers<void>();
  const response = await respond({ ...target, method, header, read, gone, ended });
  end();
  if (periodNow() === period) return responseOf(response);
  return responseOf({ ...response, headers: { ...response.headers, connection: 'close' } });
}

function periodNow(): number {
  return Math.floor(systemClock.now() / CONNECTION_MS);
}

function responseOf(response: OutgoingResponse): Response {
  return new Response(response.body, { status: response.status, headers: headersOf(response) });
}
