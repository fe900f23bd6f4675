// Refusals that have a status of their own. Each protocol maps all other errors by their codes.
import { CoxswainError, type ErrorCode } from '../../errors.ts';
import type { HttpHeaders } from './response.ts';

const RETRYABLE: readonly number[] = [408, 429, 503];

/** Refuses a request with a status other than the usual one for its code. Nothing was applied. */
export class HttpError extends CoxswainError {
  readonly status: number;
  readonly headers: HttpHeaders;

  constructor(status: number, code: ErrorCode, message: string, headers: HttpHeaders = {}) {
    super(code, message, { outcome: 'not-applied', retryable: RETRYABLE.includes(status) });
    this.status = status;
    this.headers = headers;
  }
}

export function badRequest(message: string): HttpError {
  return new HttpError(400, 'ERR_INVALID_OPTION', message);
}

export function wrongMethod(allow: string): HttpError {
  return new HttpError(405, 'ERR_INVALID_OPTION', `this path accepts ${allow}`, { allow });
}

export function unavailable(message: string): HttpError {
  // A keep-alive connection would prevent the server from closing.
  return new HttpError(503, 'ERR_CLOSED', message, { connection: 'close' });
}
