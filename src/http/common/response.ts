// Responses and their common headers, for `node:http` and the `node:http2` compatibility API.
import type { ServerResponse } from 'node:http';

export type HttpHeaders = Readonly<Record<string, string>>;

export interface OutgoingResponse {
  readonly status: number;
  readonly headers: HttpHeaders;
  readonly body: Uint8Array;
}

/** Returns the response's own headers, plus those that every response has. */
export function headersOf({ body, headers, status }: OutgoingResponse): HttpHeaders {
  return {
    // A cache would take the length in a 304 for that of the stored body (RFC 9110, 8.6).
    ...(status !== 304 && { 'content-length': String(body.length) }),
    'cache-control': 'no-store',
    // Otherwise a browser might sniff the type, and render the body as a page.
    'x-content-type-options': 'nosniff',
    ...headers,
  };
}

/**
 * Returns the object that knows whether a response is closed or congested: in HTTP/2, its stream.
 */
export function outputOf(
  response: ServerResponse,
): Pick<ServerResponse, 'destroyed' | 'writableNeedDrain'> {
  return (response as { readonly stream?: ServerResponse }).stream ?? response;
}

/** True if the client has disconnected, or the host has already responded. */
export function isOver(response: ServerResponse): boolean {
  return outputOf(response).destroyed || response.headersSent;
}
