// Receives questions from servers that pass a `Request` and expect a `Response`.
import { systemClock } from '../host/index.ts';
import { errorReply, HttpError } from './http-error.ts';
import { type BodyLimits, headersOf, type Incoming, type Reply } from './messages.ts';
import { notFound } from './node-handler.ts';
import { readWebStream } from './read-stream.ts';
import { findRoute } from './routes.ts';

/**
 * A `Request` does not tell that its server is closing, and long polling would keep a connection
 * busy for ever. So a request that lasts from one such period into the next ends its connection.
 */
const CONNECTION_MS = 10_000;

export async function answerFetch(
  path: string,
  request: Request,
  reply: (incoming: Incoming) => Promise<Reply>,
): Promise<Response> {
  const { pathname, search } = new URL(request.url);
  const target = findRoute(path, pathname + search, undefined);
  if (target === undefined) return responseOf(errorReply(notFound(path)));
  const header = (name: string) => request.headers.get(name) ?? undefined;
  const read = async (limits: BodyLimits) => {
    if (request.bodyUsed) {
      const text = 'something else has read the question: pass the request on as it arrived';
      throw new HttpError(500, 'ERR_TRANSPORT', text);
    }
    const bytes = await readWebStream(request.body, limits, header('content-length'));
    return { bytes, encoding: header('content-encoding') };
  };
  const { method, signal: gone } = request;
  const period = periodNow();
  let end = (): void => undefined;
  const ended = new Promise<void>((resolve) => {
    end = resolve;
  });
  const ready = await reply({ ...target, method, header, read, gone, ended });
  end();
  if (periodNow() === period) return responseOf(ready);
  return responseOf({ ...ready, headers: { ...ready.headers, connection: 'close' } });
}

function periodNow(): number {
  return Math.floor(systemClock.now() / CONNECTION_MS);
}

function responseOf(reply: Reply): Response {
  return new Response(reply.body, { status: reply.status, headers: headersOf(reply) });
}
