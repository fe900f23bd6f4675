// Makes the tables that compare the stores: medians over rounds, and the range of the ratios.
import { formatNumber, formatRate, formatRatio } from '../report/numbers.ts';
import { median } from '../report/statistics.ts';
import type { Table } from '../report/table.ts';
import type { Sample } from './round.ts';

const TABLES = [
  {
    table: 'rate',
    title: 'clients: calls a second from one Node.js process to 3 servers with fsync',
    format: formatRate,
    notes: ['values are 100 B long, unless a row says otherwise. NATS has no linearizable get'],
  },
  {
    table: 'cpu',
    title: 'clients: processor time for a call, µs',
    format: formatNumber,
    notes: ['the time is that of the servers and the client together'],
  },
  {
    table: 'footprint',
    title: 'clients: start, memory and low load',
    format: formatNumber,
    notes: ['memory is the resident set. With 5 sets a second, the client is counted too'],
  },
] as const;

/** The first store is compared with each of the others. Tables without rows are left out. */
export function storeTables(
  stores: readonly string[],
  rounds: readonly (readonly Sample[])[],
  lastNotes: readonly string[],
): Table[] {
  const [own = '', ...others] = stores;
  const ratioNote = `×: ${own} divided by that store: the median of the rounds (lowest to highest)`;
  const tables = TABLES.map(({ format, notes, table, title }): Table => {
    const samples = rounds.map((round) => round.filter((sample) => sample.table === table));
    const cellsOf = (row: string) => {
      const figures = (store: string) => samples.map((round) => figureOf(round, row, store));
      const ratios = (store: string) =>
        samples.map((round) => figureOf(round, row, own) / figureOf(round, row, store));
      return [
        row,
        ...stores.map((store) => format(median(figures(store)))),
        ...others.map((store) => formatRatios(ratios(store))),
      ];
    };
    return {
      title,
      columns: ['row', ...stores, ...others.map((store) => `× ${store}`)],
      rows: [...new Set(samples.flat().map(({ row }) => row))].map(cellsOf),
      notes: [...notes, ...(others.length > 0 ? [ratioNote] : [])],
    };
  }).filter(({ rows }) => rows.length > 0);
  return tables.map((table) =>
    table === tables.at(-1) ? { ...table, notes: [...table.notes, ...lastNotes] } : table,
  );
}

/** The median of a round's windows. */
function figureOf(round: readonly Sample[], row: string, store: string): number {
  const windows = round.filter((sample) => sample.row === row && sample.store === store);
  return median(windows.map(({ value }) => value));
}

function formatRatios(ratios: readonly number[]): string {
  const range = [Math.min(...ratios), Math.max(...ratios)].map(formatRatio).join(' to ');
  return `${formatRatio(median(ratios))} (${range})`;
}
