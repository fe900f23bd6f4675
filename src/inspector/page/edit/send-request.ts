// Sends one request to `/v1/`, and tells a refusal from a request whose outcome is unknown.
import { scanJson } from '../../../lib/json-syntax.ts';
import { fetchWithToken } from '../data/fetch-with-token.ts';

export interface ApiRequest {
  readonly method?: string;
  /** Undefined parameters are left out. */
  readonly query?: Readonly<Record<string, string | number | undefined>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array;
  readonly timeoutMs?: number;
  /** A path in a machine's state. An error message that begins with it keeps its case. */
  readonly subject?: string | undefined;
}

export interface ApiResponse {
  readonly text: string;
  readonly headers: Headers;
  /** Parses the text, but leaves fields as their source text, with all digits. Default: `value`. */
  json<T>(verbatim?: readonly string[]): T;
}

interface SentError {
  readonly code: string;
  readonly message: string;
  readonly outcome?: string;
}

const TIMEOUT_MS = 30_000;
const NO_ANSWER = 'The member does not answer.';
const NOT_A_MEMBER = 'The response is not from a member. Check that the proxy passes on /v1/.';
/** A string, and the colon that makes it a name. */
const STRING = /"[^"\\]*(?:\\.[^"\\]*)*":?/g;

export class ApiError extends Error {
  /** 0 if there was no usable response. */
  readonly status: number;
  /** Undefined unless a member has sent one. */
  readonly code: string | undefined;
  /** True if a write may have been applied, or may be applied later. */
  readonly isUnknown: boolean;
  /** True if the key or the version does not exist. The 404 of a proxy does not say that. */
  readonly isMissing: boolean;
  readonly isDenied: boolean;

  constructor(status: number, message: string, sent?: SentError) {
    super(message);
    this.status = status;
    this.code = sent?.code;
    this.isUnknown = sent ? sent.outcome !== 'not-applied' : status === 0 || status >= 500;
    this.isMissing = status === 404 && sent?.code === 'ERR_CONDITION';
    this.isDenied = status === 401 || status === 403;
  }
}

/** Rejects with an `ApiError`. */
export async function sendRequest(
  url: string,
  token: string,
  { body, headers, method = 'GET', query = {}, subject, timeoutMs = TIMEOUT_MS }: ApiRequest,
): Promise<ApiResponse> {
  const pairs = Object.entries(query).filter(([, value]) => value !== undefined);
  const search = new URLSearchParams(pairs.map(([name, value]) => [name, String(value)]));
  let response: Response;
  let text: string;
  try {
    response = await fetchWithToken(pairs.length === 0 ? url : `${url}?${search}`, token, {
      method,
      // `/v1/` gets this header even if the token is empty.
      headers: { ...headers, authorization: `Bearer ${token}` },
      body: (body ?? null) as string | null,
      cache: 'no-store',
      // The login page of a proxy must not pass for the response to a write.
      redirect: 'manual',
      signal: AbortSignal.timeout(timeoutMs),
    });
    text = new TextDecoder('utf-8', { ignoreBOM: true }).decode(await response.arrayBuffer());
  } catch {
    throw new ApiError(0, NO_ANSWER);
  }
  if (!response.ok) throw errorOf(response.status, text, subject);
  const json = (verbatim: readonly string[] = ['value']) => {
    try {
      return JSON.parse(quoteFields(text, verbatim));
    } catch {
      throw new ApiError(0, NOT_A_MEMBER);
    }
  };
  return { text, headers: response.headers, json };
}

/** A browser resolves `.` and `..` however they are encoded, and would address something else. */
export function segment(name: string): string {
  if (/^\.{0,2}$/.test(name) || /\p{Cs}/u.test(name)) {
    throw new Error(`A URL cannot hold the name '${name}'. Use the library for it.`);
  }
  return encodeURIComponent(name);
}

function errorOf(status: number, text: string, subject = ''): ApiError {
  try {
    const sent: SentError = JSON.parse(text).error;
    const { message } = sent;
    const [field] = subject.split('/');
    const isPath = message.startsWith(`${field} `) || message.startsWith(`${field}/`);
    const sentence = isPath ? message : message.replace(/^./, (first) => first.toUpperCase());
    return new ApiError(status, sentence.replace(/\.?$/, '.'), sent);
  } catch {
    if (status >= 500) return new ApiError(status, `${NO_ANSWER} The status is ${status}.`);
    if (status === 413) return new ApiError(status, 'The value is too long for the proxy.');
    const what = status === 0 ? 'It is a redirect' : `Its status is ${status}`;
    return new ApiError(status, `${NOT_A_MEMBER} ${what}.`);
  }
}

function quoteFields(json: string, fields: readonly string[]): string {
  const names = fields.map((name) => `"${name}":`);
  const strings = new RegExp(STRING);
  let quoted = '';
  let from = 0;
  for (let found = strings.exec(json); found !== null; found = strings.exec(json)) {
    if (!names.includes(found[0])) continue;
    const at = strings.lastIndex;
    const { end } = scanJson(json, at);
    quoted += json.slice(from, at) + JSON.stringify(json.slice(at, end));
    from = end;
    strings.lastIndex = end;
  }
  return quoted + json.slice(from);
}
