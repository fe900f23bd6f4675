// Error responses: the status gives the kind of error, and the body is JSON. `errorResponse`
// encodes an error, and `readError` decodes it.

import { CoxswainError, type ErrorCode } from '../errors.ts';
import { HttpError, type OutgoingResponse } from '../http/common/index.ts';
import { isPlainObject } from '../lib/check-arguments.ts';
import { clip } from '../lib/clip.ts';

/** A site's errors are short. A proxy's error page may be long, and is of no use. */
export const MAX_ERROR_BYTES: number = 64 * 1024;
/** A message may quote a name from the request, which can be of any length. */
const MAX_MESSAGE = 4096;
const FAILED = 'the site failed to handle the request';

const STATUSES: Readonly<Partial<Record<ErrorCode, number>>> = {
  ERR_INVALID_OPTION: 400,
  ERR_FRAME: 400,
  ERR_VERSION_RECORD: 400,
  ERR_PEER_REFUSED: 403,
  ERR_CONDITION: 409,
  ERR_COMPACTED: 410,
  ERR_COMMAND_TOO_LARGE: 413,
  ERR_VERSION_UNSUPPORTED: 426,
  ERR_QUEUE_FULL: 429,
  ERR_CLOSED: 503,
  ERR_QUOTA_EXCEEDED: 507,
};

export function errorResponse(thrown: unknown): OutgoingResponse {
  const isKnown = thrown instanceof CoxswainError;
  const error = isKnown ? thrown : new HttpError(500, 'ERR_TRANSPORT', FAILED);
  const { code, retryAfterMs } = error;
  const retryable = error.retryable || !isKnown;
  const status = error instanceof HttpError ? error.status : (STATUSES[code] ?? otherStatus(error));
  // An internal error may name files and hosts, which must not leak to the other site.
  const isInternal = status === 500 && !(error instanceof HttpError);
  const message = isInternal ? `${FAILED}: ${code}` : clipped(error.message);
  return {
    status,
    headers: {
      'content-type': 'application/json',
      ...(error instanceof HttpError ? error.headers : {}),
      ...(retryAfterMs === undefined ? {} : { 'retry-after': inSeconds(retryAfterMs) }),
    },
    body: Buffer.from(`${JSON.stringify({ error: { code, message, retryable } })}\n`),
  };
}

function otherStatus({ retryable }: CoxswainError): number {
  return retryable ? 503 : 500;
}

function inSeconds(ms: number): string {
  return String(Math.ceil(ms / 1000));
}

/** Returns undefined if the body was not written by `errorResponse`. */
export function readError(
  body: Uint8Array,
  retryAfterMs: number | undefined,
): CoxswainError | undefined {
  const parsed = parse(body);
  const error = isPlainObject(parsed) ? parsed['error'] : undefined;
  if (!isPlainObject(error)) return undefined;
  const { code, message, retryable } = error;
  if (typeof code !== 'string' || !/^ERR_[A-Z_]{1,60}$/.test(code)) return undefined;
  if (typeof message !== 'string' || typeof retryable !== 'boolean') return undefined;
  // A newer release may send an unknown code. It is passed on, as no known code would be as exact.
  return new CoxswainError(code as ErrorCode, clipped(message), { retryable, retryAfterMs });
}

function clipped(message: string): string {
  return clip(message, MAX_MESSAGE);
}

function parse(body: Uint8Array): unknown {
  if (body.length > MAX_ERROR_BYTES) return undefined;
  try {
    return JSON.parse(Buffer.from(body).toString());
  } catch {
    return undefined;
  }
}
