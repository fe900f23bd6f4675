// A request on its way from `cluster.handler` in one process to the member in another.
//
// Its URL, its headers and the facts about its connection travel in one header of a new request.
// The member thus sees what it would have seen itself, and nothing that the caller has sent can
// pass for a call of the process, or for the end of the request.
import type { IncomingHttpHeaders, IncomingMessage, RequestOptions } from 'node:http';
import {
  type CallerConnection,
  connectionOf,
  type FrameworkRequest,
  RELAYED_FROM,
} from '../../http/common/index.ts';

/** Leaves room for the encoding, and for a server that accepts more than the usual 16 KiB. */
export const MAX_HEADER_BYTES: number = 1024 * 1024;

const PATH = '/relayed';
const HEADER = 'coxswain-request';

interface RelayedRequest {
  readonly url: string | undefined;
  readonly originalUrl: string | undefined;
  readonly headers: IncomingHttpHeaders;
  readonly connection: CallerConnection;
  /** A body parser has read the body, and has not kept its bytes. */
  readonly isBodyLost: boolean;
}

/** Returns the body that is to be sent: the stream itself, unless a body parser has read it. */
export function bodyOf(request: FrameworkRequest): FrameworkRequest | Uint8Array | undefined {
  if (!request.readableDidRead && !request.readableEnded) return request;
  return request.body instanceof Uint8Array ? request.body : undefined;
}

/** Call it while the caller is connected: a closed socket has no address, like a trusted one. */
export function describeRequest(request: FrameworkRequest): RequestOptions {
  const { headers, method, originalUrl, url } = request;
  const { encrypted, remoteAddress } = connectionOf(request);
  const connection = { encrypted, remoteAddress };
  const isBodyLost = bodyOf(request) === undefined;
  const relayed: RelayedRequest = { url, originalUrl, headers, connection, isBodyLost };
  return {
    method,
    path: PATH,
    headers: {
      [HEADER]: Buffer.from(JSON.stringify(relayed)).toString('base64'),
      expect: '100-continue',
      'transfer-encoding': 'chunked',
    },
  };
}

/** Turns the request into the original one, and then calls `handle`. Throws if it is not one. */
export function restoreRequest(request: IncomingMessage, handle: () => void): void {
  const json = Buffer.from(String(request.headers[HEADER]), 'base64').toString();
  const { connection, headers, isBodyLost, originalUrl, url }: RelayedRequest = JSON.parse(json);
  Object.assign(request, { url, originalUrl, headers, [RELAYED_FROM]: connection ?? {} });
  if (isBodyLost) request.once('end', handle).resume();
  else handle();
}
