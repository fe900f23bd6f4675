// Groups the events of the binary log into committed transactions, and keeps what each has touched.
import { type BinlogPosition, positionOf } from './log-server.ts';
import { type LoggedTable, type TouchedRow, touchedRows } from './logged-keys.ts';
import { gapsOf, type LogGap, type WatchedTables } from './logged-statements.ts';
import type { LogEvent } from './zongji.ts';

interface Touched {
  readonly rows: TouchedRow[];
  /** By the table and the kind. */
  readonly gaps: Map<string, LogGap>;
}

export interface LoggedTransaction {
  readonly rows: readonly TouchedRow[];
  readonly gaps: readonly LogGap[];
  readonly end: BinlogPosition;
  /** By the server's clock, in whole seconds. */
  readonly loggedMs: number;
  /** By the stream's clock. */
  readonly receivedMs: number;
}

/** No more keys are kept in memory. The tables of further ones are copied. */
const MAX_KEYS = 500_000;

export class LogTransactions {
  readonly #tables: ReadonlyMap<string, LoggedTable>;
  readonly #watched: WatchedTables;
  /** The rows of an XA transaction are logged when it is prepared, long before they are visible. */
  readonly #prepared = new Map<string, Touched>();
  #committed: LoggedTransaction[] = [];
  /** For each set of gaps that has come without rows: the index of its repetition, if any. */
  readonly #repeated = new Map<string, number | undefined>();
  #open: Touched = { rows: [], gaps: new Map() };
  #isInTransaction = false;
  #xid = '';
  #file = '';
  #offset = 0;
  #keys = 0;
  /** All transactions up to here have been received. */
  reached: BinlogPosition = 0n;
  /** When each file was begun. That tells it from a file of the same name after a reset. */
  readonly births: Map<string, number> = new Map();

  constructor(tables: ReadonlyMap<string, LoggedTable>, watched: WatchedTables) {
    this.#tables = tables;
    this.#watched = watched;
  }

  /** The transactions that have touched a table, and end at or before `until`. */
  upTo(until: BinlogPosition): readonly LoggedTransaction[] {
    this.#repeated.clear();
    return this.#committed.filter(({ end }) => end <= until);
  }

  forget(until: BinlogPosition): void {
    this.#repeated.clear();
    this.#committed = this.#committed.filter(({ end }) => end > until);
    this.#keys = this.#committed.reduce((sum, { rows }) => sum + rows.length, 0);
  }

  add(event: LogEvent, nowMs: number): void {
    const type = event.getTypeName();
    if (type === 'Rotate') {
      [this.#file, this.#offset] = [event.binlogName, Number(event.position)];
      return;
    }
    if (type === 'Heartbeat' && event.binlogName !== this.#file) return;
    this.#take(type, event);
    if (this.#isInTransaction) return;
    this.#offset = Math.max(this.#offset, event.nextPosition);
    this.reached = positionOf({ file: this.#file, offset: this.#offset });
    const { gaps, rows } = this.#open;
    if (rows.length + gaps.size === 0) return;
    const times = { loggedMs: event.timestamp, receivedMs: nowMs };
    this.#close();
    let at = this.#committed.length;
    if (rows.length === 0) {
      // Of millions of equal gaps, the first and the last since the previous round are enough.
      const id = [...gaps.keys()].join('\0');
      at = this.#repeated.get(id) ?? at;
      this.#repeated.set(id, this.#repeated.has(id) ? at : undefined);
    }
    this.#committed[at] = { rows, gaps: [...gaps.values()], ...times, end: this.reached };
  }

  loseAll(reason: string): void {
    for (const table of this.#tables.keys()) this.#lose({ table, kind: 'written', reason });
  }

  #take(type: string, event: LogEvent): void {
    if (type === 'Format') {
      this.births.set(this.#file, event.timestamp);
      // A crash may have cut the last transaction of the previous file short.
      this.#isInTransaction = false;
    } else if (type === 'MariadbGtid') this.#isInTransaction = !event.standalone;
    else if (type === 'Xid') this.#isInTransaction = false;
    else if (type === 'Query') this.#takeStatement(event);
    else if (/^(Write|Update|Delete)Rows$/.test(type)) this.#takeRows(event);
    else if (type === 'XaPrepare') {
      if (!event.onePhase) this.#prepared.set(this.#xid, this.#close());
      this.#isInTransaction = false;
    } else if (type === 'TransactionPayload' || type === 'PartialUpdateRows') {
      this.loseAll('a session compresses its transactions, or logs parts of JSON values');
    } else if (type === 'Unknown' && event.size > 0) {
      // Such as `load data` as a statement, or an incident. The event for a shutdown is empty.
      this.loseAll('the binary log has an unknown event');
    }
  }

  #takeStatement({ query, schema }: LogEvent): void {
    const [, verb, xid = ''] = /^XA (\w+) (\S+)/.exec(query) ?? [];
    if (query === 'BEGIN' || verb === 'START') this.#isInTransaction = true;
    else if (query === 'COMMIT' || query === 'ROLLBACK') this.#isInTransaction = false;
    else if (verb === 'END') this.#xid = xid;
    else if (verb !== undefined) {
      const prepared = this.#prepared.get(xid);
      this.#prepared.delete(xid);
      this.#isInTransaction = false;
      if (verb !== 'COMMIT') return;
      if (prepared !== undefined) this.#open = prepared;
      else this.loseAll('an XA transaction was prepared before the stream was opened');
    } else for (const gap of gapsOf(query, schema, this.#watched)) this.#lose(gap);
  }

  #takeRows(event: LogEvent): void {
    const table = this.#tables.get(event.tableMap[event.tableId]?.tableName ?? '');
    if (table === undefined) return;
    const isFull = this.#keys >= MAX_KEYS;
    const rows = isFull ? undefined : touchedRows(table, event);
    for (const row of rows ?? []) this.#open.rows.push(row);
    this.#keys += rows?.length ?? 0;
    if (rows !== undefined) return;
    const reason = isFull ? `over ${MAX_KEYS} changes are waiting` : 'a row was logged without key';
    this.#lose({ table: table.name, kind: 'written', reason });
  }

  #lose(gap: LogGap): void {
    this.#open.gaps.set(`${gap.kind} ${gap.table}`, gap);
  }

  #close(): Touched {
    const open = this.#open;
    this.#open = { rows: [], gaps: new Map() };
    return open;
  }
}
