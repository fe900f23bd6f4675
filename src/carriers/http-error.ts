// Errors as answers: the status tells the kind, and the body is JSON. `readError` is the way back.
import { CoxswainError, type ErrorCode } from '../errors.ts';
import { isPlainObject } from '../lib/check-arguments.ts';
import type { Headers, Reply } from './messages.ts';

/** Errors are short. A proxy's page may be long, and is of no use. */
export const MAX_ERROR_BYTES: number = 64 * 1024;
/** A message may quote a name from the request, which has any length. */
const MAX_MESSAGE = 4096;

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
};

export interface HttpErrorDetails {
  readonly headers?: Headers;
  readonly retryable?: boolean;
}

/** An error with another status than the one that its code has, and with headers of its own. */
export class HttpError extends CoxswainError {
  readonly status: number;
  readonly headers: Headers;

  constructor(
    status: number,
    code: ErrorCode,
    message: string,
    { headers = {}, retryable = false }: HttpErrorDetails = {},
  ) {
    super(code, message, { retryable });
    this.status = status;
    this.headers = headers;
  }
}

export function unavailable(text: string): HttpError {
  // A connection that stays open would keep the server from closing.
  const headers = { connection: 'close' };
  return new HttpError(503, 'ERR_CLOSED', text, { headers, retryable: true });
}

export function errorReply(thrown: unknown): Reply {
  const error = thrown instanceof CoxswainError ? thrown : unexpected();
  const { code, retryable, retryAfterMs } = error;
  const status = error instanceof HttpError ? error.status : (STATUSES[code] ?? otherStatus(error));
  // What went wrong inside may name files and hosts, which are none of the other site's business.
  const isInternal = status === 500 && !(error instanceof HttpError);
  const message = isInternal ? `the site failed to answer: ${code}` : clipped(error.message);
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

function unexpected(): CoxswainError {
  return new HttpError(500, 'ERR_TRANSPORT', 'the site failed to answer', { retryable: true });
}

function inSeconds(ms: number): string {
  return String(Math.ceil(ms / 1000));
}

/** Returns undefined when the body is not what `errorReply` writes. */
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
  // A newer release may have more codes. They say more than any code that this release knows.
  return new CoxswainError(code as ErrorCode, clipped(message), { retryable, retryAfterMs });
}

function clipped(message: string): string {
  return message.length > MAX_MESSAGE ? `${message.slice(0, MAX_MESSAGE)}…` : message;
}

function parse(body: Uint8Array): unknown {
  if (body.length > MAX_ERROR_BYTES) return undefined;
  try {
    return JSON.parse(Buffer.from(body).toString());
  } catch {
    return undefined;
  }
}

/**
 * Reads `retry-after`, which has seconds or a date. `date` is the time at the other side, whose
 * clock may be wrong.
 */
export function readRetryAfter(
  retryAfter: string | undefined,
  date: string | undefined,
): number | undefined {
  if (retryAfter === undefined) return undefined;
  if (/^\d{1,9}$/.test(retryAfter)) return Number(retryAfter) * 1000;
  const now = Date.parse(date ?? '');
  const ms = Date.parse(retryAfter) - (Number.isNaN(now) ? Date.now() : now);
  return Number.isNaN(ms) ? undefined : Math.max(0, ms);
}
