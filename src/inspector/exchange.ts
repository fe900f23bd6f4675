// Requests and responses of `node:http` and of the compatibility API of `node:http2`, which differ
// in a few places.
import type { IncomingMessage, ServerResponse } from 'node:http';

/** HTTP/2 has `:authority` in place of `host`. HTTP/1 refuses a header of that name. */
export function hostOf({ headers }: IncomingMessage): string | undefined {
  const authority = headers[':authority'];
  return typeof authority === 'string' ? authority : headers.host;
}

/** What knows whether a response is closed or congested. In HTTP/2, only its stream does. */
export function outputOf(
  response: ServerResponse,
): Pick<ServerResponse, 'destroyed' | 'writableNeedDrain'> {
  return (response as { readonly stream?: ServerResponse }).stream ?? response;
}

/** True if the client has left, or the host has answered it. */
export function isOver(response: ServerResponse): boolean {
  return outputOf(response).destroyed || response.headersSent;
}
