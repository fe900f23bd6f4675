// Change data capture from the binary log of MariaDB and MySQL. The log gives the keys of changed
// rows, and this source reads the current rows with these keys. It writes nothing to the database.
import { randomBytes } from 'node:crypto';
import type {
  Change,
  ChangedRows,
  ChangeSource,
  DescribeOptions,
  OpenedSource,
  PageQuery,
  RowKey,
  SourceDescription,
} from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { openCursor, storedCursor } from '../../shared/source-cursor.ts';
import { migratedSource } from '../../shared/source-errors.ts';
import type { SqlConnection } from '../../shared/sql-database.ts';
import { withConnection } from '../../shared/transaction.ts';
import { hasTable, MysqlInstaller } from '../mysql-installer.ts';
import { isIntact, readDefinitions } from '../mysql-layouts.ts';
import { readServer } from '../mysql-server.ts';
import { MysqlSource, type MysqlSourceOptions, readTriggerCursor } from '../mysql-source.ts';
import { objectToHiddenLocks } from '../mysql-table-lock.ts';
import { MysqlTableReader } from '../mysql-table-reader.ts';
import { FormerTriggers } from './former-triggers.ts';
import { IdleSnapshot } from './idle-snapshot.ts';
import { LogBatches } from './log-batches.ts';
import { type BinlogCursor, type LogProgress, readLogCursor } from './log-cursor.ts';
import { findServerObstacles, objectTo } from './log-obstacles.ts';
import { LogRounds } from './log-rounds.ts';
import {
  type LogSettings,
  positionOf,
  readGtids,
  readLogEnd,
  readLogSettings,
  readVisibleEnd,
} from './log-server.ts';
import { findTableObstacles, readLogLayouts, readLogTables } from './log-tables.ts';
import type { BinlogTail } from './log-tail.ts';
import { type DescribedLog, openLog } from './open-log.ts';
import { RecentKeys } from './recent-keys.ts';

/** About ten seconds. */
const VISIBILITY_TRIES = 4000;

export class BinlogSource extends MysqlTableReader implements ChangeSource {
  readonly #options: MysqlSourceOptions;
  readonly #former: FormerTriggers;
  readonly #snapshot: IdleSnapshot;
  readonly #id = randomBytes(8).toString('hex');
  readonly #recent = new RecentKeys(this.unreadable);
  /** An error if the log cannot be read. */
  #described: DescribedLog | CoxswainError | undefined;
  /** The result of `readDefinitions` before the tables were last found unchanged. */
  #definitions: string | undefined;
  #cursor: BinlogCursor | undefined;
  #tail: BinlogTail | undefined;
  #rounds: LogRounds | undefined;
  #batches: LogBatches | undefined;
  /** The snapshot serves a sink that has stored this, or more. Undefined within a round. */
  #delivered: LogProgress | undefined;
  /** Whether the sink may lack the last batch, and yet have its cursor, which has not moved. */
  #isInDoubt = false;
  /** The source that a stream has had so far, until its last records have been read. */
  #triggers: MysqlSource | undefined;
  #isRemovalDue = false;

  constructor(options: MysqlSourceOptions) {
    super(options);
    this.#options = options;
    this.#snapshot = new IdleSnapshot(options.clock);
    this.#former = new FormerTriggers(options);
  }

  describe(signal: AbortSignal, options: DescribeOptions = {}): Promise<SourceDescription> {
    const { database, tables: mappings } = this.#options;
    return withConnection(database, signal, async (connection) => {
      const settings = await readLogSettings(connection);
      const ofServer = await findServerObstacles(connection, database, settings);
      const start = ofServer.length === 0 ? await readStart(connection, settings) : undefined;
      const found = await readLogTables(connection, database, mappings, options);
      const ofTables = await findTableObstacles(connection, database, found.graph);
      const objection = await objectTo(connection, database, [...ofServer, ...ofTables]);
      const objections = objection === undefined ? [] : [objection];
      // A stream that moves to the log has to drop its triggers.
      if (objection !== undefined && (await hasTable(connection, 'coxswain_reader'))) {
        objections.push(...(await objectToHiddenLocks(connection, database.label)));
      }
      this.#described =
        start === undefined || objection !== undefined
          ? new CoxswainError('ERR_SCHEMA', String(objection))
          : { ...found, ...start, settings };
      this.tables = found.tables;
      this.#definitions = undefined;
      const shapes = found.tables.map(({ shape }) => shape);
      return { database: database.label, tables: shapes, suspended: found.suspended, objections };
    });
  }

  #description(): DescribedLog {
    if (this.#described instanceof CoxswainError) throw this.#described;
    return openCursor(this.#described);
  }

  /** A stream that had triggers takes its place in the log, and then reads their last records. */
  async open(
    text: string | undefined,
    stream: string,
    signal: AbortSignal,
    options: DescribeOptions = {},
  ): Promise<OpenedSource> {
    const { database } = this.#options;
    this.#description();
    this.#triggers = undefined;
    if (text === undefined || readTriggerCursor(text) === undefined) {
      const known = storedCursor(database, text, readLogCursor);
      const incomplete = await this.#openLog(known, signal);
      const names = this.tables.map(({ shape }) => shape.name);
      const complete = names.filter((name) => !incomplete.includes(name));
      this.unreadable.restore(known?.unreadable, complete);
      return { cursor: this.#write(), incomplete };
    }
    const triggers = new MysqlSource(this.#options, this.unreadable);
    const [objection] = (await triggers.describe(signal, options)).objections ?? [];
    if (objection !== undefined) throw new CoxswainError('ERR_SCHEMA', objection);
    await this.#openLog(undefined, signal);
    const opened = await triggers.open(text, stream, signal, options);
    this.#triggers = triggers;
    const blind = this.tables.flatMap(({ blindSpot, shape }) => (blindSpot ? shape.name : []));
    return { ...opened, incomplete: [...new Set([...opened.incomplete, ...blind])] };
  }

  /** Returns the tables to copy. */
  async #openLog(known: BinlogCursor | undefined, signal: AbortSignal): Promise<readonly string[]> {
    const { clock, database } = this.#options;
    const described = this.#description();
    this.#tail?.close();
    // The snapshot is kept if it can be, or else a copy for a cascade would cause the next one.
    if (!this.#continues(known)) this.#snapshot.replace();
    const { cursor, incomplete, tail } = await withConnection(database, signal, (connection) =>
      openLog(connection, this.#options, described, known, signal),
    );
    const { graph, settings, tables } = described;
    const place = { from: cursor.binlog, checked: positionOf(cursor.checked) };
    const parts = { database, clock, settings, graph, tail, snapshot: this.#snapshot };
    const rounds = new LogRounds({ ...parts, ...place, tables, recent: this.#recent });
    [this.#cursor, this.#tail, this.#delivered] = [cursor, tail, cursor.binlog];
    this.#rounds = rounds;
    this.#batches = new LogBatches(rounds, tables, this.unreadable);
    this.#isRemovalDue = true;
    if (known === undefined) await rounds.begin(signal);
    return incomplete;
  }

  #continues(known: BinlogCursor | undefined): boolean {
    const delivered = this.#delivered;
    // After another process has had a turn, the target may have children that the snapshot lacks.
    if (this.#isInDoubt || known?.writer !== this.#id) return false;
    const stored = known.binlog;
    return delivered?.server === stored.server && positionOf(delivered) <= positionOf(stored);
  }

  #write(cursor: BinlogCursor = openCursor(this.#cursor)): string {
    const { formerReader } = openCursor(this.#cursor);
    const unreadable = this.unreadable.stored;
    return JSON.stringify({ ...cursor, formerReader, unreadable, writer: this.#id });
  }

  async read(signal: AbortSignal): Promise<ChangedRows> {
    // The sink has stored the last batch, or else the source would have been opened again.
    this.#isInDoubt = false;
    if (this.#triggers !== undefined) return this.#readRecords(this.#triggers, signal);
    if (this.#isRemovalDue) await this.#removeTriggers(signal);
    const { database, logger } = this.#options;
    const batches = openCursor(this.#batches);
    const [before, snapshot] = [this.#delivered, this.#snapshot.connection];
    const { gaps, to, ...batch } = await withConnection(database, signal, (connection) =>
      batches.read(connection, signal),
    ).catch((error: unknown) => {
      // A new snapshot no longer has the children of the rows that were not delivered.
      if (this.#snapshot.connection !== snapshot) this.#delivered = undefined;
      throw error;
    });
    const incomplete = this.tables.flatMap(({ name, shape }) => {
      const reason = gaps.get(name);
      if (reason === undefined) return [];
      logger.warn({ table: name }, `${database.label}: table ${name} is copied again: ${reason}`);
      return shape.name;
    });
    const isEmpty = batch.changes.length + incomplete.length === 0;
    const from = positionOf(openCursor(this.#cursor).binlog);
    this.#isInDoubt = !isEmpty && to !== undefined && positionOf(to) <= from;
    this.#delivered = isEmpty && to !== undefined ? (before ?? to) : to;
    if (to !== undefined) this.#cursor = { ...openCursor(this.#cursor), binlog: to };
    this.#remember(batch.changes);
    return { ...batch, incomplete, to: this.#write() };
  }

  override async readPage(query: PageQuery, signal: AbortSignal): Promise<readonly Change[]> {
    return this.#remember(await this.#checked(super.readPage(query, signal), signal));
  }

  override async readRows(
    keys: readonly RowKey[],
    signal: AbortSignal,
  ): Promise<readonly Change[]> {
    return this.#remember(await this.#checked(super.readRows(keys, signal), signal));
  }

  override findMissing(keys: readonly RowKey[], signal: AbortSignal): Promise<readonly Change[]> {
    return this.#checked(super.findMissing(keys, signal), signal);
  }

  async #checked(
    reading: Promise<readonly Change[]>,
    signal: AbortSignal,
  ): Promise<readonly Change[]> {
    const rounds = this.#rounds;
    const changes = await reading;
    if (rounds === undefined || changes.length === 0) return changes;
    await withConnection(this.#options.database, signal, (it) => rounds.checkTables(it, signal));
    return changes;
  }

  #remember(changes: readonly Change[]): readonly Change[] {
    this.#recent.add(this.tables, changes);
    return changes;
  }

  /** A complete batch of the triggers has all that was committed before the place in the log. */
  async #readRecords(triggers: MysqlSource, signal: AbortSignal): Promise<ChangedRows> {
    const batch = await triggers.read(signal);
    this.#remember(batch.changes);
    if (!batch.isComplete) return batch;
    await triggers.checkLayout(signal);
    const formerReader = readTriggerCursor(batch.to)?.mysqlReader;
    this.#cursor = { ...openCursor(this.#cursor), formerReader };
    this.#triggers = undefined;
    return { ...batch, to: this.#write(), isComplete: false };
  }

  /** The sink has stored a cursor for the log by now. */
  async #removeTriggers(signal: AbortSignal): Promise<void> {
    this.#isRemovalDue = false;
    const { formerReader } = openCursor(this.#cursor);
    if (formerReader === undefined || !(await this.#former.tryRemoving(formerReader, signal)))
      return;
    this.#cursor = { ...openCursor(this.#cursor), formerReader: undefined };
  }

  /** The log has the migrations. This finds new settings, and changes that were not logged. */
  checkLayout(signal: AbortSignal): Promise<void> {
    if (this.#triggers !== undefined) return this.#triggers.checkLayout(signal);
    const { database, tables: mappings } = this.#options;
    return withConnection(database, signal, async (connection) => {
      const settings = await readLogSettings(connection);
      if (JSON.stringify(settings) !== JSON.stringify(this.#description().settings)) {
        throw migratedSource(database, 'a setting of the server has changed');
      }
      const definitions = await readDefinitions(connection, this.tables);
      // Any statement may have corrected a table that is suspended.
      const isSame = this.tables.length === mappings.length && definitions === this.#definitions;
      const { tables } = isSame
        ? { tables: this.tables }
        : await readLogTables(connection, database, mappings, { isPartial: true });
      const now = await readLogLayouts(connection, tables, settings);
      const altered = [...this.tables, ...tables].find(
        ({ shape }) => !isIntact(shape.name, openCursor(this.#cursor), now),
      );
      if (altered) throw migratedSource(database, `table ${altered.name} has been altered`);
      this.#definitions = definitions;
    });
  }

  async release(cursor: string, signal: AbortSignal): Promise<string> {
    if (this.#triggers !== undefined) return this.#triggers.release(cursor, signal);
    await this.checkLayout(signal);
    await this.#removeTriggers(signal);
    if (this.#cursor?.formerReader === undefined) await this.#former.reportIdle(signal);
    return this.#write(readLogCursor(cursor));
  }

  close(): void {
    this.#rounds = undefined;
    this.#tail?.close();
    this.#snapshot.replace();
  }

  async forget(cursor: string | undefined, signal: AbortSignal): Promise<void> {
    this.close();
    if (cursor === undefined) return;
    const reader = readTriggerCursor(cursor)?.mysqlReader ?? readLogCursor(cursor)?.formerReader;
    if (reader) await new MysqlInstaller(this.#options).removeReaders([reader], signal);
  }
}

async function readStart(
  connection: SqlConnection,
  settings: LogSettings,
): Promise<Pick<DescribedLog, 'schema' | 'place' | 'gtids'>> {
  const { schema } = await readServer(connection);
  const gtids = await readGtids(connection, settings);
  const end = await readLogEnd(connection, settings);
  const place = await readVisibleEnd(connection, settings, VISIBILITY_TRIES);
  if (place === undefined) {
    throw new Error('commits are always under way; if none hangs, set gtid_mode = ON');
  }
  return { schema, place, gtids: positionOf(end) <= positionOf(place) ? gtids : undefined };
}
