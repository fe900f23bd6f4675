// A process of the drill: a member, the quiet caller, or the greedy caller's worker.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { Agent } from 'node:https';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { openCluster } from 'coxswain/cluster';
import { answerParent, logger } from '../../processes/answer-parent.ts';
import type { Named } from '../../processes/service-process.ts';
import type { WorkerBurst } from './bursts.ts';
import { sendRequest } from './send-request.ts';
import { machines } from './shop.ts';
import { sendBurst } from './worker-bursts.ts';

export interface DrillSettings extends Named {
  readonly role: 'member' | 'quiet' | 'worker';
  readonly secret: string;
  readonly urls: string[];
  readonly member?: { readonly id: string; readonly members: string; readonly http: string };
}

export type DrillRequest =
  | { readonly type: 'standing' | 'writes' }
  | { readonly type: 'devices'; readonly count: number }
  | { readonly type: 'burst'; readonly burst: WorkerBurst; readonly secrets: readonly string[] };

export interface Standing {
  readonly term: number;
  readonly isLeader: boolean;
  readonly residentMib: number;
  /** The most CPU time between two timers since the last request. A busy host does not raise it. */
  readonly blockedMs: number;
}

/** What the quiet caller has seen since it was last asked. */
export interface QuietWrites {
  count: number;
  longestMs: number;
  readonly failures: string[];
}

const MAX_FILES = 1024;
const MAX_SESSIONS = 100;
const WRITE_EVERY_MS = 100;

const { journals, member, role, secret, urls }: DrillSettings = JSON.parse(process.argv[2] ?? '');
const read = (name: string) => readFileSync(join(journals, name), 'utf8');
const ca = read('ca.pem');
const quietToken = `quiet-${secret}`;

async function runMember(own: NonNullable<typeof member>): Promise<void> {
  execFileSync('prlimit', [`--pid=${process.pid}`, `--nofile=${MAX_FILES}`]);
  const cluster = await openCluster({
    ...own,
    data: join(journals, own.id),
    https: { cert: read('host.pem'), key: read('host.key') },
    httpUrls: urls,
    secret,
    token: secret,
    tokens: [{ name: 'quiet', token: quietToken, may: 'write', namespaces: ['quiet'] }],
    site: 'office',
    devices: true,
    node: { sessions: { max: MAX_SESSIONS } },
    machines,
    logger,
  });
  await cluster.ready({ timeoutMs: 60_000 });
  const grants = [
    { may: 'read', namespaces: ['prices'] },
    { may: 'write', namespaces: ['orders'] },
  ] as const;
  const addDevice = async (_: unknown, at: number) =>
    (await cluster.sync?.devices.add(`till-${at}`, { grants }))?.secret;
  let [usage, blockedMs] = [process.cpuUsage(), 0];
  setInterval(() => {
    const { system, user } = process.cpuUsage(usage);
    [usage, blockedMs] = [process.cpuUsage(), Math.max(blockedMs, (system + user) / 1000)];
  }, 10);
  const answer = async (request: DrillRequest) => {
    if (request.type === 'devices')
      return Promise.all(Array.from({ length: request.count }, addDevice));
    const { role, term = 0 } = cluster.node?.status() ?? {};
    const residentMib = Math.round(process.memoryUsage.rss() / 2 ** 20);
    const standing: Standing = { term, isLeader: role === 'leader', residentMib, blockedMs };
    blockedMs = 0;
    return standing;
  };
  answerParent(answer, () => cluster.close());
}

/** It has an open connection to each member, and writes through all of them. */
async function runQuiet(): Promise<void> {
  let writes: QuietWrites = { count: 0, longestMs: 0, failures: [] };
  const options = { agent: new Agent({ keepAlive: true }), ca, token: quietToken, body: 'true' };
  const write = async (url: string) => {
    const beganMs = performance.now();
    await sendRequest(url, 'PUT /v1/keys/quiet/beta', options).catch((error: unknown) =>
      writes.failures.push(`${url}: ${error}`),
    );
    writes.count++;
    writes.longestMs = Math.max(writes.longestMs, Math.round(performance.now() - beganMs));
  };
  const keepWriting = async (url: string) => {
    for (;;) await write(url).then(() => setTimeout(WRITE_EVERY_MS));
  };
  await Promise.all(urls.map(write));
  for (const url of urls) void keepWriting(url);
  const answer = async () => {
    const seen = writes;
    writes = { count: 0, longestMs: 0, failures: [] };
    return seen;
  };
  answerParent(answer, async () => undefined);
}

async function runWorker(): Promise<void> {
  const access = { urls, token: secret, ca };
  const cluster = await openCluster({ ...access, machines, logger });
  const answer = ({ burst, secrets }: DrillRequest & { readonly type: 'burst' }) =>
    sendBurst(burst, { cluster, access, secrets });
  answerParent(answer, () => cluster.close());
}

if (member !== undefined) await runMember(member);
else await (role === 'quiet' ? runQuiet() : runWorker());
