// Measures a running stream from MariaDB and MySQL, with the binary log and with triggers: what it
// costs the application, and what catching up costs. The log is on in all cases.
import { readdirSync, readFileSync } from 'node:fs';
import { fromMysql2, fromPg, syncTables } from 'coxswain/databases';
import type mysql from 'mysql2/promise';
import { formatNumber, formatRatio } from '../report/numbers.ts';
import { median, medianRatio } from '../report/statistics.ts';
import type { Cell, Table } from '../report/table.ts';
import { type Application, startApplication } from './application.ts';
import { type TriggerLoad, withMysql } from './measure-triggers.ts';
import type { ServerPair } from './server-pair.ts';

/** Each has a table of that name. */
const CAPTURES = ['plain', 'binlog', 'triggers'] as const;
type Capture = (typeof CAPTURES)[number];

export interface CaptureCost {
  readonly database: string;
  readonly work: string;
  /** In ms, for each round. */
  readonly times: Readonly<Record<Capture, number[]>>;
}

/** At most how many times as long the application's updates are to take with the log. */
const SLOWDOWN_TO_REACH = 1.15;
/** The worst case, and no application's: without round trips, the server commits all the time. */
const IN_PROCEDURE = 'single updates in a stored procedure';
const CATCHING_UP = 'catching up, CPU of the server and Node.js';
const THREAD = {
  mariadb: 'select tid from information_schema.processlist where id = connection_id()',
  mysql:
    'select thread_os_id from performance_schema.threads where processlist_id = connection_id()',
};

/** Leaves out the databases that are not installed. It needs Linux, for the CPU time of threads. */
export async function measureCaptures(
  servers: ServerPair,
  load: TriggerLoad,
): Promise<readonly CaptureCost[]> {
  const costs: CaptureCost[] = [];
  if (process.platform !== 'linux') return costs;
  for (const kind of ['mariadb', 'mysql'] as const) {
    const pair = await servers.create('bench', '');
    const record = (work: string, capture: Capture, ms: number) => {
      const database = kind === 'mysql' ? 'MySQL' : 'MariaDB';
      const known = costs.find((each) => each.database === database && each.work === work);
      const cost = known ?? { database, work, times: { plain: [], binlog: [], triggers: [] } };
      if (known === undefined) costs.push(cost);
      cost.times[capture].push(ms);
    };
    const work = async (pool: mysql.Pool, address: mysql.ConnectionOptions) => {
      const application = await startApplication(address);
      const measuring = measure(pool, application, THREAD[kind], fromPg(pair.to), load, record);
      await measuring.finally(() => application.stop());
    };
    await withMysql(kind, work).finally(() => pair.drop());
  }
  return costs;
}

function threadCpuMs(thread: string): number {
  try {
    return Number.parseInt(readFileSync(`/proc/${thread}/schedstat`, 'utf8'), 10) / 1e6;
  } catch {
    // The thread has just ended.
    return 0;
  }
}

async function measure(
  pool: mysql.Pool,
  application: Application,
  findThread: string,
  to: ReturnType<typeof fromPg>,
  { rounds, rows, singles }: TriggerLoad,
  record: (work: string, capture: Capture, ms: number) => void,
): Promise<void> {
  const thread = String((await application.run([findThread])).rows);
  const totalCpuMs = () => {
    const { system, user } = process.cpuUsage();
    const threads = readdirSync(`/proc/${thread}/task`).map(threadCpuMs);
    return threads.reduce((sum, ms) => sum + ms, (system + user) / 1000);
  };
  const values = Array.from({ length: rows }, (_, id) => `(${id}, 0, '${'x'.repeat(85)}')`).join();
  for (const table of CAPTURES) {
    await pool.query(`create table \`${table}\` (id integer primary key, n integer, name text)`);
    await pool.query(`insert into \`${table}\` values ${values}`);
    await pool.query(`create procedure single_${table}() begin declare i int default 0;
      while i < ${singles} do update \`${table}\` set n = n + 1 where id = i; set i = i + 1;
      end while; end`);
  }
  const start = async (capture: Capture) => {
    if (capture === 'plain') return undefined;
    const ends = { from: fromMysql2(pool), to, createTables: true };
    const sync = await syncTables({ ...ends, tables: [capture], capture });
    await sync.caughtUp();
    return sync;
  };
  // The first round warms up.
  for (let round = 0; round <= rounds; round++) {
    const note: typeof record = round === 0 ? () => undefined : record;
    for (const capture of CAPTURES) {
      const bulk = `update \`${capture}\` set n = n + 1`;
      const works = {
        'single updates': Array.from({ length: singles }, (_, id) => `${bulk} where id = ${id}`),
        [IN_PROCEDURE]: [`call single_${capture}()`],
        'bulk updates': [bulk],
      };
      const sync = await start(capture);
      for (const [work, statements] of Object.entries(works)) {
        const cpuMs = threadCpuMs(thread);
        note(`${work}, elapsed`, capture, (await application.run(statements)).ms);
        note(`${work}, CPU of their session`, capture, threadCpuMs(thread) - cpuMs);
        await sync?.caughtUp();
      }
      if (sync === undefined) continue;
      await sync.close();
      await application.run([...works[IN_PROCEDURE], bulk]);
      const beforeMs = totalCpuMs();
      const resumed = await start(capture);
      note(CATCHING_UP, capture, totalCpuMs() - beforeMs);
      await resumed?.close();
    }
  }
}

export function capturesTable(
  { rows, singles }: TriggerLoad,
  costs: readonly CaptureCost[],
): Table {
  return {
    title: `databases: ${singles} single updates, and one of ${rows} rows, beside a running stream`,
    columns: [
      'source',
      'median ms',
      'no stream',
      'binary log',
      'triggers',
      '× as long',
      'to reach',
    ],
    rows: costs.map(({ database, times, work }) => {
      const isCatchingUp = work === CATCHING_UP;
      const ratio = medianRatio(times.binlog, isCatchingUp ? times.triggers : times.plain);
      const hasTarget = isCatchingUp ? database === 'MySQL' : !work.startsWith(IN_PROCEDURE);
      const limit = hasTarget ? (isCatchingUp ? 1 : SLOWDOWN_TO_REACH) : undefined;
      const text = formatRatio(ratio);
      const judged: string | Cell = limit ? { text, tone: ratio <= limit ? 'good' : 'bad' } : text;
      const medians = CAPTURES.map((each) =>
        times[each].length === 0 ? '–' : formatNumber(median(times[each])),
      );
      return [database, work, ...medians, judged, String(limit ?? '–')];
    }),
    notes: ['the log is compared with no stream, and for catching up with triggers'],
  };
}
