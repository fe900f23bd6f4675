// What a process answers at its socket in a shared folder:
//
//   /state      what it is, and whether it runs the member
//   /v1/calls   the calls of all processes, with the rights of the member's own code
//   /relayed    a request that has reached `cluster.handler`, with the rights of its caller
//
// Whoever reaches `cluster.handler` chooses neither the path nor the headers that arrive here.
import type { IncomingMessage, ServerResponse } from 'node:http';
import { refuseUnready, refuseUnreadyUpgrade } from '../../http/internal.ts';
import { HttpServer } from '../member/http-server.ts';
import { KEEP_ALIVE_MS } from '../member/ports.ts';
import { HEARTBEAT_MS, STATE_PATH } from './process-state.ts';
import { MAX_HEADER_BYTES, restoreRequest } from './relayed-request.ts';
import type { Succession } from './succession.ts';

export function createProcessServer(succession: Succession): HttpServer {
  const server = new HttpServer((request, response) => {
    const api = succession.held?.api;
    const [path, query] = (request.url ?? '').split('?', 2);
    if (path === STATE_PATH) void answerState(succession, new URLSearchParams(query), response);
    else if (api !== undefined) api(request, response);
    else if (!refuseUnready(request, response)) response.writeHead(404).end();
  });
  server.on('upgrade', (request, _socket, head) => {
    const api = succession.held?.api;
    if (api === undefined) refuseUnreadyUpgrade(request);
    else api.upgrade(request, head);
  });
  server.on('checkContinue', (request, response) => answerRelayed(succession, request, response));
  return Object.assign(server, {
    keepAliveTimeout: KEEP_ALIVE_MS,
    maxHeaderSize: MAX_HEADER_BYTES,
  });
}

async function answerState(
  succession: Succession,
  query: URLSearchParams,
  response: ServerResponse,
): Promise<void> {
  const after = query.get('after');
  const hasChanged = () => succession.held?.phase !== after || undefined;
  const heartbeat = { timeoutMs: HEARTBEAT_MS };
  await succession.waits.until(hasChanged, () => 'nothing changed', heartbeat).catch(() => false);
  response.writeHead(200, { 'content-type': 'application/json' });
  response.end(JSON.stringify(succession.state));
}

/** Without `100 Continue`, the sender knows that nothing was done, and tries the next holder. */
function answerRelayed(
  { held }: Succession,
  request: IncomingMessage,
  response: ServerResponse,
): void {
  if (held?.member === undefined || held.phase === 'leaving') return void response.destroy();
  const { handler } = held.member.endpoints;
  held.serve(new Promise((resolve) => response.once('close', resolve)));
  response.writeContinue();
  try {
    restoreRequest(request, () => handler(request, response));
  } catch {
    response.destroy();
  }
}
