// Watches a namespace with server-sent events, one for each transaction. The id of an event is
// `CLUSTER:REVISION`, so that a position from before a restore is not mistaken for a current one.
//
// A stream has a position, not a queue: it reads the next changes only when its client has taken
// the previous ones. It writes a long event in slices, from `LongEvents`.
import type { IncomingMessage } from 'node:http';
import type { Cancel } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { whenAborted } from '../../host/index.ts';
import type { Transaction, WatchedNames } from '../../kv/index.ts';
import { assert } from '../../lib/assert.ts';
import { requirePrefix } from '../access/rights.ts';
import { aheadError, bytesOf, readChanges } from '../changes.ts';
import { badRequest, isOver, type OutgoingResponse, outputOf } from '../common/index.ts';
import type { ApiExchange } from '../exchange.ts';
import type { EventSender } from '../long-events.ts';
import { versionsJson } from './contents.ts';
import { keyOrNamespaceOf, QueryParameters } from './request-parts.ts';

const HEARTBEAT_MS = 15_000;
const RETRY_MS = 1000;
/** A stream writes about this much at once. */
const SLICE_BYTES = 16 * 1024;
const POSITION = /^(?:(?<cluster>[\da-f]{16}):)?(?<revision>\d{1,15})$/;
const HEADERS = {
  'content-type': 'text/event-stream; charset=utf-8',
  // These two keep compression middleware and nginx from buffering the events.
  'cache-control': 'no-store, no-transform',
  'x-accel-buffering': 'no',
  'x-content-type-options': 'nosniff',
};

export async function watchKeys(exchange: ApiExchange): Promise<undefined> {
  const { parts, principal, request, reservation, response } = exchange;
  const { key, namespace } = keyOrNamespaceOf(exchange);
  const parameters = new QueryParameters(exchange, key === '' ? ['prefix', 'after'] : ['after']);
  const name = parameters.text('prefix') ?? key;
  requirePrefix(principal, 'read', namespace, name);
  const from = request.headers['last-event-id']?.toString() || parameters.text('after');
  const { cluster, revision } = POSITION.exec(from ?? '')?.groups ?? {};
  if (from !== undefined && revision === undefined) {
    throw badRequest('after and last-event-id must be a revision, or the id of an event');
  }
  const { keys } = parts.gateway;
  await parts.gateway.catchUp({});
  if (isOver(response)) return undefined;
  if (request.method === 'HEAD') return void response.writeHead(200, HEADERS).end();
  const release = parts.watchers.add(principal, 1);
  void exchange.ended.then(release);
  reservation.release();
  const stream = new ChangeStream(exchange, { name: `${namespace}/${name}`, isPrefix: key === '' });
  stream.start(revision === undefined ? keys.revision : Number(revision), cluster);
  return undefined;
}

/**
 * An EventSource gives up for good at any status but 200, and reconnects when a stream ends. So a
 * refusal that will pass becomes an empty stream. It has no blank line, because that would dispatch
 * an event without an id, after which some clients forget their position.
 */
export function forEventSource(
  { headers, method }: IncomingMessage,
  refusal: OutgoingResponse,
): OutgoingResponse {
  const isEventSource = method === 'GET' && /\btext\/event-stream\b/i.test(headers.accept ?? '');
  if (!isEventSource || (refusal.status < 500 && refusal.status !== 429)) return refusal;
  // The body of a refusal is one line.
  const body = Buffer.concat([Buffer.from(`retry: ${RETRY_MS}\n: `), refusal.body]);
  // A load balancer may then choose another member.
  return { status: 200, headers: { ...HEADERS, connection: 'close' }, body };
}

/** The event that a stream is sending in slices. */
interface LongEvent extends EventSender {
  readonly revision: number;
  sentBytes: number;
}

class ChangeStream {
  readonly #exchange: ApiExchange;
  readonly #watched: WatchedNames;
  readonly #cluster: string;
  readonly #cancels: Cancel[] = [];
  #stopWaiting: Cancel | undefined;
  #stopHeartbeat: Cancel | undefined;
  #position = 0;
  #long: LongEvent | undefined;
  #isEnded = false;

  constructor(exchange: ApiExchange, watched: WatchedNames) {
    this.#exchange = exchange;
    this.#watched = watched;
    this.#cluster = exchange.parts.gateway.node.status().cluster;
  }

  start(after: number, cluster: string | undefined): void {
    const { ended, parts, request, response } = this.#exchange;
    const { revision } = parts.gateway;
    response.writeHead(200, HEADERS);
    this.#position = after;
    if (cluster !== undefined && cluster !== this.#cluster)
      this.#reset('the position is from another cluster, or from before a restore');
    else if (after > revision) this.#reset(aheadError(after, revision).message);
    else this.#send('ready', `{"revision":${after}}`);
    this.#awaitHeartbeat();
    this.#pump();
    this.#cancels.push(parts.connections.whenClosing(request, this.#end));
    this.#cancels.push(whenAborted(parts.closing, this.#end));
    void ended.then(this.#end);
  }

  readonly #pump = (): void => {
    const { parts, response } = this.#exchange;
    const { keys } = parts.gateway;
    this.#stopWaiting = undefined;
    if (this.#isEnded || keys.isEnded || !this.#isAllowed()) return this.#end();
    while (!outputOf(response).writableNeedDrain) {
      if (outputOf(response).destroyed) return this.#end();
      const outcome = this.#sendNext();
      if (outcome === 'sent') continue;
      if (outcome === 'paused') return;
      this.#stopWaiting = keys.onChange(this.#watched, (seen) => {
        this.#position = Math.max(this.#position, seen);
        this.#stopWaiting = undefined;
        queueMicrotask(this.#pump);
      });
      return;
    }
    response.once('drain', this.#pump);
  };

  /** `paused`: the stream has ended, or waits for room for a long event. */
  #sendNext(): 'sent' | 'current' | 'paused' {
    try {
      if (this.#long !== undefined) return this.#sendSlice(this.#long) ? 'sent' : 'paused';
      return this.#sendChanges() ? 'sent' : 'current';
    } catch (error) {
      const isKnown = error instanceof CoxswainError;
      if (isKnown && !this.#long?.sentBytes) {
        this.#dropLong();
        this.#reset(error.message);
        return 'current';
      }
      if (!isKnown) this.#exchange.parts.mistakes.tell('a watch over HTTP failed', error, {});
      this.#end();
      return 'paused';
    }
  }

  /** Returns false if there were none. */
  #sendChanges(): boolean {
    const { parts, response } = this.#exchange;
    const batch = readChanges(parts.gateway.keys, this.#watched, this.#position, SLICE_BYTES);
    let text = '';
    for (const transaction of batch.transactions) {
      const event = bytesOf(transaction) > SLICE_BYTES ? undefined : this.#eventOf(transaction);
      if (event === undefined || text.length + event.length > 2 * SLICE_BYTES) {
        if (text === '') this.#long = this.#longEvent(transaction.revision);
        else response.write(Buffer.from(text));
        return true;
      }
      text += event;
      this.#position = transaction.revision;
    }
    // A socket keeps a string on the heap until it has been sent.
    if (text !== '') response.write(Buffer.from(text));
    this.#position = batch.revision;
    return text !== '';
  }

  #longEvent(revision: number): LongEvent {
    const { isPrefix, name } = this.#watched;
    const encode = () => {
      const next = this.#exchange.parts.gateway.keys.changeAfter(this.#position, this.#watched);
      assert(next?.revision === revision, 'a change stays in the log until it is compacted');
      return Buffer.from(this.#eventOf(next));
    };
    const key = `${revision} ${isPrefix} ${name}`;
    return { key, revision, sentBytes: 0, encode, wake: this.#pump };
  }

  /** Returns false if there is no room for the event. */
  #sendSlice(long: LongEvent): boolean {
    const { parts, response } = this.#exchange;
    const bytes = parts.longEvents.get(long);
    if (bytes === undefined) return false;
    // A view would keep the whole event in memory.
    const slice = Buffer.from(bytes.subarray(long.sentBytes, long.sentBytes + SLICE_BYTES));
    long.sentBytes += slice.length;
    if (long.sentBytes === bytes.length) {
      this.#position = long.revision;
      this.#dropLong();
    }
    response.write(slice);
    return true;
  }

  #dropLong(): void {
    if (this.#long !== undefined) this.#exchange.parts.longEvents.release(this.#long);
    this.#long = undefined;
  }

  #eventOf({ revision, versions }: Transaction): string {
    const data = `{"revision":${revision},"keys":${versionsJson(versions)}}`;
    return `event: change\n${this.#idLine(revision)}data: ${data}\n\n`;
  }

  /** Changes were missed. The client reads the keys again, and the stream goes on from now. */
  #reset(reason: string): void {
    this.#position = this.#exchange.parts.gateway.revision;
    this.#send('reset', JSON.stringify({ revision: this.#position, reason }));
  }

  #send(event: string, data: string): void {
    this.#exchange.response.write(`event: ${event}\n${this.#idLine()}data: ${data}\n\n`);
  }

  #idLine(revision: number = this.#position): string {
    return `id: ${this.#cluster}:${revision}\n`;
  }

  /** A member that is cut off sees no changes. It ends the stream, so that its client moves on. */
  #awaitHeartbeat(): void {
    const { parts, response } = this.#exchange;
    const beat = () => {
      if (this.#isEnded || !this.#isAllowed()) return this.#end();
      if (this.#stopWaiting !== undefined) {
        this.#position = Math.max(this.#position, parts.gateway.revision);
        response.write(`: alive\n${this.#idLine()}\n`);
      }
      this.#awaitHeartbeat();
    };
    this.#stopHeartbeat = parts.clock.after(HEARTBEAT_MS, () => {
      parts.gateway.catchUp({}).then(beat, this.#end);
    });
  }

  /** The token may have been removed from the file since the stream began. */
  #isAllowed(): boolean {
    const { parts, principal, request } = this.#exchange;
    if (principal.name === undefined) return true;
    const [namespace, ...rest] = this.#watched.name.split('/');
    try {
      requirePrefix(parts.authenticator.principalOf(request), 'read', namespace, rest.join('/'));
      return true;
    } catch {
      return false;
    }
  }

  readonly #end = (): void => {
    const { response } = this.#exchange;
    for (const cancel of [this.#stopWaiting, this.#stopHeartbeat, ...this.#cancels]) cancel?.();
    if (this.#isEnded) return;
    this.#isEnded = true;
    const isTorn = (this.#long?.sentBytes ?? 0) > 0;
    this.#dropLong();
    // A client that does not read would keep the server from closing.
    if (isTorn || outputOf(response).writableNeedDrain) response.destroy();
    else response.end();
  };
}
