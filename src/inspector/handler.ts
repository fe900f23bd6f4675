// Handles the page's requests. Only `act` changes anything, and only by POST.

import type { IncomingMessage, ServerResponse } from 'node:http';
import { hostOf, isOver } from '../http/common/index.ts';
import type { Guard } from './access.ts';
import { jobsView } from './job-view.ts';
import { changesView, keysView, locksView } from './key-views.ts';
import { FORMAT, type InspectorHello } from './messages.ts';
import type { Observer } from './observer.ts';
import type { InspectorAction, InspectorOptions } from './options.ts';
import type { PageFiles } from './page-files.ts';
import type { Reporter } from './reporter.ts';
import { findRoute, type InspectorRoute } from './routes.ts';
import {
  originsOf,
  type ResponseHeaders,
  securityHeaders,
  sharingHeaders,
} from './security-headers.ts';
import type { Streams } from './streams.ts';

export interface HandlerParts extends Pick<InspectorOptions, 'keys' | 'namespaces' | 'showValues'> {
  readonly actions: readonly InspectorAction[];
  readonly files: Pick<PageFiles, 'find'>;
  readonly guard: Guard;
  /** True if every visitor is an admin, who can read the errors of jobs with a command too. */
  readonly isForAdmins: boolean;
  readonly members: Readonly<Record<string, string>>;
  readonly observer: Observer;
  readonly reporter: Pick<Reporter, 'send'>;
  readonly streams: Streams;
  readonly nowMs: () => number;
}

type Next = (error?: unknown) => void;

const METHODS: Readonly<Record<InspectorRoute['to'], readonly string[]>> = {
  file: ['GET', 'HEAD'],
  redirect: ['GET', 'HEAD'],
  events: ['GET', 'HEAD', 'OPTIONS'],
  view: ['GET', 'HEAD'],
  act: ['POST'],
  nowhere: [],
};

/** The maximum length of a member id. */
const MAX_ID = 255;

const NOT_BUILT = 'The files of the page are missing. In a checkout, run `npm run build`.';

export class Handler {
  readonly #parts: HandlerParts;
  readonly #headers: ResponseHeaders;
  readonly #origins: readonly string[];
  #isClosed = false;

  constructor(parts: HandlerParts) {
    this.#parts = parts;
    this.#origins = originsOf(parts.members);
    this.#headers = securityHeaders(this.#origins);
  }

  close(): void {
    this.#isClosed = true;
  }

  async answer(request: IncomingMessage, response: ServerResponse, next?: Next): Promise<void> {
    const route = findRoute(request, next !== undefined);
    if (route.to === 'nowhere') {
      if (next === undefined) this.#say(response, 404, 'Not found.');
      else next();
      return;
    }
    const { method = '' } = request;
    if (!METHODS[route.to].includes(method)) {
      this.#say(response, 405, '', { allow: METHODS[route.to].join(', ') });
      return;
    }
    const sharing = sharingHeaders(request.headers.origin, this.#origins);
    // A CORS preflight, which the browser sends without the token.
    if (method === 'OPTIONS') {
      this.#say(response, 204, '', sharing);
      return;
    }
    const isStatic = route.to === 'file' || route.to === 'redirect';
    const isAllowed = await this.#parts.guard(request, isStatic ? 'static' : 'data');
    if (isOver(response)) return;
    if (!isAllowed) this.#say(response, 401, '', sharing);
    else if (this.#isClosed) this.#say(response, 503, 'The inspector is closed.', sharing);
    else if (route.to === 'file') await this.#sendFile(response, route.name, method === 'HEAD');
    else if (route.to === 'redirect') {
      this.#say(response, 308, '', { location: route.location });
    } else if (route.to === 'events') this.#stream(request, response, sharing);
    else if (route.to === 'view') this.#sendView(request, response, route);
    else await this.#act(request, response, route);
  }

  async #sendFile(response: ServerResponse, name: string, isHead: boolean): Promise<void> {
    const file = await this.#parts.files.find(name).catch(() => undefined);
    if (isOver(response)) return;
    if (file === undefined) {
      this.#say(response, 500, NOT_BUILT);
      return;
    }
    response.writeHead(200, { ...this.#headers, 'content-type': file.type });
    response.end(isHead ? undefined : file.text);
  }

  #sendView(
    request: IncomingMessage,
    response: ServerResponse,
    { name, query }: Extract<InspectorRoute, { to: 'view' }>,
  ): void {
    const { isForAdmins, keys, namespaces, nowMs, showValues = false } = this.#parts;
    if (keys === undefined) {
      this.#say(response, 404, 'This inspector has no keys. The option `keys` adds them.');
      return;
    }
    const allowed = namespaces?.(request);
    const viewer = {
      machine: typeof keys === 'function' ? keys() : keys,
      showsValues: showValues || (isForAdmins && name === 'jobs.json'),
      namespaces: allowed === undefined ? undefined : new Set(allowed),
    };
    const views = {
      'keys.json': keysView,
      'changes.json': changesView,
      'locks.json': locksView,
      'jobs.json': jobsView,
    };
    const view = views[name](viewer, new URLSearchParams(query), nowMs());
    if (view === undefined) {
      this.#say(response, 403, 'You may not see this namespace.');
      return;
    }
    response.writeHead(200, { ...this.#headers, 'content-type': 'application/json' });
    response.end(JSON.stringify(view));
  }

  #stream(request: IncomingMessage, response: ServerResponse, sharing: ResponseHeaders): void {
    const { actions, keys, members, namespaces, nowMs, observer, reporter, streams } = this.#parts;
    const isRestricted = namespaces?.(request) !== undefined;
    if (streams.isFull) {
      this.#say(response, 503, 'Too many pages are open.', { ...sharing, 'retry-after': '5' });
      return;
    }
    const hello: InspectorHello = {
      format: FORMAT,
      nowMs: nowMs(),
      members: observer.members,
      pages: members,
      actions: actions.map(({ name }) => name),
      ...(keys !== undefined && { hasKeys: true }),
      history: observer.history(),
      happened: observer.happened,
    };
    response.writeHead(200, {
      ...this.#headers,
      ...sharing,
      'content-type': 'text/event-stream',
      // Otherwise nginx would buffer the events.
      'x-accel-buffering': 'no',
    });
    if (request.method === 'HEAD') return void response.end();
    const isStillAllowed = async () =>
      (await this.#parts.guard(request, 'data')) &&
      (isRestricted || namespaces?.(request) === undefined);
    streams.add(response, hello, { isRestricted, isStillAllowed });
    observer.watched();
    reporter.send();
  }

  async #act(
    request: IncomingMessage,
    response: ServerResponse,
    { action: name, member }: Extract<InspectorRoute, { to: 'act' }>,
  ): Promise<void> {
    const { actions, observer } = this.#parts;
    // CSRF protection: browsers send the origin with a POST, so no other site can run an action.
    if (!isSameOrigin(request.headers.origin, hostOf(request))) {
      this.#say(response, 403, 'Only the page of this inspector may do that.');
      return;
    }
    const action = actions.find((each) => each.name === name);
    if (action === undefined || member === '' || member.length > MAX_ID) {
      this.#say(response, 404, 'There is no such action or member.');
      return;
    }
    let isDone = true;
    try {
      await action.run(member);
    } catch {
      isDone = false;
    }
    if (!this.#isClosed) observer.record(member, { what: 'action', name, isDone });
    if (isOver(response)) return;
    this.#say(response, isDone ? 204 : 409, isDone ? '' : 'The action failed.');
  }

  #say(response: ServerResponse, status: number, text: string, more: ResponseHeaders = {}): void {
    const type = text === '' ? {} : { 'content-type': 'text/plain; charset=utf-8' };
    response.writeHead(status, { ...this.#headers, ...type, ...more });
    response.end(text === '' ? undefined : `${text}\n`);
  }
}

function isSameOrigin(origin: string | undefined, host: string | undefined): boolean {
  if (origin === undefined || host === undefined || !URL.canParse(origin)) return false;
  return new URL(origin).host === host;
}
