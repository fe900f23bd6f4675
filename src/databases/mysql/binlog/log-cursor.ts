// The cursor of a stream that reads the binary log, and whether a server continues its history.
import type { RejectedRow } from '../../../contracts/index.ts';
import { type ChangeLoss, missedChanges, otherHistory } from '../../shared/source-errors.ts';
import type { SqlConnection } from '../../shared/sql-database.ts';
import { hasLostTrait, traitsOf } from '../../shared/table-traits.ts';
import type { MysqlLayouts } from '../mysql-layouts.ts';
import {
  hasTransactions,
  type LogPlace,
  type LogSettings,
  positionOf,
  serverOf,
} from './log-server.ts';

/** How far the log has been read. All transactions before this place are visible. */
export interface LogProgress extends LogPlace {
  readonly server: string;
  /** When `file` was begun. */
  readonly birth: number | undefined;
  /** From where another server continues. These may be a little older than `offset`. */
  readonly gtids: string | undefined;
  /** The transactions whose rows the target may have. */
  readonly seen: string | undefined;
}

/** In `layouts`, a table that is suspended has an empty string. */
export interface BinlogCursor extends MysqlLayouts {
  readonly binlog: LogProgress;
  readonly schema: string;
  /** The layouts are from after this place, and the gaps before it have caused their copies. */
  readonly checked: LogPlace & { readonly server: string };
  /** The tables that were dropped, and do not exist now. */
  readonly dropped?: readonly string[] | undefined;
  /** The reader whose triggers this stream had, until they are removed. */
  readonly formerReader?: string | undefined;
  /** Identifies the process that has stored this cursor, which need not have moved. */
  readonly writer?: string | undefined;
  readonly unreadable?: readonly RejectedRow[] | undefined;
}

export function readLogCursor(text: string): BinlogCursor | undefined {
  const cursor: Partial<BinlogCursor> = JSON.parse(text);
  const isValid = cursor.binlog !== undefined && /^[\da-f]*$/.test(cursor.formerReader ?? '');
  return isValid ? (cursor as BinlogCursor) : undefined;
}

export const RESET: ChangeLoss = otherHistory(
  'the binary log was reset, or this is another server, or it was restored',
);

/** Returns the loss, if one shows before the log is read. */
export async function findLoss(
  connection: SqlConnection,
  settings: LogSettings,
  known: BinlogCursor,
  now: MysqlLayouts & Pick<BinlogCursor, 'schema'>,
): Promise<ChangeLoss | undefined> {
  const { file, gtids, offset, seen, server } = known.binlog;
  if (known.schema !== now.schema) return otherHistory('this is another database');
  const hasAll = seen === undefined || (await hasTransactions(connection, settings, seen));
  if (server !== serverOf(settings)) {
    if (!seen || gtids === undefined) return otherHistory('this is another server, without GTIDs');
    return hasAll ? undefined : otherHistory('this is another server, which lacks transactions');
  }
  if (!hasAll) return RESET;
  const files = (await connection.query('show binary logs')).rows;
  const [, size] = files.find(([name]) => name === file) ?? [];
  if (size !== undefined) return Number(size) < offset ? RESET : undefined;
  const first = { file: String(files[0]?.[0]), offset: 0 };
  if (positionOf(first) < positionOf(known.binlog)) return RESET;
  // Only the log could tell `optimize` from a drop. Besides, unrelated servers of MariaDB often
  // have the same id, but not the same numbers for their tables.
  const names = Object.keys(now.layouts).filter((name) => known.layouts[name]);
  const rebuilt = names.filter((name) => isRebuilt(name, known, now));
  const purged = `the binary log ${file} has been purged`;
  if (rebuilt.length === 0) return missedChanges(purged);
  const doubt = 'has since been rebuilt, or dropped and created again, or this is another server';
  return otherHistory(`${purged}, and table ${rebuilt[0]} ${doubt}`);
}

/** Whether InnoDB has another file for the table, or for one of its partitions. */
export function isRebuilt(table: string, known: MysqlLayouts, now: MysqlLayouts): boolean {
  const ids = traitsOf(known.traits, table).filter((trait) => trait.startsWith('i'));
  return hasLostTrait(ids, traitsOf(now.traits, table));
}

/** Leaves out what differs between servers: InnoDB's numbers, and the time of the start. */
export function onAnyServer({ layouts, traits = {} }: MysqlLayouts): MysqlLayouts {
  const kept = Object.entries(traits).map(([table, own]) => [
    table,
    own.filter((trait) => !/^[is]/.test(trait)),
  ]);
  return { layouts, traits: Object.fromEntries(kept) };
}
