// Calls the paths under /v1 for operators. Unlike `fetch`, `node:https` can trust a private CA.
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { CoxswainError } from '../errors.ts';
import { noAnswerFrom, parseHttpUrl, readStream } from '../http/common/index.ts';
import { CALLS_TYPE, decodeError, decodeResponse, encodeValue } from '../http/protocol/index.ts';
import type { Invocation } from './command.ts';
import { type CliConnection, connectionOf } from './connection.ts';
import { JSON_TYPE } from './output.ts';

const ANSWER_LIMITS = { maxBytes: 64 * 1024 * 1024 };
const NO_CALLS = { cluster: '', index: 0, waitMs: 1000, session: 0, floor: 0, calls: [] };
const NO_LEADER_URL =
  "Add the leader's URL to --url, or start the members with --http-urls or COXSWAIN_HTTP_URLS";

interface OperatorRequest {
  readonly path: string;
  /** A request with a body is a POST. */
  readonly body?: { readonly type: string; readonly bytes: Uint8Array } | undefined;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Tries the next member only if that is safe. If a follower refuses a change, the members that it
 * knows are tried too.
 */
export async function request(call: Invocation, sent: OperatorRequest): Promise<IncomingMessage> {
  const connection = connectionOf(call);
  const urls = new Set(connection.urls);
  let failure: CoxswainError | undefined;
  for (const url of urls) {
    try {
      return await requestOne(url, connection, sent);
    } catch (caught) {
      sent.signal?.throwIfAborted();
      const error = caught as CoxswainError;
      const isFollower = error.code === 'ERR_NOT_LEADER';
      if (error.outcome === 'unknown' || !(error.retryable || isFollower)) throw error;
      if (isFollower) for (const other of await urlsKnownTo(url, connection)) urls.add(other);
      if (failure?.code !== 'ERR_NOT_LEADER') failure = error;
    }
  }
  if (failure?.code !== 'ERR_NOT_LEADER') throw failure;
  const details = { outcome: 'not-applied', cause: failure } as const;
  throw new CoxswainError(failure.code, `${failure.message}. ${NO_LEADER_URL}`, details);
}

export async function requestJson<T>(call: Invocation, path: string, change?: object): Promise<T> {
  const body = change && { type: JSON_TYPE, bytes: Buffer.from(JSON.stringify(change)) };
  const response = await request(call, { path, body });
  try {
    return (await jsonIn(response)) as T;
  } catch (cause) {
    const message = `the answer for /v1/${path} is not whole JSON; check --url`;
    const outcome = body === undefined ? 'not-applied' : 'unknown';
    throw new CoxswainError('ERR_TRANSPORT', message, { outcome, cause });
  }
}

/** It leaves out plain `http:` to other machines, unless the token may be sent that way. */
async function urlsKnownTo(url: string, connection: CliConnection): Promise<readonly string[]> {
  const found: string[] = [];
  try {
    const body = { type: CALLS_TYPE, bytes: encodeValue(NO_CALLS) };
    const response = await requestOne(url, connection, { path: 'calls', body });
    found.push(...(decodeResponse(await bytesIn(response), 0).urls ?? []));
  } catch {
    // The caller still has the follower's refusal to report.
  }
  return found.filter((other) => {
    try {
      return Boolean(parseHttpUrl('urls', other, connection.insecure));
    } catch {
      return false;
    }
  });
}

async function requestOne(
  base: string,
  connection: CliConnection,
  sent: OperatorRequest,
): Promise<IncomingMessage> {
  const url = new URL(`${base.replace(/(\/v1)?\/?$/, '')}/v1/${sent.path}`);
  const response = await send(url, connection, sent);
  const { statusCode: status = 0 } = response;
  if (status === 200) return response;
  const answer = (await jsonIn(response).catch(() => undefined)) as { error?: unknown } | undefined;
  const message = `${url} answered with the status ${status}; check --url`;
  const outcome = sent.body === undefined ? 'not-applied' : 'unknown';
  const details = { outcome, retryable: status >= 500 } as const;
  throw decodeError(answer?.error) ?? new CoxswainError('ERR_TRANSPORT', message, details);
}

/** The timeout applies to each silence, because a whole backup may take much longer. */
function send(
  url: URL,
  { ca, requestTimeoutMs, token }: CliConnection,
  { body, signal }: OperatorRequest,
): Promise<IncomingMessage> {
  const isSecure = url.protocol === 'https:';
  const headers = {
    ...(token !== undefined && { authorization: `Bearer ${token}` }),
    ...(body !== undefined && { 'content-type': body.type }),
  };
  const method = body === undefined ? 'GET' : 'POST';
  const options = { method, headers, ca, signal, agent: false, timeout: requestTimeoutMs };
  return new Promise((resolve, reject) => {
    let mayHaveEffect = false;
    const outgoing = (isSecure ? httpsRequest : httpRequest)(url, options, resolve);
    outgoing.on('socket', (socket) => {
      socket.once(isSecure ? 'secureConnect' : 'connect', () => {
        mayHaveEffect = body !== undefined;
      });
    });
    outgoing.on('timeout', () => outgoing.destroy(new Error('it timed out')));
    outgoing.on('error', (cause: NodeJS.ErrnoException) => {
      const message = noAnswerFrom(url, cause, false);
      const outcome = mayHaveEffect ? 'unknown' : 'not-applied';
      reject(new CoxswainError('ERR_TRANSPORT', message, { outcome, cause, retryable: true }));
    });
    outgoing.end(body?.bytes);
  });
}

function bytesIn(response: IncomingMessage): Promise<Uint8Array> {
  return readStream(response, ANSWER_LIMITS, undefined).finally(() => response.destroy());
}

async function jsonIn(response: IncomingMessage): Promise<unknown> {
  return JSON.parse(Buffer.from(await bytesIn(response)).toString());
}
