// What the greedy caller of the drill sends. A burst is many calls of one kind at the same moment.
import { brotliCompressSync } from 'node:zlib';

export interface HttpBurst {
  readonly count: number;
  /** The method and the path. */
  readonly line: string;
  readonly body?: () => string | Uint8Array;
  readonly headers?: Readonly<Record<string, string>>;
  /** The caller reads no response, and hangs up after a while. */
  readonly isStuck?: true;
  /** It uses the secret of a device. */
  readonly isDevice?: true;
}

const listOf = <T>(length: number, item: (at: number) => T) =>
  Array.from({ length }, (_, at) => item(at));

export function fileOf(first: number): string {
  return JSON.stringify(Object.fromEntries(listOf(5000, (at) => [`key-${first + at}`, at])));
}

export const HTTP_BURSTS: Readonly<Record<string, HttpBurst>> = {
  queries: { count: 200, line: 'POST /v1/machines/shop/list' },
  'local-queries': { count: 200, line: 'POST /v1/machines/shop/list?consistency=local' },
  'unread-queries': { count: 200, line: 'POST /v1/machines/shop/list', isStuck: true },
  commands: { count: 200, line: 'POST /v1/machines/shop/audit' },
  results: { count: 600, line: 'POST /v1/machines/shop/report' },
  timers: { count: 200, line: 'POST /v1/machines/shop/auditLater', body: () => '500' },
  inputs: {
    count: 100,
    line: 'POST /v1/machines/shop/count',
    body: () => JSON.stringify(listOf(250_000, () => [])),
  },
  'command-inputs': {
    count: 100,
    line: 'POST /v1/machines/shop/take',
    body: () => JSON.stringify(listOf(250_000, () => [])),
  },
  values: { count: 300, line: 'PUT /v1/keys/large/one', body: () => `"${'x'.repeat(500_000)}"` },
  lists: { count: 600, line: 'GET /v1/keys/catalogue/?limit=1000' },
  imports: { count: 200, line: 'POST /v1/import/fresh?dryRun=true', body: () => fileOf(0) },
  'deep-files': {
    count: 200,
    line: 'POST /v1/import/fresh?dryRun=true&format=yaml',
    body: () => `a: ${'['.repeat(2000)}`,
  },
  exports: { count: 50, line: 'GET /v1/export/catalogue' },
  'state-exports': { count: 50, line: 'GET /v1/machine-data/shop/export' },
  backups: { count: 50, line: 'GET /v1/backup' },
  metrics: { count: 600, line: 'GET /metrics' },
  streams: { count: 1100, line: 'GET /v1/watch/quiet', isStuck: true },
  'compressed-bodies': {
    count: 200,
    line: 'POST /sync',
    body: () => brotliCompressSync(Buffer.alloc(7 * 2 ** 20, 0x90)),
    headers: { 'content-encoding': 'br', 'content-type': 'application/octet-stream' },
    isDevice: true,
  },
};

/** Each is sent by a worker, or by devices, in the process of `drill-process.ts`. */
export const WORKER_BURSTS = [
  'worker-queries',
  'worker-sums',
  'worker-commands',
  'worker-results',
  'worker-inputs',
  'worker-writes',
  'live-queries',
  'scans',
  'watches',
  'leases',
  'sessions',
  'devices',
] as const;

export type WorkerBurst = (typeof WORKER_BURSTS)[number];

/** Opens connections, and sends nothing. */
export const IDLE_BURST = 'connections';

export const BURSTS: readonly string[] = [
  ...Object.keys(HTTP_BURSTS),
  IDLE_BURST,
  ...WORKER_BURSTS,
];

/** How often each outcome has occurred. */
export type Outcomes = Record<string, number>;

export async function outcomesOf(
  count: number,
  call: (at: number) => Promise<unknown>,
): Promise<Outcomes> {
  const outcomes: Outcomes = {};
  const note = (outcome: unknown) => {
    outcomes[String(outcome)] = (outcomes[String(outcome)] ?? 0) + 1;
  };
  const failed = (error: { readonly code?: string }) => note(error.code ?? error);
  await Promise.all(listOf(count, (at) => call(at).then(() => note('ok'), failed)));
  return outcomes;
}
