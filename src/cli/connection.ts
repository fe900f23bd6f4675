// Reaches a running cluster: through the client for keys, and through the paths under /v1 for
// operators.
import { type ClusterClient, connect } from '../client/index.ts';
import { readVariables } from '../cluster/index.ts';
import { CoxswainError } from '../errors.ts';
import { checkToken, parseHttpUrl } from '../host/index.ts';
import { decodeError } from '../http/protocol/index.ts';
import { CommandUsageError, type Flags, type Invocation } from './command.ts';

export const DEFAULT_HTTP = '127.0.0.1:7480';
const MAX_TIMEOUT_SECONDS = 86_400;

export const CONNECTION_FLAGS: Flags = {
  url: {
    value: 'URLS',
    help: `members, separated by commas; COXSWAIN_URLS, or http://${DEFAULT_HTTP}`,
  },
  token: { value: 'TOKEN', help: 'the bearer token; COXSWAIN_TOKEN or COXSWAIN_TOKEN_FILE' },
  insecure: { help: 'allows plain http: to other machines; COXSWAIN_INSECURE' },
  timeout: { value: 'SECONDS', help: 'how long to wait for each answer; default 10' },
};

interface CliConnection {
  readonly urls: readonly string[];
  readonly token: string | undefined;
  readonly insecure: boolean;
  readonly requestTimeoutMs: number;
}

function connectionOf(call: Invocation): CliConnection {
  const { env } = call.terminal;
  if (env['COXSWAIN_URL'] && !call.has('url')) {
    throw new CommandUsageError('there is no variable COXSWAIN_URL: set COXSWAIN_URLS');
  }
  const given = { token: call.text('token'), insecure: call.has('insecure') || undefined };
  const own = Object.entries(env).filter(([name]) =>
    /^COXSWAIN_(TOKEN(_FILE)?|INSECURE)$/.test(name),
  );
  const { insecure = false, token } = {
    ...given,
    ...readVariables(Object.fromEntries(own), given),
  };
  if (token !== undefined) checkToken('the token', token);
  const list = call.text('url') ?? (env['COXSWAIN_URLS']?.trim() || `http://${DEFAULT_HTTP}`);
  const urls = list.split(/[\s,]+/).filter((url) => url !== '');
  if (urls.length === 0) throw new CommandUsageError('--url is empty');
  for (const url of urls) parseHttpUrl('--url', url, insecure);
  const seconds = call.number('timeout') ?? 10;
  if (seconds < 1 || seconds > MAX_TIMEOUT_SECONDS) {
    throw new CommandUsageError(`--timeout takes 1 to ${MAX_TIMEOUT_SECONDS} seconds`);
  }
  return { urls, token, insecure, requestTimeoutMs: seconds * 1000 };
}

export async function withClient<T>(
  call: Invocation,
  work: (client: ClusterClient) => Promise<T>,
): Promise<T> {
  const client = await connect(connectionOf(call)).catch((error: unknown) => {
    if (!(error instanceof CoxswainError)) throw error;
    const why = error.cause instanceof CoxswainError ? error.cause : error;
    throw new CoxswainError(why.code, why.message, { outcome: 'not-applied', cause: error });
  });
  try {
    return await work(client);
  } finally {
    await client.close();
  }
}

/** Sends a GET, or a POST with a body. It tries the next member only if that is safe. */
export async function request(call: Invocation, path: string, body?: object): Promise<Response> {
  const connection = connectionOf(call);
  let failure: unknown;
  for (const url of connection.urls) {
    try {
      return await requestOne(`${url.replace(/(\/v1)?\/?$/, '')}/v1/${path}`, connection, body);
    } catch (error) {
      const { code, outcome, retryable } = error as CoxswainError;
      if (outcome === 'unknown' || !(retryable || code === 'ERR_NOT_LEADER')) throw error;
      failure = error;
    }
  }
  throw failure;
}

export async function requestJson<T>(call: Invocation, path: string, body?: object): Promise<T> {
  const response = await request(call, path, body);
  try {
    return (await response.json()) as T;
  } catch (cause) {
    const message = `the answer from ${response.url} is not whole JSON; check --url`;
    const outcome = body === undefined ? 'not-applied' : 'unknown';
    throw new CoxswainError('ERR_TRANSPORT', message, { outcome, cause });
  }
}

async function requestOne(
  url: string,
  { requestTimeoutMs, token }: CliConnection,
  body: object | undefined,
): Promise<Response> {
  const outcome = body === undefined ? 'not-applied' : 'unknown';
  // The timeout ends with the headers, because a backup may take much longer.
  const late = new AbortController();
  const timer = setTimeout(() => late.abort(new Error('it timed out')), requestTimeoutMs);
  const response = await fetch(url, {
    headers: {
      ...(token !== undefined && { authorization: `Bearer ${token}` }),
      ...(body !== undefined && { 'content-type': 'application/json' }),
    },
    ...(body !== undefined && { method: 'POST', body: JSON.stringify(body) }),
    redirect: 'manual',
    signal: late.signal,
  })
    .catch((error: Error) => {
      const cause = (error.cause ?? error) as NodeJS.ErrnoException;
      const isUnsent = cause.code === 'ECONNREFUSED' || cause.code === 'ENOTFOUND';
      const message = `no answer from ${new URL(url).origin}: ${cause.message || cause.code}`;
      const details = { outcome: isUnsent ? 'not-applied' : outcome, cause } as const;
      throw new CoxswainError('ERR_TRANSPORT', message, { ...details, retryable: true });
    })
    .finally(() => clearTimeout(timer));
  if (response.ok) return response;
  const answer = (await response.json().catch(() => undefined)) as { error?: unknown } | undefined;
  const message = `${url} answered with the status ${response.status}; check --url`;
  const details = { outcome, retryable: response.status >= 500 } as const;
  throw decodeError(answer?.error) ?? new CoxswainError('ERR_TRANSPORT', message, details);
}
