// A cluster in memory whose members each have an HTTP server on loopback.
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { createMemoryCluster } from 'coxswain';
import { connect } from 'coxswain/client';
import { createHandler } from 'coxswain/http';
import { KvMachine } from 'coxswain/kv';
import { onTestFinished, vi } from 'vitest';
import { HttpServer } from '../../../src/cluster/member/http-server.ts';
import { CALLS_TYPE, decodeValue, encodeValue } from '../../../src/http/protocol/index.ts';
import { freePort } from '../../../tools/sim/free-ports.ts';
import { OWN_TOKEN } from './own-token.ts';

export const until = (check) => vi.waitFor(check, { timeout: 20_000, interval: 5 });

/** With `upgrade`, clients may upgrade their connections, as on the port of `openCluster`. */
export async function listen(listener, upgrade?) {
  const server = upgrade ? new HttpServer(listener).on('upgrade', upgrade) : createServer(listener);
  // Tests stop servers, and rely on nobody else answering there.
  server.listen(await freePort(), '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => stop(server));
  return { server, url: `http://127.0.0.1:${server.address().port}` };
}

export function stop(server) {
  server.close();
  server.closeAllConnections();
}

export async function served({
  size = 1,
  handler = {},
  isUpgrading = false,
  postOnly = false,
  ...options
} = {}) {
  const cluster = await createMemoryCluster({
    size,
    stateMachine: () => KvMachine.create(),
    electionTimeoutMs: size === 1 ? [40, 60] : [150, 300],
    heartbeatMs: 10,
    ...options,
  });
  const members = {};
  for (const id of cluster.ids) {
    const answer = (...both) => {
      members[id].requests++;
      members[id].handler(...both);
    };
    const upgrade = (request, socket, head) => {
      members[id].upgraded.push(socket);
      members[id].handler.upgrade(request, head);
    };
    const own = await listen(answer, postOnly ? undefined : upgrade);
    members[id] = { ...own, requests: 0, upgraded: [] };
  }
  const urls = cluster.ids.map((id) => members[id].url);
  const mount = (id) => {
    members[id].handler?.close();
    members[id].handler = createHandler({
      node: cluster.node(id),
      machine: cluster.machine(id),
      urls,
      logger: { debug() {}, info() {}, warn() {}, error: console.error },
      ...handler,
    });
  };
  for (const id of cluster.ids) mount(id);
  onTestFinished(async () => {
    for (const member of Object.values(members)) member.handler.close();
    await cluster.close();
  });
  const leader = await cluster.leader();
  await until(
    () =>
      isUpgrading ||
      leader.status().machineUpgrade === undefined ||
      Promise.reject(new Error('no version')),
  );
  return { cluster, members, urls, url: urls[0], mount, leader };
}

export async function connected(options) {
  const client = await connect(options);
  onTestFinished(() => client.close());
  return client;
}

/** Sends the path as it is. `fetch` would resolve dots in it. An empty `token` sends none. */
export async function open(url, line, { body, token = OWN_TOKEN, headers } = {}) {
  const [method, path] = line.split(' ');
  const all = { ...(token && { authorization: `Bearer ${token}` }), ...headers };
  const sent = request(url, { method, path, headers: all, agent: false }).end(body);
  const [response] = await once(sent, 'response');
  sent.on('error', () => undefined);
  response.on('error', () => undefined);
  return response;
}

export async function ask(url, line, options) {
  const response = await open(url, line, options);
  const bytes = await buffer(response);
  const { headers, statusCode: status } = response;
  return { status, headers, bytes, text: String(bytes), json: () => JSON.parse(bytes) };
}

/** Encodes a request with the calls `[kind, sequence, value]`. */
export function encodeCalls(calls, head) {
  return encodeValue({
    cluster: '',
    index: 0,
    waitMs: 10_000,
    session: 0,
    floor: 0,
    ...head,
    calls: calls.map(([kind, sequence, value]) => [kind, sequence, encodeValue(value)]),
  });
}

/** Sends calls without a client, and returns their replies. */
export async function sendCalls(url, calls, { token, ...head } = {}) {
  const body = encodeCalls(calls, head);
  const headers = { 'content-type': CALLS_TYPE };
  const { bytes } = await ask(url, 'POST /v1/calls', { body, token, headers });
  return decodeValue(bytes, 'member').replies.map((reply) => decodeValue(reply, 'member'));
}

export async function stream(url, path, options) {
  const response = await open(url, `GET ${path}`, options);
  const seen = {
    response,
    text: '',
    events: () =>
      [...seen.text.matchAll(/event: (\w+)\nid: (.*)\ndata: (.*)\n\n/g)].map(
        ([, event, id, data]) => ({ event, id, ...JSON.parse(data) }),
      ),
  };
  response.setEncoding('utf8').on('data', (chunk) => {
    seen.text += chunk;
  });
  return seen;
}

/** Passes requests on to `target()`, and drops the answer whenever `drops()` says so. */
export function proxy(target, drops) {
  return listen(async (incoming, outgoing) => {
    try {
      const { host: _host, ...headers } = incoming.headers;
      const answer = await ask(target(), `POST ${incoming.url}`, {
        body: await buffer(incoming),
        headers,
      });
      if (await drops()) outgoing.destroy();
      else
        outgoing
          .writeHead(answer.status, { 'content-type': answer.headers['content-type'] })
          .end(answer.bytes);
    } catch {
      outgoing.writeHead(502).end('Bad Gateway');
    }
  });
}
