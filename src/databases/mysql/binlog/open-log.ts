// Continues the binary log from a cursor: reads it up to the present, and decides from what it
// finds whether this is still the stream's source, and which tables must be copied.
import type { Clock } from '../../../contracts/index.ts';
import { reasonOf } from '../../../lib/error-helpers.ts';
import { changesLost, missedChanges, otherHistory } from '../../shared/source-errors.ts';
import type { SqlConnection, SqlDatabase } from '../../shared/sql-database.ts';
import { errorNumberOf } from '../from-mysql2.ts';
import { isIntact, type MysqlLayouts } from '../mysql-layouts.ts';
import { spreadGaps } from './log-cascades.ts';
import { type BinlogCursor, findLoss, isRebuilt, onAnyServer, RESET } from './log-cursor.ts';
import {
  type LogPlace,
  type LogSettings,
  positionOf,
  readInstance,
  readLogEnd,
  serverOf,
} from './log-server.ts';
import { type LogTables, readLogLayouts } from './log-tables.ts';
import { BinlogTail } from './log-tail.ts';
import { loggedTable } from './logged-keys.ts';
import { loadReader } from './zongji.ts';

/** The tables, as they were read after `place` had become visible. */
export interface DescribedLog extends LogTables {
  readonly settings: LogSettings;
  readonly schema: string;
  readonly place: LogPlace;
  /** Those up to `place`. Undefined if the server has none, or if commits were under way. */
  readonly gtids: string | undefined;
}

export interface OpenedLog {
  readonly tail: BinlogTail;
  readonly cursor: BinlogCursor;
  readonly incomplete: readonly string[];
}

interface LogParts {
  readonly database: SqlDatabase;
  readonly clock: Clock;
}

const POSITION_REFUSED = 1236;

export async function openLog(
  connection: SqlConnection,
  { clock, database }: LogParts,
  described: DescribedLog,
  known: BinlogCursor | undefined,
  signal: AbortSignal,
): Promise<OpenedLog> {
  const { graph, gtids, place, schema, settings, suspended, tables } = described;
  const server = serverOf(settings);
  const now = await readLogLayouts(connection, tables, settings);
  const loss = known && (await findLoss(connection, settings, known, { ...now, schema }));
  if (loss !== undefined) throw changesLost(database, loss);
  const Reader = await loadReader();
  if (Reader === undefined || database.driver === undefined) throw new Error('there is no reader');
  const from = known?.binlog;
  const names = [...graph.tables.keys(), ...suspended.map(({ table }) => table)];
  const tail = new BinlogTail({
    Reader,
    instance: await readInstance(connection),
    clock,
    options: database.driver().options,
    tables: [...graph.tables.values()].map((table) => loggedTable(table, graph.links)),
    watched: { schema, tables: names, ignoresCase: settings.lower_case_table_names !== '0' },
    start: from === undefined || from.server === server ? (from ?? place) : String(from.gtids),
  });
  const { births } = tail.transactions;
  const refuseReset = () => {
    const birth = from?.server === server ? births.get(from.file) : undefined;
    if (birth !== undefined && birth !== from?.birth) throw changesLost(database, RESET);
  };
  try {
    // A statement that has rebuilt a table keeps it locked until the statement is in the log.
    for (const { shape, sql } of tables) {
      if (known && isRebuilt(shape.name, known, now))
        await connection.query(`do (select 1 from ${sql} limit 1)`);
    }
    await tail.reach(positionOf(await readLogEnd(connection, settings)), signal);
    refuseReset();
    const { dropped, incomplete } = judgeTables(database, described, tail, known, now);
    const waiting = suspended.filter(({ table }) => known && Object.hasOwn(known.layouts, table));
    const cursor: BinlogCursor = {
      binlog: from ?? { ...place, server, birth: births.get(place.file), gtids, seen: gtids },
      schema,
      checked: { ...place, server },
      layouts: { ...Object.fromEntries(waiting.map(({ table }) => [table, ''])), ...now.layouts },
      traits: now.traits,
      dropped: dropped.length > 0 ? dropped : undefined,
      formerReader: known?.formerReader,
    };
    return { tail, cursor, incomplete };
  } catch (error) {
    tail.close();
    refuseReset();
    // On the same server, the next attempt finds out whether the file was purged just now.
    const isRefused = from !== undefined && errorNumberOf(error) === POSITION_REFUSED;
    if (!isRefused || from.server === server) throw error;
    throw changesLost(database, missedChanges(`the new server lacks the log: ${reasonOf(error)}`));
  }
}

/** Throws if a table has been replaced. The target may then have the only copy of its rows. */
function judgeTables(
  database: SqlDatabase,
  { graph, place, settings, suspended, tables }: DescribedLog,
  { transactions }: BinlogTail,
  known: BinlogCursor | undefined,
  now: MysqlLayouts,
): { readonly dropped: readonly string[]; readonly incomplete: readonly string[] } {
  if (known === undefined)
    return { dropped: [], incomplete: tables.map(({ shape }) => shape.name) };
  const isSameServer = known.checked.server === serverOf(settings);
  const checked = isSameServer ? positionOf(known.checked) : 0n;
  const gapsUpTo = (until: bigint) =>
    transactions.upTo(until).flatMap(({ end, gaps }) => (end > checked ? gaps : []));
  const all = gapsUpTo(transactions.reached);
  const wasDropped = (given: string, name: string) =>
    Object.hasOwn(known.layouts, given) &&
    (known.dropped?.includes(given) ||
      all.some((it) => it.table === name && it.kind === 'dropped'));
  for (const { name, shape } of tables) {
    const lost = (reason: string) => changesLost(database, otherHistory(`table ${name} ${reason}`));
    if (wasDropped(shape.name, name)) throw lost('was dropped and created again');
    const isExplained = all.some(({ kind, table }) => table === name && kind !== 'written');
    if (isSameServer && !isExplained && isRebuilt(shape.name, known, now)) {
      throw lost('was replaced without the binary log, as by loading a dump');
    }
  }
  const gaps = spreadGaps(graph, gapsUpTo(positionOf(place)));
  const before = isSameServer ? known : onAnyServer(known);
  const changed = tables.filter(
    ({ name, shape }) => gaps.has(name) || !isIntact(shape.name, before, now),
  );
  return {
    dropped: suspended.map(({ table }) => table).filter((table) => wasDropped(table, table)),
    incomplete: changed.map(({ shape }) => shape.name),
  };
}
