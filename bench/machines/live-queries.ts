// Measures how soon a change reaches the last of 1,000 watchers on workers.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { BenchContext } from '../bench.ts';
import { findAddresses } from '../processes/addresses.ts';
import { foldersIn, startScript } from '../processes/contenders.ts';
import { ProcessGroup } from '../processes/process-group.ts';
import { formatNumber } from '../report/numbers.ts';
import { median } from '../report/statistics.ts';
import type { Table } from '../report/table.ts';

interface WatchersRow {
  readonly queries: 'one' | 'different';
  readonly watchers: number;
  readonly workers: number;
  /** One result for each round: that of the slower process. */
  readonly results: { readonly p50Ms: number; readonly maxMs: number }[];
}

const MEMBER = new URL('./watched-member.ts', import.meta.url);
const WORKERS = new URL('./watching-workers.ts', import.meta.url);
const PROCESSES = 2;
const MAX_MS = 250;

/** Each round has a new cluster. */
export async function measureLiveQueries(context: BenchContext): Promise<readonly WatchersRow[]> {
  const { rounds, smoke } = context.options;
  const watchers = smoke ? 10 : 1000;
  const changes = { clients: smoke ? 2 : 20, windowMs: smoke ? 50 : 500, settleMs: 200 };
  const layouts = [
    { queries: 'one', workers: 10 },
    { queries: 'one', workers: 200 },
    { queries: 'different', workers: 10 },
  ] as const;
  const rows = layouts
    .slice(0, smoke ? 1 : undefined)
    .map((layout): WatchersRow => ({ ...layout, watchers, results: [] }));
  for (let round = 1; round <= rounds; round++) {
    const members = new ProcessGroup();
    const folder = mkdtempSync(join(tmpdir(), 'coxswain-watchers-'));
    try {
      const { urls, writer } = await startWatched(members, folder);
      for (const { queries, results, workers } of rows) {
        context.progress(`machines, round ${round}: watchers on ${workers} workers, ${queries}`);
        const group = new ProcessGroup();
        const args = [urls, String(workers / PROCESSES), String(watchers / PROCESSES), queries];
        const all = Array.from({ length: PROCESSES }, () => startScript(group, WORKERS, args));
        try {
          await Promise.all(all.map((each) => each.ready()));
          await writer.measure(changes);
          const both = await Promise.all(all.map((each) => each.measure(changes)));
          const worst = (name: 'p50Ms' | 'maxMs') => Math.max(...both.map((each) => each[name]));
          results.push({ p50Ms: worst('p50Ms'), maxMs: worst('maxMs') });
        } finally {
          await group.end();
        }
      }
    } finally {
      await members.end();
      rmSync(folder, { recursive: true, force: true });
    }
  }
  return rows;
}

async function startWatched(group: ProcessGroup, root: string) {
  const folders = foldersIn(root);
  const free = await findAddresses(2 * folders.length);
  const [addresses, https] = [free.slice(0, folders.length), free.slice(folders.length)];
  const members = folders.map((folder, at) =>
    startScript(group, MEMBER, [folder, addresses[at] ?? '', https[at] ?? '', ...addresses]),
  );
  await Promise.all(members.map((member) => member.ready()));
  const [writer] = members;
  if (writer === undefined) throw new Error('there is no member');
  return { writer, urls: https.map((address) => `http://${address}`).join() };
}

export function liveQueriesTable(rows: readonly WatchersRow[]): Table {
  return {
    title: 'machines: from a command to the last watcher, on three processes with fsync',
    columns: ['queries', 'watchers', 'workers', 'p50 ms', 'longest ms', 'at most'],
    rows: rows.map(({ queries, results, watchers, workers }) => {
      const maxMs = median(results.map((result) => result.maxMs));
      return [
        queries,
        String(watchers),
        String(workers),
        formatNumber(median(results.map(({ p50Ms }) => p50Ms))),
        { text: formatNumber(maxMs), tone: maxMs <= MAX_MS ? 'good' : 'bad' } as const,
        String(MAX_MS),
      ];
    }),
    notes: [
      'the time begins before the command is sent, so it includes the commit',
      `the workers share ${PROCESSES} processes, and each has its own connections`,
    ],
  };
}
