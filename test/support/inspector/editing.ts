// A member whose inspector may edit, behind a server in which a test can lose requests.
import { writeFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { join } from 'node:path';
import { ask, listen } from '../http/served.ts';
import { open, tempFolder } from '../open-cluster/members.ts';

export const secret = (name: string) => `${name}-0123456789abcdef`;
const TOKENS = [
  { name: 'anna', may: 'admin' },
  { name: 'ben', may: 'write', namespaces: ['shop'] },
  { name: 'rita', may: 'read' },
  {
    name: 'gina',
    grants: [
      { may: 'write', namespaces: ['dev.*'] },
      { may: 'read', namespaces: ['prod.*'] },
    ],
  },
].map((entry) => ({ ...entry, token: secret(entry.name) }));

/** Takes the place of the member for one write. `pass` hands the request to the member. */
export type Interceptor = (
  request: IncomingMessage,
  response: ServerResponse,
  pass: () => void,
) => unknown;

/** The member applies the write, and a proxy answers that it has timed out. */
export const loseResponse: Interceptor = (_request, response, pass) => {
  const { end, writeHead } = response;
  response.writeHead = () => writeHead.call(response, 504, {});
  response.end = () => end.call(response, 'Gateway Timeout');
  pass();
};

export const loseRequest: Interceptor = (_request, response) => response.writeHead(502).end();

/** A proxy serves the member under the path `base`, and passes each URL through `rewrite`. */
export async function editable({ base = '', rewrite = (url: string) => url, ...options } = {}) {
  const tokens = join(tempFolder(), 'tokens.json');
  const revoke = (name: string) =>
    writeFileSync(tokens, JSON.stringify(TOKENS.filter((entry) => entry.name !== name)));
  revoke('');
  const cluster = await open({ data: ':memory:', tokens, edit: true, ...options });
  await cluster.ready();
  const interceptors: Interceptor[] = [];
  const { url: direct } = await listen(cluster.handler);
  const { url } = await listen((request, response) => {
    if (!request.url.startsWith(`${base}/`)) return void response.writeHead(404).end();
    request.url = rewrite(request.url.slice(base.length));
    const pass = () => cluster.handler(request, response);
    const isWrite = request.method !== 'GET' && !request.url.includes('dryRun');
    const intercept = isWrite ? interceptors.shift() : undefined;
    return intercept === undefined ? pass() : intercept(request, response, pass);
  });
  /** Sends a request as the admin, past the interceptors. */
  const curl = (line: string, body?: string | Buffer, type?: string) =>
    ask(direct, line, { token: secret('anna'), body, headers: type && { 'content-type': type } });
  const path = (key: string) => `/v1/keys/shop/${encodeURIComponent(key)}`;
  return {
    cluster,
    url: url + base,
    interceptors,
    revoke,
    /** Leaves only this token, with another permission. */
    change: (name: string, may: string) =>
      writeFileSync(tokens, JSON.stringify([{ name, may, token: secret(name) }])),
    curl,
    put: (key: string, body: string | Buffer, type?: string) =>
      curl(`PUT ${path(key)}?reason=by+hand`, body, type),
    get: (key: string, query = '') => curl(`GET ${path(key)}${query}`),
  };
}
