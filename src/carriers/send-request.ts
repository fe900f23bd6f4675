// The client side of HttpCarrier: sends a request to another site and interprets the response,
// which may come from a proxy or an unrelated server instead.

import { CoxswainError, type ErrorDetails } from '../errors.ts';
import { readRetryAfter, tooLarge } from '../http/common/index.ts';
import { textStart } from '../lib/clip.ts';
import { compress, decompressResponse, MAX_MESSAGE_BYTES } from './compression.ts';
import { MAX_ERROR_BYTES, readError } from './http-error.ts';
import type { HttpClient, IncomingResponse } from './messages.ts';
import { type Secrets, SITE_HEADER } from './secrets.ts';

const MAX_SHOWN = 200;

export interface HttpPeer {
  readonly site: string;
  readonly url: URL;
  readonly secrets: Secrets;
}

/** `self` is the name of this site. */
export async function sendRequest(
  client: HttpClient,
  self: string,
  peer: HttpPeer,
  request: Uint8Array,
  signal: AbortSignal,
): Promise<Uint8Array> {
  if (request.length > MAX_MESSAGE_BYTES) throw tooLarge('request', MAX_MESSAGE_BYTES);
  const { secrets, site, url } = peer;
  const tokens = secrets.tokensOf(site);
  const { bytes, encoding } = await compress(request);
  const headers = {
    // Used for JSON too: the host's body parser would reject JSON that is compressed or large.
    'content-type': 'application/octet-stream',
    [SITE_HEADER]: encodeURIComponent(self),
    ...(encoding === undefined ? {} : { 'content-encoding': encoding }),
  };
  let refusal: CoxswainError | undefined;
  for (const token of tokens) {
    const all = { ...headers, authorization: `Bearer ${token}` };
    const response = await orTransportError(peer, client.post(url, all, bytes, signal));
    const named = response.header(SITE_HEADER);
    const isSite = named === encodeURIComponent(site);
    if (response.status === 200 && isSite) {
      secrets.prefer(site, token);
      return orTransportError(peer, bodyOf(response, MAX_MESSAGE_BYTES));
    }
    refusal = await errorOf(peer, response, named);
    // During a secret rotation, the other site may know only one of the secrets.
    if (response.status !== 401 || !isSite) break;
  }
  throw refusal;
}

async function bodyOf(response: IncomingResponse, maxBytes: number): Promise<Uint8Array> {
  return decompressResponse(await response.read(maxBytes), maxBytes);
}

/** Adds the address to a failure. Errors never include the headers, which contain the secret. */
async function orTransportError<T>({ url }: HttpPeer, call: Promise<T>): Promise<T> {
  try {
    return await call;
  } catch (cause) {
    if (cause instanceof CoxswainError && cause.code === 'ERR_COMMAND_TOO_LARGE') throw cause;
    throw transportError(`no response from ${url}: ${reasonOf(cause)}`, { cause });
  }
}

async function errorOf(
  { site, url }: HttpPeer,
  response: IncomingResponse,
  named: string | undefined,
): Promise<CoxswainError> {
  // Always drain the body, so that the connection can be reused.
  const body = await bodyOf(response, MAX_ERROR_BYTES).catch(() => undefined);
  if (named !== undefined && named !== encodeURIComponent(site)) {
    const text = `${url} is the address of site ${quoted(named)}, not of '${site}'`;
    return new CoxswainError('ERR_PEER_REFUSED', text);
  }
  const { status } = response;
  const retryAfterMs = readRetryAfter(response.header('retry-after'), response.header('date'));
  const error = body && readError(body, retryAfterMs);
  if (error !== undefined && status >= 400) return error;
  const location = response.header('location');
  if (status >= 300 && status < 400 && location !== undefined) {
    return transportError(
      `${url} redirects to ${quoted(location)}: use the address of the site itself`,
    );
  }
  if (status === 401 && named === undefined) {
    const text = `a proxy in front of ${url} demands credentials of its own (status 401)`;
    return transportError(`${text}: configure it to forward the authorization header to the site`, {
      retryAfterMs,
    });
  }
  if (status === 413) {
    const text = `a proxy in front of ${url} rejects the request as too large: raise its limit`;
    return new CoxswainError('ERR_COMMAND_TOO_LARGE', text);
  }
  const type = quoted(response.header('content-type') ?? '');
  const text = `${url} responded with status ${status} and content-type ${type}`;
  return transportError(`${text}: this comes from a proxy or another server, not from a site`, {
    retryAfterMs,
  });
}

function transportError(text: string, details: ErrorDetails = {}): CoxswainError {
  return new CoxswainError('ERR_TRANSPORT', text, { ...details, retryable: true });
}

/** Quotes untrusted text, and escapes its control characters. */
function quoted(text: string): string {
  return JSON.stringify(textStart(text, MAX_SHOWN));
}

/** `fetch` hides the reason in `cause`. An `AggregateError` for several IPs has only a code. */
function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  if (error.cause instanceof Error) return reasonOf(error.cause);
  return error.message || ('code' in error ? String(error.code) : error.name);
}
