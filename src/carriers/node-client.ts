// Calls other sites with node:http and node:https, over connections that stay open.
import {
  type ClientRequest,
  Agent as HttpAgent,
  request as httpRequest,
  type IncomingMessage,
} from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import { systemClock } from '../host/index.ts';
import type { Answer, Caller, Headers } from './messages.ts';
import { readStream } from './read-stream.ts';

/** A later reset has another cause, such as a proxy's idle limit, which the caller must learn. */
const STALE_MS = 400;

export class NodeCaller implements Caller {
  readonly #http = new HttpAgent({ keepAlive: true });
  readonly #https = new HttpsAgent({ keepAlive: true });

  async post(url: URL, headers: Headers, body: Uint8Array, signal: AbortSignal): Promise<Answer> {
    for (;;) {
      const request = this.#request(url, headers, signal);
      const startMs = systemClock.now();
      try {
        return answerOf(await send(request, body));
      } catch (error) {
        // The other side closes idle connections, perhaps just as a question leaves. It has then
        // not been heard, and questions may be repeated. A new connection ends this loop.
        const isStale = request.reusedSocket && systemClock.now() - startMs < STALE_MS;
        if (!isStale || !isReset(error)) throw error;
      }
    }
  }

  close(): void {
    this.#http.destroy();
    this.#https.destroy();
  }

  #request(url: URL, headers: Headers, signal: AbortSignal): ClientRequest {
    const options = { method: 'POST', headers: { 'accept-encoding': 'br', ...headers }, signal };
    return url.protocol === 'https:'
      ? httpsRequest(url, { ...options, agent: this.#https })
      : httpRequest(url, { ...options, agent: this.#http });
  }
}

function send(request: ClientRequest, body: Uint8Array): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    request.once('response', resolve);
    // It stays: sending may also fail after the answer has begun.
    request.on('error', reject);
    request.end(body);
  });
}

function answerOf(response: IncomingMessage): Answer {
  const { headers, statusCode: status = 0 } = response;
  return {
    status,
    header: (name) => headers[name]?.toString(),
    read: async (maxBytes) => {
      try {
        const bytes = await readStream(response, { maxBytes }, headers['content-length']);
        return { bytes, encoding: headers['content-encoding'] };
      } catch (error) {
        response.destroy();
        throw error;
      }
    },
  };
}

function isReset(error: unknown): boolean {
  return (
    error instanceof Error && 'code' in error && /^(?:ECONNRESET|EPIPE)$/.test(`${error.code}`)
  );
}
