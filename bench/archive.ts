// Measures what the log archive and scrubbing cost, and how fast an archive is read.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { machineHistory, recover } from 'coxswain/maintenance';
import type { Bench, BenchContext, BenchReport } from './bench.ts';
import { ProcessGroup } from './processes/process-group.ts';
import { formatNumber } from './report/numbers.ts';
import { median } from './report/statistics.ts';
import { coxswainBank } from './transfers/coxswain-bank.ts';
import { cellsOf, measureSystems } from './transfers/measure-systems.ts';

const LOAD = { clients: 64, isHot: false };
const ARCHIVING = coxswainBank('archiving every second', 'transactional', {
  options: (root) => ({
    backups: { folder: join(root, 'backups'), everyMs: 2 ** 40, keep: 9, logEveryMs: 1000 },
  }),
});
const SYSTEMS = [
  coxswainBank('neither', 'transactional'),
  ARCHIVING,
  coxswainBank('scrubbing without a pause', 'transactional', {
    options: () => ({ node: { scrubEveryMs: 1 } }),
  }),
];

export const archive: Bench = {
  name: 'archive',
  async run(context: BenchContext): Promise<BenchReport> {
    const rows = await measureSystems(context, SYSTEMS, [LOAD], 3000);
    const reading = await measureReading(context);
    const costs = {
      title: 'archive: transfers with a log archive, and with scrubbing',
      columns: ['in flight', 'members', 'transfers/s', 'neither ÷ this', 'CPU µs'],
      rows: cellsOf(SYSTEMS, rows),
      notes: ['the members that scrub also do so during the turns of the others'],
    };
    const speeds = {
      title: 'archive: reading the files of three members',
      columns: ['work', 'transfers/s'],
      rows: reading.map(([work, rates]) => [work, formatNumber(median(rates))]),
      notes: [],
    };
    return { tables: [costs, speeds], records: [...rows, Object.fromEntries(reading)] };
  },
};

async function measureReading({ options }: BenchContext): Promise<(readonly [string, number[]])[]> {
  const root = mkdtempSync(join(tmpdir(), 'coxswain-archive-'));
  const [folder, group] = [join(root, 'backups'), new ProcessGroup()];
  try {
    const client = await ARCHIVING.start(group, root);
    await client.measure({ ...LOAD, settleMs: 0, windowMs: options.smoke ? 2500 : 20_000 });
    await group.end();
    const count = async (path?: string) => {
      let records = 0;
      for await (const _ of machineHistory(folder, { machine: 'bank', path })) records++;
      return records;
    };
    const transfers = await count();
    const begin = { cluster: 'restored', id: 'a', address: 'a' };
    const works = {
      restore: () => recover(folder, mkdtempSync(join(root, 'new-')), begin),
      'history of one row': () => count('accounts/7'),
      'history of all rows': () => count(),
    };
    const results = Object.keys(works).map((name) => [name, [] as number[]] as const);
    for (let round = 0; round < options.rounds; round++) {
      for (const [at, work] of Object.values(works).entries()) {
        const startMs = performance.now();
        await work();
        results[at]?.[1].push((1000 * transfers) / (performance.now() - startMs));
      }
    }
    return results;
  } finally {
    await group.end();
    rmSync(root, { recursive: true, force: true });
  }
}
