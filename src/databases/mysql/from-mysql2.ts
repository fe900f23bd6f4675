// Adapts a pool of the package `mysql2`, for MariaDB and MySQL.
import type { ColumnValue } from '../../contracts/index.ts';
import { checkArgument, withMethods } from '../../lib/check-arguments.ts';
import { messageOf } from '../shared/database-error.ts';
import type {
  SqlConnection,
  SqlDatabase,
  SqlParameter,
  SqlResult,
} from '../shared/sql-database.ts';

/** What `fromMysql2` needs from a pool of `mysql2/promise`. */
export interface Mysql2Pool {
  getConnection(): Promise<Mysql2Connection>;
  readonly pool?: {
    readonly config?: {
      readonly connectionConfig?: {
        readonly host?: string | undefined;
        readonly port?: number | undefined;
        readonly database?: string | undefined;
      };
    };
  };
}

export interface Mysql2Connection {
  execute(query: Mysql2Query): Promise<readonly [unknown, ...unknown[]]>;
  query(query: Mysql2Query): Promise<readonly [unknown, ...unknown[]]>;
  release(): void;
  destroy(): void;
}

export interface Mysql2Query {
  readonly sql: string;
  readonly values?: (string | null)[];
  readonly rowsAsArray: true;
}

/**
 * Times are sent as UTC, values that do not fit are refused and not cut, and an id of 0 is kept.
 * A session that waits for a table blocks all that come after it, so it gives up soon.
 */
const PREPARE = `set @coxswain_zone = @@session.time_zone, @coxswain_mode = @@session.sql_mode,
  @coxswain_wait = @@session.lock_wait_timeout, session time_zone = '+00:00',
  session sql_mode = 'STRICT_ALL_TABLES,NO_AUTO_VALUE_ON_ZERO', session lock_wait_timeout = 2`;
const RESTORE = `set session time_zone = @coxswain_zone, session sql_mode = @coxswain_mode,
  session lock_wait_timeout = @coxswain_wait`;

/**
 * Uses the connections of a pool of `mysql2/promise`, one at a time, and gives them back with the
 * settings that they had. The pool remains yours to close.
 */
export function fromMysql2(pool: Mysql2Pool): SqlDatabase {
  const accepted = "a pool of 'mysql2/promise'";
  const isPool = (value: unknown) =>
    withMethods('getConnection').accepts(value) && !withMethods('promise').accepts(value);
  checkArgument('fromMysql2: pool', pool, { accepted, accepts: isPool });
  const { database, host, port } = pool.pool?.config?.connectionConfig ?? {};
  return {
    dialect: 'mysql',
    label: `${database ?? 'the default database'} at ${host ?? 'localhost'}:${port ?? 3306}`,
    connect: async () => {
      const connection = new MysqlConnection(await pool.getConnection());
      await connection.prepare();
      return connection;
    },
  };
}

class MysqlConnection implements SqlConnection {
  readonly #connection: Mysql2Connection;
  #isReleased = false;

  constructor(connection: Mysql2Connection) {
    this.#connection = connection;
  }

  async prepare(): Promise<void> {
    try {
      await this.query(PREPARE);
    } catch (error) {
      this.#connection.destroy();
      throw error;
    }
  }

  /** Statements with parameters are prepared by the server: nothing is written into the text. */
  async query(sql: string, parameters?: readonly SqlParameter[]): Promise<SqlResult> {
    try {
      const values = parameters?.map((value) =>
        Array.isArray(value) ? JSON.stringify(value) : value,
      );
      const [result] =
        values === undefined
          ? await this.#connection.query({ sql, rowsAsArray: true })
          : await this.#connection.execute({ sql, rowsAsArray: true, values: values as string[] });
      if (!Array.isArray(result)) {
        return { rows: [], count: Number(Reflect.get(Object(result), 'affectedRows') ?? 0) };
      }
      const rows = result.map((row: readonly unknown[]) => row.map(textOf));
      return { rows, count: rows.length };
    } catch (error) {
      const state: unknown = Reflect.get(Object(error), 'sqlState');
      // The driver has names of its own in `code`; this folder expects the standard's.
      throw Object.assign(new Error(messageOf(error), { cause: error }), { code: state });
    }
  }

  release(error?: Error): void {
    if (this.#isReleased) return;
    this.#isReleased = true;
    const connection = this.#connection;
    if (error !== undefined) {
      connection.destroy();
      return;
    }
    connection.query({ sql: RESTORE, rowsAsArray: true }).then(
      () => connection.release(),
      () => connection.destroy(),
    );
  }
}

function textOf(value: unknown): ColumnValue {
  return value === null ? null : String(value);
}
