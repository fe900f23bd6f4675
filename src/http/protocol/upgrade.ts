// Calls over a connection that has left HTTP by an upgrade (RFC 9110, §7.8). For a single call, the
// headers and streams of `node:http` cost more than the call itself.
//
// The connection carries the bodies of `POST /v1/calls` and of its responses, each with a message
// header. As in HTTP/1.1, a client sends the next request only when it has the last response.
import type { Writable } from 'node:stream';
import { HEADER_BYTES, writeHeader } from '../../encoding/framing/index.ts';

/** The value of the header `upgrade`. A web page cannot ask for it. */
export const CALLS_PROTOCOL = 'coxswain-calls/1';
/**
 * A client's value of the header `connection`, which a proxy replaces (RFC 9110, §7.6.1). A member
 * offers the upgrade only if it arrives intact. Otherwise a proxy could no longer log, limit or
 * balance the requests, and would wait for ever for the connection when it stops or reloads.
 */
export const DIRECT_CONNECTION = 'keep-alive, coxswain-direct';

/** The body is a `CallsRequest`. */
export const REQUEST = 1;
/** The body is a `CallsResponse`. */
export const RESPONSE = 2;
/** The body is the error of the whole request. It is the last message of its connection. */
export const REFUSAL = 3;

/** Copying a body of up to this length costs less than a second write. */
const COPIED_BYTES = 64 * 1024;

/** Calls `written` when the message has left the process, or never will. */
export function sendMessage(
  socket: Writable,
  kind: number,
  body: Uint8Array,
  written?: () => void,
): void {
  const isCopied = body.length <= COPIED_BYTES;
  const head = Buffer.allocUnsafe(HEADER_BYTES + (isCopied ? body.length : 0));
  writeHeader(head, kind, body.length);
  if (isCopied) head.set(body, HEADER_BYTES);
  else socket.write(head);
  socket.write(isCopied ? head : body, written);
}

/** A response has this header if the member sends `102 Processing` while a request is arriving. */
export const PROGRESS_HEADER = 'coxswain-progress';
