// JSON responses, and the status of each error.
import type { IncomingMessage } from 'node:http';
import type { ErrorCode } from '../errors.ts';
import {
  HttpError,
  type HttpHeaders,
  headersOf,
  nodeHttp,
  type OutgoingResponse,
} from './common/index.ts';
import { encodeError, type WireError } from './protocol/index.ts';

const STATUSES: Readonly<Partial<Record<ErrorCode, number>>> = {
  ERR_INVALID_OPTION: 400,
  ERR_FRAME: 400,
  ERR_INVALID_INPUT: 400,
  ERR_COMMAND_ENCODING: 400,
  ERR_ACCESS_DENIED: 403,
  ERR_CONDITION: 409,
  ERR_IDENTITY_TAKEN: 409,
  ERR_MEMBERS_CHANGED: 409,
  ERR_COMPACTED: 410,
  ERR_RESULT_LOST: 410,
  ERR_COMMAND_TOO_LARGE: 413,
  ERR_QUEUE_FULL: 429,
  ERR_CLOSED: 503,
  ERR_DISK_FULL: 507,
  ERR_QUOTA_EXCEEDED: 507,
};

export function jsonResponse(json: string, status = 200, more: HttpHeaders = {}): OutgoingResponse {
  const headers = { 'content-type': 'application/json', ...more };
  return { status, headers, body: Buffer.from(`${json}\n`) };
}

/** The error of a whole request. Every error that may follow a proposal has an outcome. */
export function requestError(thrown: unknown): WireError {
  const error = encodeError(thrown);
  return { ...error, outcome: error.outcome ?? 'not-applied' };
}

export function errorResponse(thrown: unknown): OutgoingResponse {
  const error = requestError(thrown);
  const json = JSON.stringify({ error });
  const usual = { status: STATUSES[error.code] ?? (error.retryable ? 503 : 500), headers: {} };
  const { headers, status } = thrown instanceof HttpError ? thrown : usual;
  return jsonResponse(json, status, status === 429 ? { 'retry-after': '1', ...headers } : headers);
}

/**
 * Answers a request whose socket Node.js has handed over for an upgrade. If it were only closed, a
 * proxy would count this member as down, for all clients.
 */
export function refuseUpgrade({ socket }: IncomingMessage, thrown: unknown): void {
  const outgoing = errorResponse(thrown);
  const { body, status } = outgoing;
  const headers = Object.entries({ ...headersOf(outgoing), connection: 'close' });
  const lines = headers.map(([name, value]) => `${name}: ${value}\r\n`).join('');
  const destroy = () => void socket.destroy();
  socket
    .on('error', destroy)
    .write(`HTTP/1.1 ${status} ${nodeHttp.STATUS_CODES[status]}\r\n${lines}\r\n`);
  socket.end(body, destroy);
}
