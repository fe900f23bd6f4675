// What a member answers over HTTP: probes, metrics, the inspector, clients and other sites.
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { NodeHandler } from '../carriers/index.ts';
import type { Clock, Logger } from '../contracts/index.ts';
import { systemClock } from '../host/index.ts';
import { originForm } from '../http/common/index.ts';
import type { ApiHandler } from '../http/index.ts';
import {
  type Authenticator,
  CallIntake,
  isApiRequest,
  refuseUnready,
  refuseUnreadyUpgrade,
} from '../http/internal.ts';
import {
  type Authorize,
  createInspector,
  type Inspector,
  type InspectorOptions,
} from '../inspector/index.ts';
import type { MemberInspectorOptions } from '../inspector/internal.ts';
import {
  type MetricSource,
  nodeMetrics,
  prometheusText,
  prometheusType,
} from '../monitor/index.ts';
import { labelledBy, machineMetrics } from '../monitor/internal.ts';
import type { MemberNode } from './member/member-proposer.ts';
import type { Sites } from './member/sites.ts';

export interface EndpointsParts {
  readonly node: () => MemberNode | undefined;
  readonly logger: Logger;
  readonly isLive: () => boolean;
  /** Returns why the member is not ready, or undefined if it is. */
  readonly obstacle: () => string | undefined;
  readonly sites: Sites | undefined;
  readonly backups?: () => MetricSource | undefined;
  readonly monitors?: (node: MemberNode) => readonly MetricSource[];
  readonly lives?: MetricSource;
  readonly tokens: Pick<Authenticator, 'bearerOf' | 'close' | 'explainRefusal' | 'prepare'>;
  readonly isMember: boolean;
  /** With a clock, a request waits a little for a member that is starting. */
  readonly clock?: Pick<Clock, 'after'>;
  readonly inspected?: Pick<InspectorOptions, 'edit' | 'keys' | 'showValues'>;
  readonly machines?: MemberInspectorOptions['machines'];
  readonly leaderSample?: MemberInspectorOptions['leaderSample'];
}

/** An election takes about this long, and a balancer should soon turn to another member. */
const START_WAIT_MS = 2000;
const PLAIN_TEXT = 'text/plain; charset=utf-8';
const OF_ALL = '/live, /ready, /metrics';
const OF_MEMBER = `${OF_ALL}, /v1/, /inspector/`;
const NO_TOKEN = 'Send a bearer token that has `metrics: true`, or is not limited to namespaces.';

export class Endpoints {
  readonly #parts: EndpointsParts;
  readonly #isAllowed: (request: IncomingMessage) => boolean;
  readonly #inspector: Inspector;
  readonly #scrapes = new CallIntake(systemClock);
  /** Undefined until the member is prepared for writes. */
  #api: ApiHandler | undefined;
  #isClosing = false;
  /** Each answers a request that waits for the start. */
  readonly #early = new Set<() => void>();

  constructor(parts: EndpointsParts) {
    const { node, sites, tokens } = parts;
    this.#parts = parts;
    this.#isAllowed = (request) => {
      const principal = tokens.bearerOf(request);
      return principal !== undefined && principal.namespaces === undefined;
    };
    // The page shows the status and the members, which `/v1/` shows only to admins.
    const isAdmin: Authorize = (request, scope) =>
      scope === 'static' || tokens.bearerOf(request)?.may === 'admin';
    const options: MemberInspectorOptions = {
      nodes: () => [node() ?? []].flat(),
      access: isAdmin,
      sync: sites?.monitor,
      conflicts: sites?.conflicts,
      hub: sites?.engine,
      machines: parts.machines,
      leaderSample: parts.leaderSample,
      isForAdmins: true,
      ...parts.inspected,
    };
    this.#inspector = createInspector(options);
  }

  /** An error that left a request's listener would end the process. */
  readonly handler: NodeHandler = (request, response, next) => {
    let isPassedOn = false;
    const passOn = () => {
      isPassedOn = true;
      next?.();
    };
    try {
      this.#route(request, response, next && passOn);
    } catch (err) {
      // The application's own routes keep their errors.
      if (isPassedOn) throw err;
      this.#fail(response, err);
    }
  };

  #fail(response: ServerResponse, err: unknown): void {
    this.#parts.logger.error({ err }, 'an HTTP request failed');
    if (response.headersSent) response.destroy();
    else say(response, 500, 'The request has failed. The log of this process has the error.');
  }

  readonly #route: NodeHandler = (request, response, next) => {
    const { sites } = this.#parts;
    const [path = ''] = originForm(request.url ?? '').split('?', 1);
    const [, first] = path.split('/', 2);
    if (path === '/live' || path === '/ready' || path === '/metrics') {
      this.#answer(path, request, response);
    } else if (first === 'inspector') this.#inspector(request, response);
    else if (first === 'sync' && sites !== undefined) sites.carrier.handler(request, response);
    else if (this.#api !== undefined && first === 'v1') this.#api(request, response, next);
    else if (this.#mayWait(path, request)) this.#waitForStart(request, response, next);
    else if (this.#parts.isMember && refuseUnready(request, response, this.#step())) return;
    else if (next !== undefined) next();
    else
      say(
        response,
        404,
        `Not found. The endpoints are ${this.#parts.isMember ? OF_MEMBER : OF_ALL}.`,
      );
  };

  /** Returns `handler`, for a server. Throws ERR_INVALID_OPTION if there can be no token. */
  prepare(): NodeHandler {
    this.#parts.tokens.prepare();
    return this.handler;
  }

  /** The listener for `upgrade`, on a server whose requests are `UpgradableRequest`s. */
  upgrade(request: IncomingMessage, head: Uint8Array): void {
    if (this.#api === undefined) refuseUnreadyUpgrade(request);
    else this.#api.upgrade(request, head);
  }

  /** Undefined until the member is prepared for writes. */
  get api(): ApiHandler | undefined {
    return this.#api;
  }

  serveClients(api: ApiHandler): void {
    this.#api = api;
    if (this.#isClosing) api.close();
    for (const answer of this.#early) answer();
  }

  /** Ends the event streams of inspector pages and watches, and sends clients elsewhere. */
  closeStreams(): void {
    this.#isClosing = true;
    this.#api?.close();
    for (const answer of this.#early) answer();
    this.#parts.tokens.close();
    void this.#inspector.close();
  }

  /** A worker does not wait, because it knows the other members. */
  #mayWait(path: string, request: IncomingMessage): boolean {
    const isStarting = this.#parts.clock && !this.#isClosing && this.#step() === undefined;
    return isStarting === true && path !== '/v1/calls' && isApiRequest(request);
  }

  #waitForStart(...[request, response, next]: Parameters<NodeHandler>): void {
    const answer = () => {
      this.#early.delete(answer);
      cancel?.();
      if (this.#api === undefined) refuseUnready(request, response, this.#step());
      else this.#api(request, response, next);
    };
    const cancel = this.#parts.clock?.after(START_WAIT_MS, answer);
    this.#early.add(answer);
  }

  /** Unlike the other reasons for not being ready, this one names no member or address. */
  #step(): string | undefined {
    return this.#parts.node()?.owner.floor.refusal()?.message;
  }

  #answer(path: string, request: IncomingMessage, response: ServerResponse): void {
    const { isLive, obstacle, tokens } = this.#parts;
    if (request.method !== 'GET' && request.method !== 'HEAD') {
      say(response, 405, 'Use GET.', { allow: 'GET, HEAD' });
    } else if (path === '/live') {
      say(response, isLive() ? 200 : 503, isLive() ? 'live' : 'stopped');
    } else if (path === '/ready') {
      const why = obstacle();
      // The reason names members and their addresses.
      const shown = this.#isAllowed(request) ? `not ready: ${why}` : 'not ready';
      say(response, why === undefined ? 200 : 503, why === undefined ? 'ready' : shown);
    } else if (tokens.bearerOf(request)?.metrics ?? this.#isAllowed(request)) {
      const send = (text: string) =>
        void response.writeHead(200, { 'content-type': prometheusType }).end(text);
      const sent = this.#scrapes.take(() => send(this.#metrics()));
      sent.catch((err: unknown) => this.#fail(response, err));
    } else {
      const problem = tokens.bearerOf(request) ? NO_TOKEN : tokens.explainRefusal(request);
      say(response, 401, problem, { 'www-authenticate': 'Bearer' });
    }
  }

  #metrics(): string {
    const { backups, lives, machines, node, sites } = this.#parts;
    const monitors = [sites?.monitor ?? [], backups?.() ?? [], lives ?? []].flat();
    const ofNode = (member: MemberNode) => [
      nodeMetrics(member),
      ...(this.#parts.monitors?.(member) ?? []),
      ...(machines ? [machineMetrics(member, machines.read)] : []),
    ];
    const sources = [...[node() ?? []].flat().flatMap(ofNode), labelledBy(node(), monitors)];
    return prometheusText(sources);
  }
}

function say(response: ServerResponse, status: number, text: string, more = {}): void {
  const headers = { 'content-type': PLAIN_TEXT, 'x-content-type-options': 'nosniff' };
  response.writeHead(status, { ...headers, 'cache-control': 'no-store', ...more }).end(`${text}\n`);
}
