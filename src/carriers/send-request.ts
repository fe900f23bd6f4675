// Asks other sites, and makes sense of what comes back, which need not be from a site at all.
import { CoxswainError, type ErrorDetails } from '../errors.ts';
import { MAX_MESSAGE_BYTES, pack, tooLarge, unpackAnswer } from './compression.ts';
import { MAX_ERROR_BYTES, readError, readRetryAfter } from './http-error.ts';
import type { Answer, Caller } from './messages.ts';
import { type Secrets, SITE_HEADER } from './secrets.ts';

const MAX_SHOWN = 200;

export interface Peer {
  readonly site: string;
  readonly url: URL;
  readonly secrets: Secrets;
}

/** `self` is the name of this site. */
export async function ask(
  caller: Caller,
  self: string,
  peer: Peer,
  question: Uint8Array,
  signal: AbortSignal,
): Promise<Uint8Array> {
  if (question.length > MAX_MESSAGE_BYTES) throw tooLarge('question', MAX_MESSAGE_BYTES);
  const { secrets, site, url } = peer;
  const tokens = secrets.tokensOf(site);
  const { bytes, encoding } = await pack(question);
  const headers = {
    // Also for JSON: a body parser of the host would refuse it if it is packed, or is long.
    'content-type': 'application/octet-stream',
    [SITE_HEADER]: encodeURIComponent(self),
    ...(encoding === undefined ? {} : { 'content-encoding': encoding }),
  };
  let refusal: CoxswainError | undefined;
  for (const token of tokens) {
    const all = { ...headers, authorization: `Bearer ${token}` };
    const answer = await orLost(peer, caller.post(url, all, bytes, signal));
    const named = answer.header(SITE_HEADER);
    const isSite = named === encodeURIComponent(site);
    if (answer.status === 200 && isSite) {
      secrets.prefer(site, token);
      return orLost(peer, bodyOf(answer, MAX_MESSAGE_BYTES));
    }
    refusal = await errorOf(peer, answer, named);
    // While a secret is being replaced, the other site may know only one of them.
    if (answer.status !== 401 || !isSite) break;
  }
  throw refusal;
}

async function bodyOf(answer: Answer, maxBytes: number): Promise<Uint8Array> {
  return unpackAnswer(await answer.read(maxBytes), maxBytes);
}

/** Says which address failed. The headers, which have the secret, are in no error. */
async function orLost<T>({ url }: Peer, call: Promise<T>): Promise<T> {
  try {
    return await call;
  } catch (cause) {
    if (cause instanceof CoxswainError && cause.code === 'ERR_COMMAND_TOO_LARGE') throw cause;
    throw lost(`no answer from ${url}: ${reasonOf(cause)}`, { cause });
  }
}

async function errorOf(
  { site, url }: Peer,
  answer: Answer,
  named: string | undefined,
): Promise<CoxswainError> {
  // It is read in any case, or the connection could not be used again.
  const body = await bodyOf(answer, MAX_ERROR_BYTES).catch(() => undefined);
  if (named !== undefined && named !== encodeURIComponent(site)) {
    const text = `${url} is the address of site ${shown(named)}, not of '${site}'`;
    return new CoxswainError('ERR_PEER_REFUSED', text);
  }
  const { status } = answer;
  const retryAfterMs = readRetryAfter(answer.header('retry-after'), answer.header('date'));
  const error = body && readError(body, retryAfterMs);
  if (error !== undefined && status >= 400) return error;
  const location = answer.header('location');
  if (status >= 300 && status < 400 && location !== undefined) {
    return lost(`${url} redirects to ${shown(location)}: use the address of the site itself`);
  }
  if (status === 401 && named === undefined) {
    const text = `a proxy in front of ${url} demands credentials of its own (status 401)`;
    return lost(`${text}: let it pass the header authorization on to the site`, { retryAfterMs });
  }
  if (status === 413) {
    const text = `a proxy in front of ${url} refuses the question as too long: raise its limit`;
    return new CoxswainError('ERR_COMMAND_TOO_LARGE', text);
  }
  const type = shown(answer.header('content-type') ?? '');
  const text = `${url} answered with status ${status} and content-type ${type}`;
  return lost(`${text}, as no site does: a proxy or another server is there`, { retryAfterMs });
}

function lost(text: string, details: ErrorDetails = {}): CoxswainError {
  return new CoxswainError('ERR_TRANSPORT', text, { ...details, retryable: true });
}

/** Text from outside, in quotation marks and without control characters. */
function shown(text: string): string {
  return JSON.stringify(text.slice(0, MAX_SHOWN));
}

/** `fetch` hides the reason in `cause`. An error for several addresses has only a code. */
function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  if (error.cause instanceof Error) return reasonOf(error.cause);
  return error.message || ('code' in error ? String(error.code) : error.name);
}
