// Reads the rows for the keys of rounds, batch by batch. The keys of a locked table wait, and other
// tables pass them.
import type { Change, ChangedRows } from '../../../contracts/index.ts';
import { MAX_BATCH_BYTES, MAX_BATCH_RECORDS } from '../../shared/batch-limits.ts';
import { bytesOf, PageSize } from '../../shared/page-size.ts';
import type { SqlConnection } from '../../shared/sql-database.ts';
import type { UnreadableRows } from '../../shared/unreadable-rows.ts';
import { errorNumberOf } from '../from-mysql2.ts';
import { readRecorded } from '../mysql-row-reader.ts';
import type { MysqlTable } from '../mysql-source-table.ts';
import { LOCK_WAIT_TIMEOUT } from '../mysql-table-lock.ts';
import { addKeys, beginSnapshot, type LoggedKeys } from './log-cascades.ts';
import type { LogProgress } from './log-cursor.ts';
import type { BinlogRound, LogRounds } from './log-rounds.ts';

export interface LogBatch extends Pick<ChangedRows, 'changes' | 'isComplete' | 'ageMs'> {
  readonly gaps: BinlogRound['gaps'];
  /** Undefined while keys are waiting. */
  readonly to: LogProgress | undefined;
}

export class LogBatches {
  readonly #rounds: LogRounds;
  readonly #tables: readonly MysqlTable[];
  readonly #unreadable: UnreadableRows;
  readonly #sizes = new Map<string, PageSize>();
  #round: BinlogRound | undefined;
  #locked: LoggedKeys = new Map();

  constructor(rounds: LogRounds, tables: readonly MysqlTable[], unreadable: UnreadableRows) {
    this.#rounds = rounds;
    this.#tables = tables;
    this.#unreadable = unreadable;
  }

  async read(connection: SqlConnection, signal: AbortSignal): Promise<LogBatch> {
    const isFirst = this.#round === undefined;
    const round = this.#round ?? (await this.#rounds.next(connection, signal));
    const { ageMs, batches } = round;
    const isInSnapshot = isFirst && batches.length > 0;
    if (isFirst && this.#locked.size > 0) {
      const last = batches.pop() ?? new Map();
      addKeys(last, this.#locked);
      batches.push(last);
      this.#locked = new Map();
    }
    const [keys] = batches;
    let changes: readonly Change[] = [];
    if (keys !== undefined) {
      if (!isInSnapshot) await beginSnapshot(connection);
      changes = await this.#readRows(connection, keys);
      await connection.query('commit');
      if (!isInSnapshot) await this.#rounds.checkTables(connection, signal);
      if (keys.size === 0) batches.shift();
    }
    this.#round = batches.length > 0 ? round : undefined;
    const isDone = batches.length === 0 && this.#locked.size === 0;
    const gaps = isFirst ? round.gaps : new Map();
    return {
      changes,
      gaps,
      ageMs,
      isComplete: isFirst && isDone,
      to: isDone ? round.to : undefined,
    };
  }

  /** Leaves in `keys` those that do not fit into the batch. */
  async #readRows(connection: SqlConnection, keys: LoggedKeys): Promise<readonly Change[]> {
    const parts: (readonly Change[])[] = [];
    let [bytes, count] = [0, 0];
    for (const [name, own] of keys) {
      const tables = this.#tables.filter((table) => table.name === name);
      const size = this.#sizes.get(name) ?? new PageSize();
      this.#sizes.set(name, size);
      try {
        while (tables.length > 0 && own.size > 0 && !this.#locked.has(name)) {
          // The children of a cascade come on top of a batch's own keys.
          if (bytes >= MAX_BATCH_BYTES || count >= 2 * MAX_BATCH_RECORDS) return parts.flat();
          const page = firstOf(own, size.rows);
          const before = bytes;
          for (const table of tables) {
            const reading = { connection, table, unreadable: this.#unreadable };
            const changes = this.#unreadable.settle(await readRecorded(reading, page));
            parts.push(changes);
            bytes += bytesOf(changes);
          }
          size.learnBytes(page.length, bytes - before);
          count += page.length;
          for (const key of page) own.delete(key);
        }
      } catch (error) {
        if (errorNumberOf(error) !== LOCK_WAIT_TIMEOUT) throw error;
      }
      if (tables.length > 0) addKeys(this.#locked, new Map([[name, own]]));
      keys.delete(name);
    }
    return parts.flat();
  }
}

function firstOf(keys: ReadonlySet<string>, count: number): readonly string[] {
  const first: string[] = [];
  for (const key of keys) if (first.push(key) >= count) break;
  return first;
}
