// `cluster.handler` in a process that shares its folder. It passes each request to the member, in
// whichever process that runs, and waits for it during a takeover. `/live` is about this process,
// and so is `/ready` while it closes, or has no member to ask.
import type { ClientRequest, IncomingMessage, RequestOptions, ServerResponse } from 'node:http';
import { CoxswainError, type Outcome } from '../../errors.ts';
import { backgroundClock, pause, systemClock, whenAborted } from '../../host/index.ts';
import {
  Connections,
  type NodeHandler,
  nodeHttp,
  originForm,
  writeHead,
} from '../../http/common/index.ts';
import { Authenticator, isApiRequest, refuseRequest } from '../../http/internal.ts';
import { type MetricSource, prometheusText } from '../../monitor/index.ts';
import { Endpoints } from '../endpoints.ts';
import type { ClusterSettings } from '../options/settings.ts';
import { bodyOf, describeRequest } from './relayed-request.ts';
import type { Succession } from './succession.ts';

export interface SharedHandlerParts {
  readonly settings: ClusterSettings;
  readonly succession: Succession;
  readonly holderPath: string;
  /** The metrics of this process, which are added to those of the member. */
  readonly lives: MetricSource;
  readonly isLive: () => boolean;
}

/** `unsent`: the member has done nothing. `lost`: it has gone before its response began. */
type Attempt = 'answered' | 'unsent' | 'lost';

interface Relay {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly options: RequestOptions;
  /** True if the request changes nothing, so that it may be sent twice, or be given up. */
  readonly isSafe: boolean;
}

/** How long a request waits for a takeover. */
const TAKEOVER_MS = 3000;
const RETRY_MS = 10;
const OF_CONNECTION = ['connection', 'keep-alive', 'transfer-encoding'];

export class SharedHandler {
  readonly #parts: SharedHandlerParts;
  /** Answers in place of the member. */
  readonly #endpoints: Endpoints;
  readonly #connections = new Connections();
  readonly #closing = new AbortController();

  constructor(parts: SharedHandlerParts) {
    const { api, logger } = parts.settings;
    this.#parts = parts;
    this.#endpoints = new Endpoints({
      logger,
      node: () => undefined,
      isLive: parts.isLive,
      obstacle: () => this.#obstacle(),
      sites: undefined,
      tokens: new Authenticator(api, backgroundClock, logger),
      isMember: true,
    });
  }

  /** As `Endpoints.prepare`. */
  prepare(): NodeHandler {
    this.#endpoints.prepare();
    return this.#handler;
  }

  readonly #handler: NodeHandler = (request, response, next) => {
    const path = pathOf(request);
    const [, first] = path.split('/', 2);
    const { devices, peers } = this.#parts.settings.sites;
    const isSync = first === 'sync' && (devices || peers.length > 0);
    // A member that is closing sends its clients elsewhere, and ends its streams.
    const endsAtClosing = path === '/ready' || first === 'inspector' || isApiRequest(request);
    const isRelayed = endsAtClosing
      ? !this.#closing.signal.aborted
      : path === '/metrics' || isSync || (first === 'v1' && next === undefined);
    if (!isRelayed) return this.#endpoints.handler(request, response, next);
    if (isSync) this.#endWithServer(request, response);
    this.#relay(request, response, path === '/ready').catch(() => response.destroy());
  };

  /** Ends the event streams that pass through this process. */
  beginClosing(): void {
    this.#closing.abort();
    this.#endpoints.closeStreams();
  }

  async #relay(request: IncomingMessage, response: ServerResponse, isProbe: boolean) {
    const { succession } = this.#parts;
    const isSafe = request.method === 'GET' || request.method === 'HEAD';
    const options = { ...describeRequest(request), socketPath: this.#parts.holderPath };
    const untilMs = systemClock.now() + TAKEOVER_MS;
    let attempt: Attempt = 'unsent';
    for (let isLast = false; !isLast && (attempt === 'unsent' || isSafe);) {
      await this.#awaitTakeover(untilMs);
      if (response.destroyed || response.headersSent) return;
      if (succession.isStuck || succession.phase === undefined) break;
      attempt = await this.#send({ request, response, options, isSafe });
      if (attempt === 'answered') return;
      isLast = systemClock.now() >= untilMs;
      await pause(systemClock, RETRY_MS, undefined);
    }
    if (response.destroyed || response.headersSent) return;
    if (isProbe) return this.#endpoints.handler(request, response);
    // The reason names paths and processes, and the caller may have no token.
    const message = "this member does not answer; the process's log output has the cause";
    const outcome = attempt === 'lost' && !isSafe ? 'unknown' : 'not-applied';
    refuseRequest(request, response, unavailable(message, outcome));
  }

  /** The long poll of another site would delay the host's server. */
  #endWithServer(request: IncomingMessage, response: ServerResponse): void {
    const refuse = () =>
      refuseRequest(request, response, unavailable('the server is closing', 'unknown'));
    response.once('close', this.#connections.whenClosing(request, refuse));
  }

  /** A member that has never been ready says so itself, at once. */
  async #awaitTakeover(untilMs: number): Promise<void> {
    const { succession } = this.#parts;
    const isOver = () => {
      const { phase } = succession;
      const isFirst = phase === 'open' && !succession.wasPrepared;
      return phase === 'prepared' || isFirst || succession.isStuck || undefined;
    };
    if (isOver()) return;
    const timeoutMs = Math.max(1, Math.ceil(untilMs - systemClock.now()));
    await succession.waits.until(isOver, () => 'a takeover', { timeoutMs }).catch(() => false);
  }

  #send({ isSafe, options, request, response }: Relay): Promise<Attempt> {
    return new Promise((resolve) => {
      const outgoing = nodeHttp.request({ ...options, agent: false });
      const giveUp = () => void outgoing.destroy();
      let isAccepted = false;
      // A frozen holder may wake up and carry the request out, so only a safe one is given up.
      const cancel = isSafe ? systemClock.after(TAKEOVER_MS, giveUp) : undefined;
      response.once('close', giveUp);
      outgoing.on('continue', () => {
        isAccepted = true;
        cancel?.();
        const body = isSafe ? undefined : bodyOf(request);
        if (body === undefined || body instanceof Uint8Array) outgoing.end(body);
        else body.pipe(outgoing);
      });
      outgoing.on('response', (answer) => {
        resolve('answered');
        this.#passBack(answer, outgoing, request, response);
      });
      // `close` follows, and says all that matters.
      outgoing.on('error', () => undefined);
      outgoing.on('close', () => {
        cancel?.();
        response.off('close', giveUp);
        resolve(isAccepted ? 'lost' : 'unsent');
      });
    });
  }

  #passBack(
    answer: IncomingMessage,
    outgoing: ClientRequest,
    request: IncomingMessage,
    response: ServerResponse,
  ): void {
    // A timeout in the host's framework may have responded already.
    if (response.destroyed || response.headersSent) return void outgoing.destroy();
    const headers = Object.entries(answer.headers).filter(([n]) => !OF_CONNECTION.includes(n));
    const isStream = answer.headers['content-type']?.startsWith('text/event-stream') === true;
    const status = answer.statusCode ?? 500;
    // An idle connection would delay the host's server when a stream has ended.
    const wantsClose = (isStream || status === 503) && request.httpVersionMajor === 1;
    writeHead(request, response, status, Object.fromEntries(headers), wantsClose);
    if (status === 200 && request.method === 'GET' && pathOf(request) === '/metrics') {
      response.write(prometheusText([this.#parts.lives]));
    }
    answer.pipe(response);
    // A refusal may leave a part of the body, behind which the next request waits.
    answer.once('end', () => request.unpipe(outgoing).resume());
    // An incomplete backup must not look complete. A client of events connects again.
    const cut = () => {
      answer.unpipe(response);
      outgoing.destroy();
      if (isStream) response.end();
      else response.destroy();
    };
    answer.on('error', cut);
    if (!isStream) return;
    const cancels = [
      whenAborted(this.#closing.signal, cut),
      this.#connections.whenClosing(request, cut),
    ];
    answer.once('close', () => {
      for (const cancel of cancels) cancel();
    });
  }

  #obstacle(): string {
    if (this.#closing.signal.aborted) return 'this process is closing';
    return this.#parts.succession.obstacle ?? 'the process that runs the member does not answer';
  }
}

function unavailable(message: string, outcome: Outcome): CoxswainError {
  return new CoxswainError('ERR_CLOSED', message, { outcome, retryable: true });
}

function pathOf({ url = '' }: IncomingMessage): string {
  return originForm(url).split('?', 1).join();
}
