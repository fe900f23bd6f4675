// Finds the keys of all rows that have changed since the last round.
//
// A round reads a place up to which all transactions are visible, begins its snapshots, and then
// takes the keys up to the end of the log. So each change that a snapshot shows has its key in the
// round, and transactions arrive whole. The next round begins at the visible place, and takes the
// transactions after it again.
import type { Clock } from '../../../contracts/index.ts';
import { asError, reasonOf } from '../../../lib/error-helpers.ts';
import { MAX_BATCH_RECORDS } from '../../shared/batch-limits.ts';
import { databaseError } from '../../shared/database-error.ts';
import { migratedSource } from '../../shared/source-errors.ts';
import type { SqlConnection, SqlDatabase } from '../../shared/sql-database.ts';
import { holdConnection } from '../../shared/transaction.ts';
import type { MysqlTable } from '../mysql-source-table.ts';
import type { IdleSnapshot } from './idle-snapshot.ts';
import {
  addKey,
  addKeys,
  beginSnapshot,
  type LoggedKeys,
  readDescendants,
  spreadGaps,
  type TableGraph,
  tablesBelow,
} from './log-cascades.ts';
import type { LogProgress } from './log-cursor.ts';
import {
  type BinlogPosition,
  INSTANCE,
  type LogPlace,
  type LogSettings,
  positionOf,
  readGtids,
  readLogEnd,
  readVisibleEnd,
  serverOf,
} from './log-server.ts';
import type { BinlogTail } from './log-tail.ts';
import type { LoggedTransaction } from './log-transactions.ts';
import type { TouchedRow } from './logged-keys.ts';
import type { LogGap } from './logged-statements.ts';
import type { RecentKeys } from './recent-keys.ts';

export interface BinlogRound {
  readonly batches: LoggedKeys[];
  /** The tables to copy, each with its reason. */
  readonly gaps: ReadonlyMap<string, string>;
  readonly to: LogProgress;
  readonly ageMs: number;
}

export interface LogRoundsParts {
  readonly database: SqlDatabase;
  readonly clock: Clock;
  readonly settings: LogSettings;
  readonly graph: TableGraph;
  /** The replicated ones. */
  readonly tables: readonly MysqlTable[];
  readonly tail: BinlogTail;
  readonly recent: RecentKeys;
  readonly snapshot: IdleSnapshot;
  readonly from: LogProgress;
  /** The gaps up to here have caused their copies. */
  readonly checked: BinlogPosition;
}

/** An old snapshot keeps the server from removing old versions of rows. */
const SNAPSHOT_MS = 10_000;
/** If a commit takes longer, the round leaves the cursor where it is. */
const VISIBILITY_TRIES = 50;
const NOW = `select ${INSTANCE}, concat(unix_timestamp(now(3)) * 1000)`;

export class LogRounds {
  readonly #parts: LogRoundsParts;
  #from: LogProgress;
  /** GTIDs that become those of the cursor once the log is visible up to `end`. */
  #pending: { readonly gtids: string | undefined; readonly end: BinlogPosition } | undefined;

  constructor(parts: LogRoundsParts) {
    this.#parts = parts;
    this.#from = parts.from;
  }

  /** Begins the snapshot for the first round. It must precede the copies. */
  async begin(signal: AbortSignal): Promise<void> {
    const { database, snapshot } = this.#parts;
    const opening = this.#openSnapshot(signal).catch((error: unknown) => {
      throw databaseError(database, error);
    });
    snapshot.replace(await opening);
  }

  /** If the round has batches, `connection` is left in the snapshot for the first one. */
  async next(connection: SqlConnection, signal: AbortSignal): Promise<BinlogRound> {
    const { clock, graph, recent, settings, snapshot, tail } = this.#parts;
    const serverMs = await this.#checkServer(connection);
    const from = this.#from;
    const start = from.server === serverOf(settings) ? positionOf(from) : undefined;
    const isFresh = graph.links.length === 0 || clock.now() - snapshot.beganMs < SNAPSHOT_MS;
    if (isFresh && start === positionOf(await readLogEnd(connection, settings))) {
      await tail.reach(start, signal);
      // Nothing has changed since the snapshot began, so it has all rows that were read.
      recent.clear();
      return { batches: [], gaps: new Map(), to: from, ageMs: 0 };
    }
    const visible = await readVisibleEnd(connection, settings, VISIBILITY_TRIES);
    const next = await this.#openSnapshot(signal);
    try {
      await beginSnapshot(connection);
      const seen = await readGtids(connection, settings);
      const end = positionOf(await readLogEnd(connection, settings));
      if (start !== undefined && end < start) throw new Error('the binary log has gone back');
      await tail.reach(end, signal);
      const transactions = tail.transactions.upTo(end);
      const found = await snapshot.use(() => this.#findKeys(connection, transactions));
      signal.throwIfAborted();
      if (found.batches.length === 0) await connection.query('commit');
      snapshot.replace(next);
      recent.clear();
      this.#advance(visible, seen, end);
      const { loggedMs = serverMs, receivedMs = clock.now() } = transactions[0] ?? {};
      const ageMs = Math.max(clock.now() - receivedMs, serverMs - loggedMs - 1000);
      return { ...found, to: this.#from, ageMs };
    } catch (error) {
      next?.release(asError(error));
      throw error;
    }
  }

  /**
   * Throws if rows that were read outside the snapshot of a round may be those of a new table with
   * an old name. A statement that replaces a table is in the log before that table can be read.
   */
  async checkTables(connection: SqlConnection, signal: AbortSignal): Promise<void> {
    const { settings, tail } = this.#parts;
    await this.#checkServer(connection);
    const end = positionOf(await readLogEnd(connection, settings));
    await tail.reach(end, signal);
    this.#gapsIn(tail.transactions.upTo(end));
  }

  /** Returns the gaps that have caused no copy yet. Throws if one outdates a description. */
  #gapsIn(transactions: readonly LoggedTransaction[]): readonly LogGap[] {
    const { checked, database } = this.#parts;
    const gaps = transactions.flatMap(({ end, gaps: own }) => (end > checked ? own : []));
    const altered = gaps.find(({ kind }) => kind !== 'written');
    if (altered) throw migratedSource(database, `table ${altered.table} may have been altered`);
    return gaps;
  }

  #advance(visible: LogPlace | undefined, seen: string | undefined, end: BinlogPosition): void {
    const { settings, tail } = this.#parts;
    this.#from = { ...this.#from, seen };
    if (visible === undefined) return;
    const latest = { gtids: seen, end };
    const covered = [latest, this.#pending].find((it) => it && it.end <= positionOf(visible));
    const { gtids } = covered ?? this.#from;
    if (covered !== undefined || this.#pending === undefined) this.#pending = latest;
    const birth = tail.transactions.births.get(visible.file);
    this.#from = { ...visible, server: serverOf(settings), birth, gtids, seen };
    tail.transactions.forget(positionOf(visible));
  }

  /** Returns the server's time. */
  async #checkServer(connection: SqlConnection): Promise<number> {
    const [[instance, nowMs] = []] = (await connection.query(NOW)).rows;
    this.#parts.tail.checkInstance(instance);
    return Number(nowMs);
  }

  async #openSnapshot(signal: AbortSignal): Promise<SqlConnection | undefined> {
    const { database, graph } = this.#parts;
    if (graph.links.length === 0) return undefined;
    return holdConnection(database, signal, async (connection) => {
      await this.#checkServer(connection);
      await beginSnapshot(connection);
    });
  }

  async #findKeys(
    connection: SqlConnection,
    transactions: readonly LoggedTransaction[],
  ): Promise<Pick<BinlogRound, 'batches' | 'gaps'>> {
    const { graph, recent, snapshot, tables } = this.#parts;
    const gaps = spreadGaps(graph, this.#gapsIn(transactions));
    const batches: LoggedKeys[] = [];
    const unchecked = new Set(tables);
    for (const rows of intoBatches(transactions)) {
      const [keys, roots]: [LoggedKeys, LoggedKeys] = [new Map(), new Map()];
      for (const { effect, key, table } of rows) {
        addKey(keys, table, key);
        if (effect !== undefined) addKey(roots, table, key);
      }
      batches.push(keys);
      if (roots.size === 0) continue;
      const parents = rows.flatMap(({ effect, table }) => (effect === 'cascade' ? table : []));
      const below = tablesBelow(graph, parents);
      // The old snapshot has the children that were, and the present has their new keys.
      let reason = 'a cascade may have changed it while the stream was not reading';
      try {
        const old = snapshot.connection;
        if (old !== undefined) {
          addKeys(keys, await readDescendants(old, graph, roots));
          addKeys(keys, await readDescendants(connection, graph, roots));
          const due = tables.filter((table) => below.has(table.name) && unchecked.delete(table));
          addKeys(keys, await recent.findGone(connection, due));
          continue;
        }
      } catch (error) {
        reason = `the rows of a cascade cannot be read: ${reasonOf(error)}`;
        snapshot.replace();
      }
      for (const table of below) gaps.set(table, reason);
    }
    return { batches, gaps };
  }
}

/** A transaction is only divided if it is larger than a batch. */
function intoBatches(transactions: readonly LoggedTransaction[]): readonly TouchedRow[][] {
  const batches: TouchedRow[][] = [];
  for (const { rows } of transactions) {
    for (let at = 0; at < rows.length; at += MAX_BATCH_RECORDS) {
      const part = rows.slice(at, at + MAX_BATCH_RECORDS);
      const last = batches.at(-1);
      if (last !== undefined && last.length + part.length <= MAX_BATCH_RECORDS) last.push(...part);
      else batches.push(part);
    }
  }
  return batches;
}
