// The HTTP API of a member. Try it with curl.
import type { IncomingMessage, ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import { CoxswainError } from 'coxswain';
import { type MetricSource, prometheusText, prometheusType } from 'coxswain/monitor';
import type { ConfigCommand } from '../01-memory-cluster/config-machine.ts';
import type { ConfigNode } from '../01-memory-cluster/members.ts';

interface Answer {
  readonly status: number;
  readonly body: unknown;
}

const LONGEST_BYTES = 64 * 1024;

/**
 * GET, PUT and DELETE of /config/KEY, with values as JSON; PUT with `If-None-Match: *` only makes a
 * new key. /live and /ready are for whoever starts the process, /metrics is for Prometheus, /status
 * for people.
 */
export async function answer(
  node: ConfigNode,
  metrics: readonly MetricSource[],
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  if (request.url?.split('?')[0] === '/metrics') {
    response.writeHead(200, { 'content-type': prometheusType });
    response.end(prometheusText(metrics));
    return;
  }
  const { body, status } = await ask(node, request).catch(failed);
  response.writeHead(status, { 'content-type': 'application/json' });
  response.end(`${JSON.stringify(body)}\n`);
}

async function ask(node: ConfigNode, request: IncomingMessage): Promise<Answer> {
  const { pathname } = new URL(request.url ?? '/', 'http://localhost');
  if (pathname.startsWith('/config/')) {
    const key = decodeURIComponent(pathname.slice('/config/'.length));
    return request.method === 'GET' ? get(node, key) : change(node, key, request);
  }
  const { health } = node.metrics();
  if (pathname === '/live') return { status: node.status().running ? 200 : 500, body: health };
  if (pathname === '/ready') return { status: health.cluster.canCommit ? 200 : 503, body: health };
  if (pathname === '/status') return { status: 200, body: node.status() };
  return { status: 404, body: { error: `there is no ${pathname}` } };
}

async function get(node: ConfigNode, key: string): Promise<Answer> {
  const value = await node.read({ type: 'get', key });
  return value === undefined ? { status: 404, body: null } : { status: 200, body: value };
}

async function change(node: ConfigNode, key: string, request: IncomingMessage): Promise<Answer> {
  const command = await commandOf(key, request);
  if (command === undefined) return { status: 400, body: { error: 'PUT a JSON value, or DELETE' } };
  const { index, result } = await node.propose(command);
  if (result.ok) return { status: 200, body: { index, ...result } };
  return { status: result.reason === 'exists' ? 412 : 404, body: result };
}

async function commandOf(
  key: string,
  request: IncomingMessage,
): Promise<ConfigCommand | undefined> {
  if (request.method === 'DELETE') return { type: 'delete', key };
  // Nobody is read from without an end.
  const isShort = Number(request.headers['content-length']) <= LONGEST_BYTES;
  if (request.method !== 'PUT' || !isShort) return undefined;
  const type = request.headers['if-none-match'] === '*' ? 'create' : 'set';
  try {
    const value: unknown = JSON.parse(await text(request));
    return isValue(value) ? { type, key, value } : undefined;
  } catch {
    return undefined;
  }
}

function isValue(value: unknown): value is string | number | boolean | null {
  return value === null || ['string', 'number', 'boolean'].includes(typeof value);
}

/** `outcome` is what a client has to look at: `unknown` means that it may have been done. */
function failed(error: unknown): Answer {
  if (error instanceof URIError) return { status: 400, body: { error: error.message } };
  if (!(error instanceof CoxswainError)) return { status: 500, body: { error: String(error) } };
  const { code, message, outcome, retryable } = error;
  return { status: retryable ? 503 : 500, body: { code, error: message, outcome } };
}
