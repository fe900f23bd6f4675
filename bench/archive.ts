// Measures what the log archive and scrubbing cost.
import { join } from 'node:path';
import type { Bench, BenchContext, BenchReport } from './bench.ts';
import { coxswainBank } from './transfers/coxswain-bank.ts';
import { cellsOf, measureSystems } from './transfers/measure-systems.ts';

const LOAD = { clients: 64, isHot: false };
const ARCHIVING = coxswainBank('archiving every second', 'plain', {
  options: (root) => ({
    backups: { folder: join(root, 'backups'), everyMs: 2 ** 40, keep: 9, logEveryMs: 1000 },
  }),
});
const SYSTEMS = [
  coxswainBank('neither', 'plain'),
  ARCHIVING,
  coxswainBank('scrubbing without a pause', 'plain', {
    options: () => ({ node: { scrubEveryMs: 1 } }),
  }),
];

export const archive: Bench = {
  name: 'archive',
  async run(context: BenchContext): Promise<BenchReport> {
    const rows = await measureSystems(context, SYSTEMS, [LOAD], 3000);
    const costs = {
      title: 'archive: transfers with a log archive, and with scrubbing',
      columns: ['in flight', 'members', 'transfers/s', 'neither ÷ this', 'CPU µs'],
      rows: cellsOf(SYSTEMS, rows),
      notes: ['the members that scrub also do so during the turns of the others'],
    };
    return { tables: [costs], records: rows };
  },
};
