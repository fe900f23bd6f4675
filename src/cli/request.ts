// Requests the paths under /v1 for operators, from the first member that can answer.
import type { IncomingMessage } from 'node:http';
import type { Invocation } from '../argument-parser/index.ts';
import { callsUrlOf, isTimeout, MemberEndpoint, type PathRequest } from '../client/internal.ts';
import { CoxswainError } from '../errors.ts';
import { parseHttpUrl, readStream } from '../http/common/index.ts';
import { CALLS_TYPE, decodeError, decodeResponse, encodeValue } from '../http/protocol/index.ts';
import { isPlainObject } from '../lib/check-arguments.ts';
import type { NodeStatus } from '../node/index.ts';
import { type CliConnection, connectionOf } from './connection.ts';
import { JSON_TYPE } from './output.ts';

const ANSWER_LIMITS = { maxBytes: 64 * 1024 * 1024 };
const THREW_STATUS = 422;
const NO_CALLS = { cluster: '', index: 0, waitMs: 1000, session: 0, floor: 0, calls: [] };
const LEADER_URL_ADVICE =
  "Add the leader's URL to --url, or start the members with --http-urls or COXSWAIN_HTTP_URLS";
export const NO_LEADER_ADVICE =
  'If this lasts, start the members that are down: an election needs a majority of the voters';
const STATUS_TIMEOUT_MS = 2000;

/**
 * Tries the next member only if that is safe. If a follower refuses a change, the members that it
 * knows are tried too.
 */
export async function request(call: Invocation, sent: PathRequest): Promise<IncomingMessage> {
  const connection = connectionOf(call);
  const urls = new Set(connection.urls);
  let failure: CoxswainError | undefined;
  for (const url of urls) {
    try {
      return await requestOne(url, connection, sent);
    } catch (caught) {
      const error = await explainTimeout(caught as CoxswainError, url, connection);
      sent.signal?.throwIfAborted();
      const isFollower = error.code === 'ERR_NOT_LEADER';
      const mayOthersAnswer = error.retryable || isFollower || error.code === 'ERR_TRANSPORT';
      if (error.outcome === 'unknown' || !mayOthersAnswer) throw error;
      if (isFollower) for (const other of await urlsKnownTo(url, connection)) urls.add(other);
      if (failure === undefined || weightOf(error) >= weightOf(failure)) failure = error;
    }
  }
  if (failure?.code !== 'ERR_NOT_LEADER') throw failure;
  const details = { outcome: 'not-applied', cause: failure } as const;
  const advice = failure.leader === undefined ? NO_LEADER_ADVICE : LEADER_URL_ADVICE;
  throw new CoxswainError(failure.code, `${failure.message}. ${advice}`, details);
}

/** A member that waits for a leader is as silent as one that hangs, but it reports its status. */
async function explainTimeout(
  error: CoxswainError,
  url: string,
  connection: CliConnection,
): Promise<CoxswainError> {
  if (!isTimeout(error)) return error;
  const quick = { ...connection, requestTimeoutMs: STATUS_TIMEOUT_MS };
  const status = await requestOne(url, quick, { path: 'status' })
    .then((response) => jsonIn(response) as Promise<Partial<NodeStatus> | null>)
    .catch(() => undefined); // The caller still has the timeout to report.
  if (typeof status?.id !== 'string' || status.leader !== undefined) return error;
  const message = `${status.id} is running, but knows no leader. ${NO_LEADER_ADVICE}`;
  const details = { outcome: error.outcome ?? 'unknown', retryable: true, cause: error };
  return new CoxswainError('ERR_TIMEOUT', `no answer in time: ${message}`, details);
}

/** Any answer says more than a lost connection, and one that names the leader says most. */
function weightOf({ code, leader }: CoxswainError): number {
  if (code === 'ERR_TRANSPORT') return 0;
  if (code !== 'ERR_NOT_LEADER') return 1;
  return leader === undefined ? 2 : 3;
}

/** Bytes are sent as they are. */
export async function requestJson<T>(call: Invocation, path: string, change?: object): Promise<T> {
  const bytes = change instanceof Uint8Array ? change : Buffer.from(JSON.stringify(change ?? {}));
  const body = change && { type: JSON_TYPE, bytes };
  const sent = { path, body };
  return readJson(await request(call, sent), sent);
}

export async function requestDeletion(call: Invocation, path: string): Promise<unknown> {
  const body = { type: JSON_TYPE, bytes: new Uint8Array(0) };
  const sent = { path, body, method: 'DELETE' } as const;
  return readJson(await request(call, sent), sent);
}

/** Calls a command or a query of a machine. Rejects with what that has thrown. */
export async function requestCall(
  call: Invocation,
  path: string,
  input: string,
): Promise<{ readonly result?: unknown }> {
  const body = { type: JSON_TYPE, bytes: Buffer.from(input) };
  const sent = { path, body, alsoStatus: THREW_STATUS };
  const response = await request(call, sent);
  const reply = await readJson<{ result?: unknown; error?: unknown } | null>(response, sent);
  if (response.statusCode === THREW_STATUS) throw thrownError(reply?.error);
  return reply ?? {};
}

function thrownError(error: unknown): Error {
  const { code, message, name, outcome } = isPlainObject(error) ? error : ({} as never);
  if (typeof name !== 'string' || typeof message !== 'string') {
    const why = `the answer has the status ${THREW_STATUS}, and is not from a member; check --url`;
    return new CoxswainError('ERR_TRANSPORT', why, { outcome: 'unknown' });
  }
  const what = outcome === 'applied' ? 'the command ran, and threw' : 'the query threw';
  const title = code === undefined ? name : `${name} (${code})`;
  // A command may throw an error of this library, such as ERR_CONDITION. Its result is not lost.
  const refusal = outcome === 'applied' ? undefined : decodeError(error);
  if (refusal !== undefined) return refusal;
  // Scripts tell a failed condition from other errors by its exit code.
  if (code === 'ERR_CONDITION') return new CoxswainError(code, `${what} ${title}: ${message}`);
  return new Error(`${what} ${title}: ${message}`);
}

async function readJson<T>(response: IncomingMessage, { body, path }: PathRequest): Promise<T> {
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

function requestOne(
  base: string,
  { ca, insecure, requestTimeoutMs, token }: CliConnection,
  sent: PathRequest,
): Promise<IncomingMessage> {
  const endpoint = new MemberEndpoint(callsUrlOf(base, insecure), { ca, token, socket: undefined });
  return endpoint.fetch(sent, requestTimeoutMs);
}

function bytesIn(response: IncomingMessage): Promise<Uint8Array> {
  return readStream(response, ANSWER_LIMITS, undefined).finally(() => response.destroy());
}

async function jsonIn(response: IncomingMessage): Promise<unknown> {
  return JSON.parse(Buffer.from(await bytesIn(response)).toString());
}
