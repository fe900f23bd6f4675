// Measures tables that follow others, beside PostgreSQL's own `create subscription`.

import { findPrograms } from '../examples/15-databases/local/postgres-programs.ts';
import type { Bench, BenchContext, BenchReport } from './bench.ts';
import {
  type Follower,
  notified,
  subscription,
  timestamps,
  triggers,
} from './databases/followers.ts';
import { measureBusyCopy, ORDERS_PER_SECOND } from './databases/measure-busy-copy.ts';
import { capturesTable, measureCaptures } from './databases/measure-captures.ts';
import {
  type FollowerResult,
  measureFollower,
  WORKS,
  type Work,
  type WorkResult,
} from './databases/measure-follower.ts';
import { measureTriggers, type TriggerCost, UPDATES } from './databases/measure-triggers.ts';
import { measureVerify, type VerifyResult } from './databases/measure-verify.ts';
import { ServerPair } from './databases/server-pair.ts';
import { formatNumber, formatRate, formatRatio } from './report/numbers.ts';
import { median, medianRatio } from './report/statistics.ts';
import type { Cell, Table } from './report/table.ts';

interface Row {
  readonly follower: Follower;
  readonly rows: number;
  readonly results: FollowerResult[];
}

const FOLLOWERS = [subscription, triggers, notified, timestamps];
const SIZES = [20_000, 200_000];
const VERIFIED_ROWS = 1_000_000;
/** Single changes whose delays are measured, beside the smaller number of rows. */
const COMMITS = 30;
/** How many times as fast as the subscription triggers are to be. */
const TO_REACH: Readonly<Record<Work, number>> = { copy: 1, inserts: 1.2, updates: 1.2 };
/** How much of the rate of timestamps, which miss deleted rows. */
const SHARE_TO_REACH = 0.6;
/** In each of the shop's three tables. */
const SHOP_ROWS = 100_000;
/** At most how many times as long the first copy is to take with foreign keys. */
const SLOWDOWN_TO_REACH = 3;
const UPDATED = { rows: 20_000, singles: 2000 };

export const databases: Bench = {
  name: 'databases',
  async run(context: BenchContext): Promise<BenchReport> {
    const programs = findPrograms();
    if (programs === undefined) return { tables: [missing()], records: [] };
    const servers = await ServerPair.start(programs);
    const stop = () => void servers.stop();
    process.once('SIGINT', stop).once('SIGTERM', stop);
    try {
      const reports = context.options.brief ? [] : [await measureFollowers(servers, context)];
      reports.push(await measureCosts(servers, context));
      return {
        tables: reports.flatMap(({ tables }) => tables),
        records: reports.flatMap(({ records }) => records),
      };
    } finally {
      process.off('SIGINT', stop).off('SIGTERM', stop);
      await servers.stop();
    }
  },
};

async function measureFollowers(
  servers: ServerPair,
  { options: { rounds, smoke }, progress }: BenchContext,
): Promise<BenchReport> {
  const rows = (smoke ? [200] : SIZES).flatMap((size) =>
    // A notification saves a pause, and there is none while there is something to read.
    FOLLOWERS.filter((follower) => follower !== notified || size !== SIZES[1]).map(
      (follower): Row => ({ follower, rows: size, results: [] }),
    ),
  );
  const verifiedRows = smoke ? 200 : VERIFIED_ROWS;
  const verified: VerifyResult[] = [];
  for (let round = 0; round < rounds; round++) {
    for (const { follower, results, rows: size } of rows) {
      progress(`databases, round ${round + 1}: ${size} rows, ${follower.name}`);
      const load = { rows: size, commits: smoke ? 1 : size === SIZES[0] ? COMMITS : 0 };
      results.push(await measureFollower(servers, follower, load));
    }
    progress(`databases, round ${round + 1}: ${verifiedRows} rows, verify`);
    verified.push(await measureVerify(servers, verifiedRows));
  }
  const sizes = [...new Set(rows.map((row) => row.rows))];
  const tables = sizes.map((size) => tableOf(rows.filter((row) => row.rows === size)));
  return {
    tables: [...tables, delaysOf(rows), verifyTable(verifiedRows, verified)],
    records: [...rows, { work: 'verify', rows: verifiedRows, results: verified }],
  };
}

/** What foreign keys cost a first copy, and what triggers cost the application. */
async function measureCosts(
  servers: ServerPair,
  { options: { rounds, smoke }, progress }: BenchContext,
): Promise<BenchReport> {
  const rows = smoke ? 200 : SHOP_ROWS;
  const [plainMs, checkedMs]: [number[], number[]] = [[], []];
  for (let round = 0; round < rounds; round++) {
    progress(`databases, round ${round + 1}: the first copy of a busy shop`);
    plainMs.push(await measureBusyCopy(servers, rows, false));
    checkedMs.push(await measureBusyCopy(servers, rows, true));
  }
  progress('databases: the cost of triggers');
  const load = { ...(smoke ? { rows: 200, singles: 20 } : UPDATED), rounds };
  const costs = await measureTriggers(servers, load);
  progress('databases: the binary log beside triggers');
  const captures = await measureCaptures(servers, load);
  return {
    tables: [
      busyCopyTable(rows, plainMs, checkedMs),
      triggersTable(load.rows, costs),
      capturesTable(load, captures),
    ],
    records: [{ work: 'busy copy', rows, plainMs, checkedMs }, ...costs, ...captures],
  };
}

function busyCopyTable(
  rows: number,
  plainMs: readonly number[],
  checkedMs: readonly number[],
): Table {
  const ratio = medianRatio(checkedMs, plainMs);
  const slowdown: Cell = {
    text: formatRatio(ratio),
    tone: ratio <= SLOWDOWN_TO_REACH ? 'good' : 'bad',
  };
  return {
    title: `databases: the first copy of 3 × ${rows} rows, at ${ORDERS_PER_SECOND} orders a second`,
    columns: ['target', 'median ms', '× as long', 'to reach'],
    rows: [
      ['without foreign keys', formatNumber(median(plainMs)), formatRatio(1), '–'],
      ['with foreign keys', formatNumber(median(checkedMs)), slowdown, `${SLOWDOWN_TO_REACH}`],
    ],
    notes: ['customers, their orders and the items of these; the target checks every reference'],
  };
}

function triggersTable(rows: number, costs: readonly TriggerCost[]): Table {
  return {
    title: `databases: the application's updates, of one row and of ${rows} rows at once`,
    columns: ['source', 'update', 'µs a row', 'with triggers', '× as long'],
    rows: costs.flatMap(({ database, times }) =>
      UPDATES.map((update) => {
        const { captured, plain } = times[update];
        const medians = [plain, captured].map((each) => formatNumber(median(each)));
        return [database, update, ...medians, formatRatio(medianRatio(captured, plain))];
      }),
    ),
    notes: ['no commit waits for the disk; MYSQLD names the program of MySQL'],
  };
}

function tableOf(rows: readonly Row[]): Table {
  const [reference] = rows;
  const rates = (row: Row | undefined, work: Work) =>
    row?.results.map((result) => result[work].rowsPerSecond) ?? [];
  const of = (row: Row, work: Work, pick: (result: WorkResult) => number) =>
    median(row.results.map((result) => pick(result[work])));
  const lines = WORKS.flatMap((work) =>
    rows.map((row): readonly (string | Cell)[] => {
      const ratio = medianRatio(rates(row, work), rates(reference, work));
      const toReach = row.follower === triggers ? TO_REACH[work] : undefined;
      return [
        work,
        row.follower.name,
        formatRate(of(row, work, (result) => result.rowsPerSecond)),
        formatNumber(of(row, work, (result) => result.cpuUsPerRow)),
        judge(ratio, toReach),
        toReach === undefined ? '–' : String(toReach),
      ];
    }),
  );
  const byTriggers = rows.find(({ follower }) => follower === triggers);
  const byTimestamps = rows.find(({ follower }) => follower === timestamps);
  const shares = (['inserts', 'updates'] as const).map((work) => {
    const share = medianRatio(rates(byTriggers, work), rates(byTimestamps, work));
    return `${formatRatio(share)} × for ${work}`;
  });
  return {
    title: `databases: ${reference?.rows} rows of 110 bytes, changed in transactions of 100`,
    columns: ['work', 'by', 'rows/s', 'CPU µs a row', '× subscription', 'to reach'],
    rows: lines,
    notes: [
      'each catches up with changes that were made while it was off; CPU: both servers, the client',
      `triggers beside timestamps: ${shares.join(', ')}; to reach ${SHARE_TO_REACH}`,
    ],
  };
}

function judge(ratio: number, toReach: number | undefined): string | Cell {
  const text = formatRatio(ratio);
  return toReach === undefined ? text : { text, tone: ratio >= toReach ? 'good' : 'bad' };
}

function delaysOf(rows: readonly Row[]): Table {
  return {
    title: 'databases: from a commit until the row is visible in the other database',
    columns: ['by', 'median ms'],
    rows: FOLLOWERS.map((follower) => {
      const own = rows.filter((row) => row.follower === follower);
      const delays = own.flatMap(({ results }) => results.flatMap(({ delaysMs }) => delaysMs));
      return [follower.name, formatNumber(median(delays))];
    }),
    notes: ['syncTables asks every 100 ms, and with timestamps every second'],
  };
}

function verifyTable(rows: number, results: readonly VerifyResult[]): Table {
  const copies = results.map(({ copyMs }) => copyMs);
  const verifies = results.map(({ verifyMs }) => verifyMs);
  const line = (work: string, times: readonly number[]) => [
    work,
    formatNumber(median(times)),
    formatRate((rows * 1000) / median(times)),
  ];
  return {
    title: `databases: sync.verify() of ${rows} equal rows, beside their first copy`,
    columns: ['work', 'median ms', 'rows/s', '× as fast as the copy', 'to reach'],
    rows: [
      [...line('first copy', copies), formatRatio(1), '–'],
      [...line('sync.verify()', verifies), judge(medianRatio(copies, verifies), 1), '1'],
    ],
    notes: [],
  };
}

function missing(): Table {
  const notes = ['PostgreSQL is not installed here: there is no initdb'];
  return { title: 'databases: not measured', columns: ['by'], rows: [], notes };
}
