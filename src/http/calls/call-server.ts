// Answers `POST /v1/calls`. All calls of a request reach the node in one turn of the event loop, so
// its commands share one write to disk, and its reads one round of confirmations.
import type { Consistency, WaitOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { isJoinerClusterId } from '../../formats/index.ts';
import type { OutgoingResponse } from '../../host/index.ts';
import { requireRight } from '../access/rights.ts';
import { type ApiExchange, type ApiParts, mediaTypeOf, readBody } from '../exchange.ts';
import {
  CALLS_TYPE,
  type CallsRequest,
  type CallsResponse,
  CLOSE,
  COMMAND,
  DEFERRED,
  decodeRequest,
  decodeValue,
  encodeError,
  encodeValue,
  FAILED,
  MAX_REQUEST_BYTES,
  MAX_WAIT_MS,
  OPEN,
  POLL,
  QUERY,
  RETURNED,
  type WireCall,
} from '../protocol/index.ts';
import { badRequest, StatusError, unavailable } from '../responses.ts';
import { LongPolls } from './long-polls.ts';

/** Queries whose answers come after this many bytes are deferred to another request. */
const RESPONSE_BYTES = 4 * 1024 * 1024;
/** The memory that a waiting call takes besides its body. */
const CALL_BYTES = 512;
const HEADERS = { 'content-type': CALLS_TYPE };

export class CallServer {
  readonly #parts: ApiParts;
  readonly #polls: LongPolls;

  constructor(parts: ApiParts) {
    this.#parts = parts;
    this.#polls = new LongPolls(parts);
  }

  async answer(exchange: ApiExchange): Promise<OutgoingResponse> {
    const { gateway, urls } = this.#parts;
    if (mediaTypeOf(exchange.request.headers['content-type']) !== CALLS_TYPE) {
      const message = `this path is for coxswain/client, and takes ${CALLS_TYPE}`;
      throw new StatusError(415, 'ERR_INVALID_OPTION', message);
    }
    const request = decodeRequest(await readBody(exchange, MAX_REQUEST_BYTES));
    exchange.reservation.add(request.calls.length * CALL_BYTES);
    const wait = { timeoutMs: Math.max(1, Math.min(request.waitMs, MAX_WAIT_MS)) };
    const { applied, cluster, running } = gateway.node.status();
    if (!running) throw unavailable('this member has stopped; use another one');
    if (isJoinerClusterId(cluster)) throw unavailable('this member has not joined its cluster yet');
    let isOurs = request.cluster === '' || request.cluster === cluster;
    if (isOurs && request.index > applied) {
      // Either this member lags, or the cluster was recreated under the same id.
      await gateway.catchUp(wait);
      isOurs = request.index <= gateway.node.status().applied;
    }
    const replies = isOurs ? await this.#replies(exchange, request, wait) : undefined;
    const status = gateway.node.status();
    if (!status.running) {
      const details = { outcome: 'unknown', retryable: true } as const;
      throw new CoxswainError('ERR_CLOSED', 'this member has stopped; use another one', details);
    }
    const response: CallsResponse = {
      cluster,
      index: status.applied,
      revision: gateway.revision,
      isLeader: status.role === 'leader',
      urls: request.calls.length === 0 ? urls : undefined,
      replies,
    };
    return { status: 200, headers: HEADERS, body: encodeValue(response) };
  }

  #replies(exchange: ApiExchange, request: CallsRequest, wait: WaitOptions): Promise<Uint8Array[]> {
    let bytes = 0;
    const failed = (error: unknown) => this.#failure(error);
    const replyTo = (call: WireCall) => {
      const [kind] = call;
      const returned = (value: unknown) => {
        if (kind === QUERY && bytes > RESPONSE_BYTES) return encodeValue([DEFERRED]);
        const reply = encodeReturned(value);
        bytes += reply.length;
        return reply;
      };
      try {
        return this.#call(exchange, request, call, wait).then(returned, failed);
      } catch (error) {
        return failed(refusalOf(error));
      }
    };
    return Promise.all(request.calls.map(replyTo));
  }

  #call(
    exchange: ApiExchange,
    { calls, floor, session }: CallsRequest,
    [kind, sequence, body]: WireCall,
    wait: WaitOptions,
  ): Promise<unknown> {
    const { gateway } = this.#parts;
    const { principal } = exchange;
    if (kind === COMMAND) {
      if (session === 0 || sequence <= floor)
        throw badRequest('a command needs a session and a sequence number above the floor');
      return gateway
        .propose(principal, decodeValue(body, 'client'), wait, { session, sequence, floor })
        .then(({ index, result, term }) => [result, index, term]);
    }
    if (kind === QUERY) {
      const pair = decodeValue(body, 'client');
      if (!Array.isArray(pair)) throw badRequest('a query is sent as [query, consistency]');
      const consistency = pair[1] as Consistency | undefined;
      return gateway.read(principal, pair[0], { consistency, timeoutMs: wait.timeoutMs });
    }
    if (kind === POLL && calls.length === 1) {
      return this.#polls.answer(exchange, decodeValue(body, 'client'), wait.timeoutMs ?? 1);
    }
    if (kind !== OPEN && kind !== CLOSE)
      throw badRequest(`a call of kind ${kind} is not accepted here`);
    requireRight(principal, 'write');
    if (kind === OPEN) return gateway.node.relay.open(wait);
    if (session === 0) throw badRequest('the request names no session');
    return gateway.node.relay.close(session, wait);
  }

  #failure(error: unknown): Uint8Array {
    if (!(error instanceof CoxswainError)) this.#parts.mistakes.tell('a call failed', error, {});
    return encodeValue([FAILED, encodeError(error)]);
  }
}

function encodeReturned(value: unknown): Uint8Array {
  try {
    return encodeValue([RETURNED, value]);
  } catch (cause) {
    const message = `the result cannot be encoded: ${(cause as Error).message}`;
    const error = new CoxswainError('ERR_COMMAND_ENCODING', message, { outcome: 'unknown' });
    return encodeValue([FAILED, encodeError(error)]);
  }
}

/** A call that throws at once has not reached the node. */
function refusalOf(error: unknown): CoxswainError {
  if (error instanceof CoxswainError && error.outcome !== undefined) return error;
  return badRequest(`the call is malformed: ${(error as Error).message}`);
}
