// Hides the few differences between the requests and responses of `node:http` and those of the
// `node:http2` compatibility API.
import type { ServerResponse } from 'node:http';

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
