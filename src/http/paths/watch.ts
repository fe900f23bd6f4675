// Watches a namespace with server-sent events, one for each transaction. The id of an event is
// `CLUSTER:REVISION`, so that a position from before a restore is not mistaken for a current one.
//
// A stream has a position, not a queue: it reads the next changes only when its client has taken
// the previous ones.
import type { Cancel } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { isOver, outputOf, whenAborted } from '../../host/index.ts';
import type { WatchedNames } from '../../kv/index.ts';
import { requireKey } from '../access/rights.ts';
import { aheadError, readChanges } from '../changes.ts';
import type { ApiExchange } from '../exchange.ts';
import { badRequest } from '../responses.ts';
import { versionsJson } from './contents.ts';
import { keyOrNamespaceOf, QueryParameters } from './request-parts.ts';

const HEARTBEAT_MS = 15_000;
const BATCH_BYTES = 64 * 1024;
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
  requireKey(principal, namespace);
  const from = request.headers['last-event-id']?.toString() || parameters.text('after');
  const { cluster, revision } = POSITION.exec(from ?? '')?.groups ?? {};
  if (from !== undefined && revision === undefined) {
    throw badRequest('after and last-event-id must be a revision, or the id of an event');
  }
  const { keys } = parts.gateway;
  await parts.gateway.catchUp({});
  if (isOver(response)) return undefined;
  const release = parts.watchers.add(principal, 1);
  void exchange.ended.then(release);
  reservation.release();
  const stream = new ChangeStream(exchange, { name: `${namespace}/${name}`, isPrefix: key === '' });
  stream.start(revision === undefined ? keys.revision : Number(revision), cluster);
  return undefined;
}

class ChangeStream {
  readonly #exchange: ApiExchange;
  readonly #watched: WatchedNames;
  readonly #cluster: string;
  readonly #cancels: Cancel[] = [];
  #stopWaiting: Cancel | undefined;
  #stopHeartbeat: Cancel | undefined;
  #position = 0;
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
      if (this.#sendChanges()) continue;
      this.#stopWaiting = keys.onChange(this.#watched, (seen) => {
        this.#position = Math.max(this.#position, seen);
        this.#stopWaiting = undefined;
        queueMicrotask(this.#pump);
      });
      return;
    }
    response.once('drain', this.#pump);
  };

  /** Returns false if there were none. */
  #sendChanges(): boolean {
    const { gateway, mistakes } = this.#exchange.parts;
    try {
      const batch = readChanges(gateway.keys, this.#watched, this.#position, BATCH_BYTES);
      for (const { revision, versions } of batch.transactions) {
        this.#position = revision;
        this.#send('change', `{"revision":${revision},"keys":${versionsJson(versions)}}`);
      }
      this.#position = batch.revision;
      return batch.transactions.length > 0;
    } catch (error) {
      if (error instanceof CoxswainError) this.#reset(error.message);
      else {
        mistakes.tell('a watch over HTTP failed', error, {});
        this.#end();
      }
      return false;
    }
  }

  /** Changes were missed. The client reads the keys again, and the stream goes on from now. */
  #reset(reason: string): void {
    this.#position = this.#exchange.parts.gateway.revision;
    this.#send('reset', JSON.stringify({ revision: this.#position, reason }));
  }

  #send(event: string, data: string): void {
    this.#exchange.response.write(`event: ${event}\n${this.#idLine()}data: ${data}\n\n`);
  }

  #idLine(): string {
    return `id: ${this.#cluster}:${this.#position}\n`;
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
    const [namespace] = this.#watched.name.split('/', 1);
    try {
      requireKey(parts.authenticator.principalOf(request), namespace);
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
    // A client that does not read would keep the server from closing.
    if (outputOf(response).writableNeedDrain) response.destroy();
    else response.end();
  };
}
