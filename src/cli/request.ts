// Requests the paths under /v1 for operators, from the first member that can answer.
import type { IncomingMessage } from 'node:http';
import {
  callsUrlOf,
  isTimeout,
  MemberEndpoint,
  type PathRequest,
  tokenFor,
} from '../client/internal.ts';
import { CoxswainError } from '../errors.ts';
import { systemClock, whenAborted } from '../host/index.ts';
import { parseHttpUrl, readStream } from '../http/common/index.ts';
import { CALLS_TYPE, decodeError, decodeResponse, encodeValue } from '../http/protocol/index.ts';
import { isPlainObject } from '../lib/check-arguments.ts';
import type { NodeStatus } from '../node/index.ts';
import type { Invocation } from './argument-parser/index.ts';
import { type CliConnection, connectionOf } from './connection.ts';
import { type FirstAnswer, firstAnswer, mayOthersAnswer, moreTelling } from './first-answer.ts';
import { JSON_TYPE } from './output.ts';

const ANSWER_LIMITS = { maxBytes: 64 * 1024 * 1024 };
const THREW_STATUS = 422;
const NO_CALLS = { cluster: '', index: 0, waitMs: 1000, session: 0, floor: 0, calls: [] };
const LEADER_URL_ADVICE =
  "Add the leader's URL to --url, or start the members with --http-urls or COXSWAIN_HTTP_URLS";
export const NO_LEADER_ADVICE =
  'If this lasts, start the members that are down: an election needs a majority of the voters';
const STATUS_TIMEOUT_MS = 2000;
/** The limit for a request without which the command can go on. */
const LOOKUP_TIMEOUT_MS = 4000;
const REPEAT_MS = 400;
/** A backup or an export is slower to begin, and each attempt costs a member more. */
const REPEAT_DOWNLOAD_MS = 1250;

interface CommandRequest extends PathRequest {
  /** Only for a request that changes nothing. Default: `REPEAT_MS` if there is no body. */
  readonly repeatAfterMs?: number | undefined;
}

/** If only followers refuse a change, the members that they know are tried too. */
async function request(call: Invocation, sent: CommandRequest): Promise<IncomingMessage> {
  const connection = connectionOf(call);
  let result = await ask(connection, sent, (response) => response);
  if ('error' in result && isFromFollower(result.error)) {
    const known = await urlsKnownTo(result.url, connection);
    const urls = known.filter((url) => !connection.urls.includes(url));
    if (urls.length > 0) {
      const next = await ask({ ...connection, urls }, sent, (response) => response);
      const isFinal = 'answer' in next || !mayOthersAnswer(next.error, false);
      result = isFinal ? next : moreTelling(result, next);
    }
  }
  if ('answer' in result) return result.answer;
  sent.signal?.throwIfAborted();
  const { error, url } = result;
  if (!isFromFollower(error)) throw await explainTimeout(error, url, connection);
  const details = { outcome: 'not-applied', cause: error } as const;
  const advice = error.leader === undefined ? NO_LEADER_ADVICE : LEADER_URL_ADVICE;
  throw new CoxswainError(error.code, `${error.message}. ${advice}`, details);
}

function isFromFollower(error: CoxswainError): boolean {
  return error.code === 'ERR_NOT_LEADER' && mayOthersAnswer(error, false);
}

function ask<T>(
  connection: CliConnection,
  sent: CommandRequest,
  read: (response: IncomingMessage) => T | Promise<T>,
): Promise<FirstAnswer<T>> {
  return firstAnswer({
    urls: connection.urls,
    clock: systemClock,
    timeoutMs: connection.requestTimeoutMs,
    repeatAfterMs: sent.repeatAfterMs ?? (sent.body === undefined ? REPEAT_MS : undefined),
    async send(url, attempt) {
      if (sent.signal?.aborted)
        throw new CoxswainError('ERR_ABORTED', 'interrupted', { retryable: false });
      const either = new AbortController();
      for (const signal of [attempt, sent.signal]) whenAborted(signal, () => either.abort());
      return read(await requestOne(url, connection, { ...sent, signal: either.signal }));
    },
  });
}

function forLookup(connection: CliConnection): CliConnection {
  const requestTimeoutMs = Math.min(connection.requestTimeoutMs, LOOKUP_TIMEOUT_MS);
  return { ...connection, requestTimeoutMs };
}

export function requestDownload(
  call: Invocation,
  path: string,
  signal: AbortSignal,
): Promise<IncomingMessage> {
  return request(call, { path, signal, repeatAfterMs: REPEAT_DOWNLOAD_MS });
}

/**
 * Reads a path that each member answers for itself, until an answer has the leader's view. Failing
 * that, prefers an answer that names a leader. Resolves with undefined if no member answers.
 */
export async function requestLeaderView<T extends { readonly leader?: string | undefined }>(
  call: Invocation,
  path: string,
  isLeaderView: (answer: T) => boolean,
): Promise<T | undefined> {
  let best: T | undefined;
  const result = await ask(forLookup(connectionOf(call)), { path }, async (response) => {
    const answer = await readJson<T>(response, { path });
    if (isLeaderView(answer)) return answer;
    const { leader } = answer;
    if (leader || !best?.leader) best = answer;
    throw new CoxswainError('ERR_NOT_LEADER', 'a follower has answered', leader ? { leader } : {});
  });
  return 'answer' in result ? result.answer : best;
}

/** Reads a path at each URL, and at those that the members know. Leaves out any that fails. */
export async function requestFromEach<T>(call: Invocation, path: string): Promise<readonly T[]> {
  const connection = forLookup(connectionOf(call));
  const known = await Promise.all(connection.urls.map((url) => urlsKnownTo(url, connection)));
  const results = await Promise.all(
    [...new Set([...connection.urls, ...known.flat()])].map((url) =>
      ask({ ...connection, urls: [url] }, { path }, (response) => readJson<T>(response, { path })),
    ),
  );
  return results.flatMap((result) => ('answer' in result ? [result.answer] : []));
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
  machine: string,
  name: string,
  input: string,
): Promise<{ readonly result?: unknown }> {
  const body = { type: JSON_TYPE, bytes: Buffer.from(input) };
  const machinePath = `machines/${encodeURIComponent(machine)}`;
  const path = `${machinePath}/${encodeURIComponent(name)}?typed`;
  const repeatAfterMs = (await isQuery(call, machinePath, name)) ? REPEAT_MS : undefined;
  const sent = { path, body, alsoStatus: THREW_STATUS, repeatAfterMs };
  const response = await request(call, sent);
  const reply = await readJson<{ result?: unknown; error?: unknown } | null>(response, sent);
  if (response.statusCode === THREW_STATUS) throw thrownError(reply?.error);
  return reply ?? {};
}

/** False if that is unknown. The call itself then reports what is wrong. */
async function isQuery(call: Invocation, path: string, name: string): Promise<boolean> {
  const result = await ask(forLookup(connectionOf(call)), { path }, jsonIn);
  const queries = 'answer' in result && isPlainObject(result.answer) && result.answer['queries'];
  return Array.isArray(queries) && queries.includes(name);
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
  const body = { type: CALLS_TYPE, bytes: encodeValue(NO_CALLS) };
  const result = await ask(
    forLookup({ ...connection, urls: [url] }),
    { path: 'calls', body, repeatAfterMs: REPEAT_MS },
    async (response) => decodeResponse(await bytesIn(response), 0).urls ?? [],
  );
  // After a failure, the caller still has the follower's refusal to report.
  const found = 'answer' in result ? result.answer : [];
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
  const url = callsUrlOf(base, insecure);
  const endpoint = new MemberEndpoint(url, { ca, ...tokenFor([url], token) });
  return endpoint.fetch(sent, requestTimeoutMs);
}

function bytesIn(response: IncomingMessage): Promise<Uint8Array> {
  return readStream(response, ANSWER_LIMITS, undefined).finally(() => response.destroy());
}

async function jsonIn(response: IncomingMessage): Promise<unknown> {
  return JSON.parse(Buffer.from(await bytesIn(response)).toString());
}
