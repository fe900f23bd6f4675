// The configuration centre over HTTP, for curl: /NAMESPACE/KEY, with values as JSON.
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { json } from 'node:stream/consumers';
import { CoxswainError } from 'coxswain';
import { KvClient, type KvMachine, type KvProposer } from 'coxswain/kv';

const LONGEST_BYTES = 64 * 1024;

/**
 * GET reads a key, or with `?history` its versions, or all keys of /NAMESPACE/; PUT writes, DELETE
 * deletes, POST with `?rollback=VERSION` brings a version back, and GET with `?watch` says what
 * changes, a line each. `ifRevision` makes a write wait for nobody: it is done, or refused.
 */
export function serve(proposer: KvProposer, machine: KvMachine): Server {
  return createServer((request, response) => {
    answer(proposer, machine, request, response).catch((error: unknown) => {
      const known = error instanceof CoxswainError ? error : undefined;
      const status = known?.code === 'ERR_CONDITION' ? 409 : known?.retryable ? 503 : 400;
      send(response, status, { code: known?.code, error: String(error) });
    });
  });
}

async function answer(
  proposer: KvProposer,
  machine: KvMachine,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const { pathname, searchParams } = new URL(request.url ?? '/', 'http://localhost');
  const [, namespace = '', ...rest] = decodeURIComponent(pathname).split('/');
  const key = rest.join('/');
  const by = request.headers['x-user'];
  const client = new KvClient<unknown>({
    proposer,
    machine,
    namespace,
    ...(typeof by === 'string' ? { by } : {}),
  });
  const revision = searchParams.get('ifRevision');
  const options = {
    ifRevision: revision === null ? undefined : Number(revision),
    reason: searchParams.get('reason') ?? undefined,
  };
  switch (request.method) {
    case 'PUT':
      if (!(Number(request.headers['content-length']) <= LONGEST_BYTES)) {
        return send(response, 413, { error: `values have at most ${LONGEST_BYTES} bytes` });
      }
      return send(response, 200, await client.set(key, await json(request), options));
    case 'DELETE':
      return send(response, 200, await client.delete(key, options));
    case 'POST': {
      const version = Number(searchParams.get('rollback'));
      return send(response, 200, await client.rollback(key, version, options));
    }
    default:
      if (searchParams.has('watch')) return watch(client, key, response);
      return send(response, 200, await read(client, key, searchParams.has('history')));
  }
}

async function read(client: KvClient<unknown>, key: string, history: boolean): Promise<unknown> {
  if (history) return client.history(key);
  if (key !== '') return (await client.get(key)) ?? null;
  const all: Record<string, unknown> = {};
  for await (const { content, key } of client.list()) all[key] = content;
  return all;
}

async function watch(
  client: KvClient<unknown>,
  prefix: string,
  response: ServerResponse,
): Promise<void> {
  const over = new AbortController();
  response.once('close', () => over.abort());
  response.writeHead(200, { 'content-type': 'application/x-ndjson' });
  response.flushHeaders();
  for await (const event of client.watch({ prefix }, { signal: over.signal })) {
    response.write(`${JSON.stringify(event)}\n`);
  }
}

function send(response: ServerResponse, status: number, body: unknown): void {
  response.writeHead(status, { 'content-type': 'application/json' });
  response.end(`${JSON.stringify(body)}\n`);
}
