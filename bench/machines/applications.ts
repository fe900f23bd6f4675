// Measures the outbox beside BullMQ, and the indexes and scans of a `LargeMap`, on three processes.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { BenchContext, BenchReport } from '../bench.ts';
import { startMembers } from '../keys/key-clusters.ts';
import type { BenchProcess } from '../processes/bench-process.ts';
import { startScript } from '../processes/contenders.ts';
import { startDurableRedis } from '../processes/durable-redis.ts';
import { ProcessGroup } from '../processes/process-group.ts';
import { formatNumber } from '../report/numbers.ts';
import { median } from '../report/statistics.ts';
import type { Table } from '../report/table.ts';
import type { MapLoad } from './application-member.ts';
import type { MessageLoad } from './message-loads.ts';

/** By row: each sample has the figure, and what it is compared with. */
type Samples = Map<RowName, (readonly [figure: number, against: number])[]>;
type Sample = (row: RowName, figure: number, against?: number) => void;
type RowName = keyof typeof ROWS;
type Members = Awaited<ReturnType<typeof startMembers>>;

const MEMBER = new URL('./application-member.ts', import.meta.url);
const BULLMQ = new URL('./bullmq-client.ts', import.meta.url);
const CLIENTS = fileURLToPath(new URL('../peers/clients', import.meta.url));

/** What each row is compared with, and the bounds of that ratio, or of the figure itself. */
const ROWS = {
  'messages a second, from a backlog': ['BullMQ', 1, Infinity],
  'messages a second, as they are sent': ['BullMQ', 1, Infinity],
  'ms from a confirmation to its handler': ['a lone command', 0, 3],
  'ms for a page by key, from 10⁶': ['from 10⁴', 0, 2],
  'ms for a page by index, from 10⁶': ['from 10⁴', 0, 2],
  'µs for a set with two indexes': ['without', 0, 2.5],
  'commands a second during a scan': ['without', 0.5, Infinity],
  'seconds for that scan': ['', 0, Infinity],
  'longest block in ms, in a scan': ['', 0, 50],
  'longest block in ms, building an index': ['', 0, 50],
  elections: ['', 0, 0],
} as const;

export async function applications({ options, progress }: BenchContext): Promise<BenchReport> {
  const samples: Samples = new Map();
  const sample: Sample = (row, figure, against = Number.NaN) =>
    void samples.set(row, [...(samples.get(row) ?? []), [figure, against]]);
  const hasPeer =
    existsSync(join(CLIENTS, 'node_modules/bullmq')) &&
    spawnSync('redis-server', ['--version']).status === 0;
  for (let round = 1; round <= options.rounds; round++) {
    progress(`applications, round ${round}`);
    const group = new ProcessGroup();
    const root = mkdtempSync(join(tmpdir(), 'coxswain-applications-'));
    try {
      const members = await startMembers(group, MEMBER, root);
      const port = hasPeer ? await startDurableRedis(group, root) : undefined;
      const peer =
        port === undefined ? undefined : startScript(group, BULLMQ, [CLIENTS, `${port}`]);
      await peer?.ready();
      await measureOutbox(members.follower, peer, options.smoke, sample);
      await measureMaps(members, options.smoke, sample);
      group.check();
    } finally {
      await group.end();
      rmSync(root, { recursive: true, force: true });
    }
  }
  return { tables: [tableOf(samples, hasPeer)], records: [Object.fromEntries(samples)] };
}

function timesOf(smoke: boolean) {
  return { clients: 64, settleMs: smoke ? 20 : 500, windowMs: smoke ? 100 : 2000 };
}

async function measureOutbox(
  own: BenchProcess,
  peer: BenchProcess | undefined,
  smoke: boolean,
  sample: Sample,
): Promise<void> {
  const load = (step: MessageLoad['step'], count: number): MessageLoad => {
    return { ...timesOf(smoke), step, count: smoke ? 5 : count };
  };
  const both = async (given: MessageLoad) =>
    [(await own.measure(given)).perSecond, (await peer?.measure(given))?.perSecond] as const;
  await both(load('flow', 0));
  sample('messages a second, from a backlog', ...(await both(load('drain', 20_000))));
  sample('messages a second, as they are sent', ...(await both(load('flow', 0))));
  const { maxMs, p50Ms } = await own.measure(load('idle', 100));
  sample('ms from a confirmation to its handler', maxMs, p50Ms);
}

async function measureMaps(members: Members, smoke: boolean, sample: Sample): Promise<void> {
  const counts = { small: 1e4, large: 1e6, plain: 1e5, indexed: 1e5 };
  const take = (step: MapLoad['step'], map: MapLoad['map'], clients = 64, on = members.leader) => {
    const count = counts[map] / (smoke ? 100 : 1);
    const load: MapLoad = { ...timesOf(smoke), clients, step, map, count };
    return on.measure(load);
  };
  const onBoth = (step: 'watch' | 'report') =>
    Promise.all([members.leader, members.follower].map((on) => take(step, 'large', 1, on)));
  const watched = async <T>(row: RowName, work: () => Promise<T>) => {
    await onBoth('watch');
    const result = await work();
    const seen = await onBoth('report');
    sample(row, Math.max(...seen.map(({ maxMs }) => maxMs)));
    sample('elections', Math.max(...seen.map(({ answered }) => answered)));
    return result;
  };
  for (const map of ['plain', 'indexed'] as const) await take('fill', map);
  const setUs = async (map: MapLoad['map']) => 1e6 / (await take('set', map)).perSecond;
  sample('µs for a set with two indexes', await setUs('indexed'), await setUs('plain'));
  for (const map of ['small', 'large'] as const) await take('fill', map);
  await take('index', 'small');
  await watched('longest block in ms, building an index', () => take('index', 'large'));
  for (const [by, step] of [
    ['key', 'key'],
    ['index', 'email'],
  ] as const) {
    const pageMs = async (map: MapLoad['map']) => (await take(step, map, 1)).p50Ms;
    sample(`ms for a page by ${by}, from 10⁶`, await pageMs('large'), await pageMs('small'));
  }
  const alone = await take('set', 'large');
  const scan = await watched('longest block in ms, in a scan', () => take('scan', 'large'));
  sample('commands a second during a scan', scan.perSecond, alone.perSecond);
  sample('seconds for that scan', scan.p99Ms / 1000);
}

function tableOf(samples: Samples, hasPeer: boolean): Table {
  const text = (value: number) => (Number.isNaN(value) ? '–' : formatNumber(value));
  const rows = Object.entries(ROWS).map(([name, [other, least, most]]) => {
    const all = samples.get(name as RowName) ?? [];
    const figures = all.map(([figure]) => figure);
    const figure = name === 'elections' ? Math.max(...figures) : median(figures);
    const ratio = median(all.map(([own, against]) => own / against));
    const judged = other === '' ? figure : ratio;
    const target = least > 0 ? `at least ${least}` : most < Infinity ? `at most ${most}` : '–';
    const tone = judged >= least && judged <= most ? 'good' : 'bad';
    const against = text(median(all.map(([, value]) => value)));
    const cells = [name, text(figure), other || '–', against, text(ratio)];
    return [...cells, { text: target, tone } as const];
  });
  const missing = 'without BullMQ: it needs redis-server, and npm ci --prefix bench/peers/clients';
  return {
    title: 'machines: an outbox, indexes and scans, on three processes with fsync',
    columns: ['figure', 'coxswain', 'against', 'its figure', 'ratio', 'target'],
    rows,
    notes: [
      'one process sends and handles the messages, 64 at once: a follower, or a client of Redis',
      hasPeer ? 'BullMQ has one Redis with appendfsync always, and keeps no finished job' : missing,
      'maps are at the leader: one page of 50 at a time, or 64 sets; blocks are on two members',
    ],
  };
}
