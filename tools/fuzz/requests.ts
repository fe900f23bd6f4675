// Sends changed copies of valid requests to a member over HTTP: to `/v1/calls`, and to the paths
// for curl. Each is handled or is refused with a code, the member goes on working, and a limited
// token neither sees nor changes a key outside its namespace.
import { once } from 'node:events';
import { Agent, createServer, type IncomingMessage, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { systemClock } from '../../src/host/index.ts';
import { createHandler } from '../../src/http/index.ts';
import { type Clock, createMemoryCluster } from '../../src/index.ts';
import { KvClient, KvMachine } from '../../src/kv/index.ts';
import { createPrng } from '../../src/lib/prng.ts';
import type { Tally } from './decoding.ts';
import { type FuzzRequest, RequestSamples, TOKENS, VAULT } from './request-samples.ts';

const SECRET = 'the-content-of-the-vault';
/** Mutations use up a session, for example by raising its floor. */
const REQUESTS_A_SESSION = 25;
const SILENT_MS = 30_000;
/** The code of an error that had none, and the words of such errors. */
const UNTYPED = /ERR_INVARIANT|Cannot (read|convert|use)|is not (a function|iterable)/;
/** A long poll ends at once. */
const HASTY_CLOCK: Clock = {
  now: () => systemClock.now(),
  wallMs: () => systemClock.wallMs(),
  after: (_ms, callback) => systemClock.after(1, callback),
  soon: (callback) => systemClock.soon(callback),
};

/** Tries `count` requests. Throws what must not happen. */
export async function fuzzRequests(seed: number, count: number, tally: Tally): Promise<void> {
  const timing = { electionTimeoutMs: [40, 60], heartbeatMs: 10 } as const;
  const stateMachine = () => KvMachine.create();
  const cluster = await createMemoryCluster({ size: 1, stateMachine, ...timing });
  const node = await cluster.leader();
  const logged: string[] = [];
  const log = ({ err }: { err?: unknown }) => void logged.push(`${(err as Error)?.stack}`);
  const logger = { debug: log, info: log, warn: log, error: log };
  const options = { node, machine: cluster.machine('a'), tokens: TOKENS, logger };
  const handler = createHandler({ ...options, clock: HASTY_CLOCK });
  const server = createServer(handler).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const agent = new Agent({ keepAlive: true });
  const send = (one: FuzzRequest) => exchange(agent, (server.address() as AddressInfo).port, one);
  try {
    const vault = new KvClient({ proposer: node, namespace: VAULT });
    await vault.set('k', SECRET);
    const samples = new RequestSamples(createPrng(seed));
    for (let at = 0; at < count; at++, tally.tried++) {
      if (at % REQUESTS_A_SESSION === 0) samples.opened((await send(samples.opening())).body);
      const changed = samples.next();
      const { body, status } = await send(changed);
      const fault = logged[0] ?? faultOf(changed, status, body.toString());
      if (fault !== undefined) throw new Error(`${describe(changed)}: ${fault}`);
      if (status < 400) tally.read++;
    }
    const { version } = await vault.set('k', SECRET);
    if (version !== 2) throw new Error('a token has written outside its namespace');
  } finally {
    agent.destroy();
    handler.close();
    server.close();
    await cluster.close();
  }
}

function faultOf({ isAdmin }: FuzzRequest, status: number, body: string): string | undefined {
  if (!isAdmin && body.includes(SECRET)) return 'a token has read outside its namespace';
  // Node.js itself refuses a request that it cannot parse, without a body.
  const lacksCode = status >= 400 && body !== '' && !body.includes('"code":"ERR_');
  return status === 500 || lacksCode || UNTYPED.test(body) ? `${status} ${body}` : undefined;
}

async function exchange(agent: Agent, port: number, changed: FuzzRequest) {
  const { body, headers, method, path } = changed;
  const target = { host: '127.0.0.1', port, agent, timeout: SILENT_MS };
  const length = { 'content-length': body.length };
  const sent = request({ ...target, method, path, headers: { ...headers, ...length } }).end(body);
  sent.on('timeout', () => sent.destroy(new Error(`${describe(changed)}: there is no answer`)));
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  const status = response.statusCode ?? 0;
  if (!response.headers['content-type']?.startsWith('text/event-stream')) {
    return { status, body: await buffer(response) };
  }
  const [first] = (await once(response, 'data')) as [Buffer];
  response.destroy();
  return { status, body: first };
}

function describe({ body, headers, method, path }: FuzzRequest): string {
  return `${method} ${path} ${JSON.stringify(headers)} ${Buffer.from(body).toString('hex')}`;
}
