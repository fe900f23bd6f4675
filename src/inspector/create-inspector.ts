// A live status page for a cluster, which can be mounted in any Node.js server.

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Http2ServerRequest, Http2ServerResponse } from 'node:http2';
import { backgroundClock } from '../host/index.ts';
import { createGuard } from './access.ts';
import { Handler } from './handler.ts';
import { Observer, type Publish } from './observer.ts';
import {
  apiPathOf,
  checkInspectorOptions,
  type InspectorOptions,
  type MemberInspectorOptions,
  machineDataAccessOf,
} from './options.ts';
import { PageFiles } from './page-files.ts';
import { Reporter } from './reporter.ts';
import { Streams } from './streams.ts';

/** A request listener for `node:http` and `node:http2`, which is also Express middleware. */
export interface Inspector extends AsyncDisposable {
  (request: Http2ServerRequest, response: Http2ServerResponse): void;
  (request: IncomingMessage, response: ServerResponse, next?: (error?: unknown) => void): void;
  /**
   * Ends the event streams of all open pages; otherwise `server.close()` would wait for them. Later
   * requests get status 503. The nodes and the server are yours to close.
   */
  close(): Promise<void>;
}

/**
 * Creates the inspector for the members in this process.
 *
 * ```ts
 * const inspector = createInspector({ nodes: [node], access: { token } });
 * createServer(inspector).listen(8080, '127.0.0.1');
 * ```
 *
 * In Express, mount it anywhere:
 *
 * ```ts
 * app.use('/inspector', inspector);
 * ```
 *
 * In Fastify:
 *
 * ```ts
 * for (const path of ['/inspector', '/inspector/*']) {
 *   app.all(path, (request, reply) => {
 *     reply.hijack();
 *     inspector(request.raw, reply.raw);
 *   });
 * }
 * ```
 *
 * While it is open, it samples each node every two seconds, and keeps the last 15 minutes.
 * Throws ERR_INVALID_OPTION.
 */
export function createInspector(options: InspectorOptions): Inspector {
  checkInspectorOptions(options);
  const { access, actions = [], clock = backgroundClock, members = {}, nodes } = options;
  const { alerts, conflicts, hub, keys, namespaces, showValues, sync } = options;
  const streams = new Streams(clock);
  const find = typeof nodes === 'function' ? nodes : () => nodes;
  const isWatched = () => !streams.isEmpty;
  const publish: Publish = (event, message) => streams.send(event, message);
  const { isForAdmins = false, leaderSample, machines }: MemberInspectorOptions = options;
  const observer = new Observer(find, clock, publish, isWatched, leaderSample);
  const reporter = new Reporter({
    alerts,
    conflicts,
    hub,
    machines,
    showValues,
    sync,
    clock,
    isWatched,
    publish: (report) => streams.send('report', report),
  });
  const guard = createGuard(access);
  const files = new PageFiles({ api: apiPathOf(options), machines: machineDataAccessOf(options) });
  const nowMs = () => clock.wallMs();
  const parts = { actions, files, guard, members, observer, reporter, streams, nowMs };
  const handler = new Handler({ ...parts, isForAdmins, keys, namespaces, showValues });
  const close = async () => {
    handler.close();
    observer.close();
    reporter.close();
    streams.close();
  };
  const inspector = (
    request: IncomingMessage | Http2ServerRequest,
    given: ServerResponse | Http2ServerResponse,
    next?: (error?: unknown) => void,
  ): void => {
    // `exchange.ts` has the few differences between the two.
    const response = given as ServerResponse;
    handler.answer(request as IncomingMessage, response, next).catch(() => {
      // A function of the host has thrown, so the request is denied.
      if (response.headersSent) response.destroy();
      else response.writeHead(500).end();
    });
  };
  return Object.assign(inspector, { close, [Symbol.asyncDispose]: close });
}
