// An HTTP client that uses node:http and node:https, with keep-alive connections.

import type { ClientRequest, IncomingMessage } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import { lookupOptions, systemClock } from '../host/index.ts';
import { type HttpHeaders, nodeHttp, readStream } from '../http/common/index.ts';
import type { HttpClient, IncomingResponse } from './messages.ts';
import type { HttpCarrierOptions } from './options.ts';
import { trustingContext } from './trusting-context.ts';

/** A later reset has another cause, such as a proxy's idle timeout, and must be reported. */
const STALE_MS = 400;

export class NodeHttpClient implements HttpClient {
  readonly #http = new nodeHttp.Agent({ keepAlive: true, ...lookupOptions() });
  readonly #https: HttpsAgent;

  constructor(ca?: HttpCarrierOptions['ca']) {
    const trust = ca === undefined ? {} : { secureContext: trustingContext(ca) };
    this.#https = new HttpsAgent({ keepAlive: true, ...lookupOptions(), ...trust });
  }

  async post(
    url: URL,
    headers: HttpHeaders,
    body: Uint8Array,
    signal: AbortSignal,
  ): Promise<IncomingResponse> {
    for (;;) {
      const request = this.#request(url, headers, signal);
      const startMs = systemClock.now();
      try {
        const response = await send(request, body);
        // Behind a TCP load balancer, only a new connection leaves a member that fails.
        if (response.statusCode !== 200) request.shouldKeepAlive = false;
        return toIncomingResponse(response);
      } catch (error) {
        // The server may close an idle connection just as a request is sent. It has then not seen
        // the request, and requests are idempotent. The loop ends once a new connection is used.
        const isStale = request.reusedSocket && systemClock.now() - startMs < STALE_MS;
        if (!isStale || !isReset(error)) throw error;
      }
    }
  }

  close(): void {
    this.#http.destroy();
    this.#https.destroy();
  }

  #request(url: URL, headers: HttpHeaders, signal: AbortSignal): ClientRequest {
    const options = { method: 'POST', headers: { 'accept-encoding': 'br', ...headers }, signal };
    return url.protocol === 'https:'
      ? httpsRequest(url, { ...options, agent: this.#https })
      : nodeHttp.request(url, { ...options, agent: this.#http });
  }
}

function send(request: ClientRequest, body: Uint8Array): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    request.once('response', resolve);
    // This listener stays: sending can still fail after the response has started.
    request.on('error', reject);
    request.end(body);
  });
}

function toIncomingResponse(response: IncomingMessage): IncomingResponse {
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
