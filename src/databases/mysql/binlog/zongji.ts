// Connects to the binary log with the package `@vlasky/zongji`. This file relies on internals of
// that package, so its version is pinned.
import { randomInt } from 'node:crypto';
import { INSTANCE, type LogPlace } from './log-server.ts';

export const READER_PACKAGE = '@vlasky/zongji@0.9.0';

/** How the package decodes a column. */
export interface ColumnSchema {
  readonly COLUMN_NAME: string;
  readonly COLUMN_TYPE: string;
  readonly CHARACTER_SET_NAME: null;
  readonly ENUM_VALUES: readonly string[];
  readonly SET_VALUES: readonly string[];
}

/** Values, by `COLUMN_NAME`. */
export type LoggedRow = Readonly<Record<string, unknown>>;

interface TableEntry {
  readonly tableName: string;
  columnSchemas: readonly ColumnSchema[];
  readonly columns?: { name: string; charset: string | null }[];
}

/** The fields that are used, of all types of events. Each type has only its own. */
export interface LogEvent {
  getTypeName(): string;
  readonly timestamp: number;
  readonly nextPosition: number;
  readonly size: number;
  readonly binlogName: string;
  readonly position: number | string;
  readonly standalone: boolean;
  readonly onePhase: boolean;
  readonly query: string;
  readonly schema: string;
  readonly tableId: number;
  readonly tableName: string;
  readonly columnCount: number;
  readonly tableMap: Readonly<Record<number, TableEntry>>;
  readonly rows: readonly LoggedRow[];
  readonly columns_present_bitmap: Uint8Array;
  readonly columns_present_bitmap2: Uint8Array;
}

interface DriverConnection {
  readonly stream: { readonly bytesRead?: number; destroy(): void; pause(): void; resume(): void };
  query(text: string, done: (error: Error | null, rows: readonly LoggedRow[]) => void): void;
  destroy(): void;
}

interface ZongJi {
  readonly connection: DriverConnection | null;
  readonly ctrlConnection: DriverConnection | null;
  readonly ready: boolean;
  readonly tableMap: Record<number, TableEntry>;
  _fetchTableInfo(event: LogEvent, next: () => void): void;
  on(name: 'binlog', listener: (event: LogEvent) => void): void;
  on(name: 'error', listener: (error: Error) => void): void;
  on(name: 'ready', listener: () => void): void;
  start(options: object): void;
  stop(): void;
}

export type ReaderClass = new (options: object) => ZongJi;

/** Resolves with undefined if the package is not installed. */
export async function loadReader(): Promise<ReaderClass | undefined> {
  try {
    return (await import('@vlasky/zongji')).default as unknown as ReaderClass;
  } catch (error) {
    if (/MODULE_NOT_FOUND/.test(String(Reflect.get(Object(error), 'code')))) return undefined;
    throw error;
  }
}

export interface LogRequest {
  /** The options of the pool. */
  readonly options: object;
  /** A place, or the GTIDs to skip. */
  readonly start: LogPlace | string;
  readonly schema: string;
  /** Only the rows of these tables are decoded. */
  readonly tables: readonly string[];
  describeColumn(table: string, at: number): ColumnSchema;
  /** Gets the value of `INSTANCE`, before the first event. */
  onInstance(instance: string): void;
  onEvent(event: LogEvent): void;
  /** An event is left out, and the next ones follow. */
  onUndecodable(error: Error): void;
  onEnd(error: Error): void;
}

export interface LogConnection {
  /** It also grows with the events that are left out. */
  bytesRead(): number;
  /** Stops reading from the socket. Events that have been read may still follow. */
  pause(): void;
  resume(): void;
  close(): void;
}

/** These override the pool's options, which the package applies to its results and to rows. */
const PLAIN_RESULTS = {
  dateStrings: true,
  timezone: 'Z',
  decimalNumbers: false,
  jsonStrings: false,
  rowsAsArray: false,
  nestTables: false,
  typeCast: true,
  queryFormat: null,
};
/** The package names an event by its class, which a bundler may rename. */
const EVENT_TYPES: ReadonlySet<string> = new Set(
  `AnnotateRows AnonymousGtid BinlogCheckpoint DeleteRows Format Gtid Heartbeat IntVar MariadbGtid
  MariadbGtidList PartialUpdateRows PreviousGtids Query Rotate RowsQuery StartEncryption TableMap
  TransactionPayload Unknown UpdateRows WriteRows XaPrepare Xid`.split(/\s+/),
);
/** In ns. By a heartbeat, the server notices a reader that has gone. */
const HEARTBEAT =
  'set @master_heartbeat_period = 5000000000, @source_heartbeat_period = 5000000000';

export function connectToLog(Reader: ReaderClass, request: LogRequest): LogConnection {
  const { describeColumn, onEnd, start } = request;
  const options = Object.entries(request.options).filter(
    ([name]) => name !== 'clientFlags' && name !== 'maxPacketSize',
  );
  const reader = new Reader({ ...Object.fromEntries(options), ...PLAIN_RESULTS });
  const schemasOf = ({ columnCount, tableName }: LogEvent) =>
    Array.from({ length: columnCount }, (_, at) => describeColumn(tableName, at));
  // The package would ask the catalog, and halt at a table that has since been altered or dropped.
  reader._fetchTableInfo = (event, next) => {
    const { tableId, tableName } = event;
    reader.tableMap[tableId] = { tableName, columnSchemas: schemasOf(event) };
    next();
  };
  reader.on('binlog', (event) => {
    if (!EVENT_TYPES.has(event.getTypeName())) {
      return onEnd(
        new Error(`leave ${READER_PACKAGE} out of the bundle, which renames its classes`),
      );
    }
    const entry = event.getTypeName() === 'TableMap' ? reader.tableMap[event.tableId] : undefined;
    if (entry === undefined) return request.onEvent(event);
    // With `binlog_row_metadata = full`, the package has taken the columns from the event.
    if (entry.columnSchemas[0] === describeColumn(event.tableName, 0)) return;
    entry.columnSchemas = schemasOf(event);
    for (const [at, column] of entry.columns?.entries() ?? []) {
      [column.name, column.charset] = [describeColumn(event.tableName, at).COLUMN_NAME, null];
    }
  });
  reader.on('error', (error) => {
    const isOfDriver = 'fatal' in error || 'errno' in error;
    if (isOfDriver || !reader.ready) onEnd(error);
    else request.onUndecodable(error);
  });
  // Without its second connection, `stop` sends no `kill`, which a proxy could take elsewhere.
  reader.on('ready', () => destroy(reader.ctrlConnection));
  reader.start({
    ...(typeof start === 'string'
      ? { gtidSet: start }
      : { filename: start.file, position: start.offset }),
    // A second reader with the same id would end this one, or a real replica.
    serverId: randomInt(2 ** 31, 2 ** 32 - 1),
    includeSchema: { [request.schema]: request.tables },
  });
  const { connection } = reader;
  connection?.query(HEARTBEAT, (error) => error && onEnd(error));
  connection?.query(`select ${INSTANCE} as instance`, (error, rows) =>
    error ? onEnd(error) : request.onInstance(String(rows[0]?.['instance'])),
  );
  return {
    bytesRead: () => connection?.stream.bytesRead ?? 0,
    pause: () => connection?.stream.pause(),
    resume: () => connection?.stream.resume(),
    close: () => {
      destroy(reader.ctrlConnection);
      reader.stop();
      destroy(connection);
    },
  };
}

/** The driver alone would wait for the server to close the socket. */
function destroy(connection: DriverConnection | null): void {
  connection?.destroy();
  connection?.stream.destroy();
}
