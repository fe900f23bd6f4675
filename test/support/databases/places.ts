// Databases of all kinds behind one interface, for tests that every dialect has to pass.
import {
  fromMysql2,
  fromPg,
  fromSqlite,
  type SqlDatabase,
  type SqliteDatabase,
  type SyncTablesOptions,
  syncTables,
  type TableSync,
} from 'coxswain/databases';
import mysql from 'mysql2/promise';
import pg from 'pg';
import { afterEach } from 'vitest';
import { drained } from './drained.ts';
import { mariadb, openMariadb } from './mariadb.ts';
import { server } from './pair.ts';
import { createFolder, sqliteDrivers } from './sqlite.ts';

export type Kind = 'postgres' | 'mysql' | 'sqlite';

export interface Place {
  readonly kind: Kind;
  /** The name of the database, or the path of its file. */
  readonly name: string;
  /** As the administrator. */
  readonly database: SqlDatabase | SqliteDatabase;
  run(statements: string): Promise<void>;
  /** Each row as its values with bars between them, sorted. */
  rows(query: string): Promise<readonly string[]>;
  /** A new role without any rights. SQLite has none. */
  addRole(): Promise<{ readonly name: string; readonly database: SqlDatabase }>;
  close(): Promise<void>;
}

const AVAILABLE: Readonly<Record<Kind, boolean>> = {
  postgres: server !== undefined,
  mysql: mariadb !== undefined,
  sqlite: true,
};

/** The reasons why a kind is missing have been printed. */
export function has(...kinds: readonly Kind[]): boolean {
  return kinds.every((kind) => AVAILABLE[kind]);
}

export const KINDS: readonly Kind[] = ['postgres', 'mysql', 'sqlite'];

const lines = (rows: readonly (readonly unknown[])[]) =>
  rows.map((row) => row.map(String).join('|')).sort();

/** `name` is unique among the test files. Cascades in the binary log need three `connections`. */
export function openPlace(kind: Kind, name: string, connections = 1): Promise<Place> {
  const unique = `${name}_${process.pid}`;
  if (kind === 'sqlite') return openSqlite();
  return kind === 'postgres'
    ? openPostgres(`${server?.prefix}_${unique}`)
    : openMysql(unique, connections);
}

async function openPostgres(database: string): Promise<Place> {
  const admin = new pg.Pool({ ...server, database: 'postgres' });
  await admin.query(`create database ${database}`);
  await admin.query(`alter database ${database} set synchronous_commit = off`);
  // With one connection, a setting that leaks shows in the next query.
  const pool = new pg.Pool({ ...server, database, max: 1 });
  const roles = new Map<string, pg.Pool>();
  const types = { getTypeParser: () => String };
  return {
    kind: 'postgres',
    name: database,
    database: fromPg(pool),
    run: async (text) => void (await pool.query(text)),
    rows: async (text) => lines((await pool.query({ text, rowMode: 'array', types })).rows),
    addRole: async () => {
      const name = `${database}_${roles.size}`;
      await admin.query(`create role ${name} login`);
      const own = new pg.Pool({ ...server, database, user: name });
      roles.set(name, own);
      return { name, database: fromPg(own) };
    },
    close: async () => {
      await Promise.all([pool, ...roles.values()].map((each) => each.end()));
      await admin.query(`drop database ${database} with (force)`);
      for (const name of roles.keys()) await admin.query(`drop role ${name}`);
      await admin.end();
    },
  };
}

async function openMysql(name: string, connectionLimit: number): Promise<Place> {
  const { drop, pool: first } = await openMariadb(name);
  const [[row]] = await first.query<mysql.RowDataPacket[]>('select database() as name');
  const database = String(row?.['name']);
  const options = { ...mariadb, database, dateStrings: true, supportBigNumbers: true };
  const pool = mysql.createPool({ ...options, multipleStatements: true, connectionLimit });
  const roles = new Map<string, mysql.Pool>();
  return {
    kind: 'mysql',
    name: database,
    database: fromMysql2(pool),
    run: async (text) => void (await pool.query(text)),
    rows: async (sql) => lines((await pool.query({ sql, rowsAsArray: true }))[0] as unknown[][]),
    addRole: async () => {
      const user = `coxswain_${process.pid}_${roles.size}`;
      await pool.query(`create user ${user}@'127.0.0.1'`);
      const own = mysql.createPool({ ...options, user });
      roles.set(`${user}@'127.0.0.1'`, own);
      return { name: `${user}@'127.0.0.1'`, database: fromMysql2(own) };
    },
    close: async () => {
      for (const role of roles.keys()) await pool.query(`drop user ${role}`);
      await Promise.all([pool, ...roles.values()].map((each) => each.end()));
      await drop();
    },
  };
}

async function openSqlite(): Promise<Place> {
  const folder = createFolder();
  const [driver] = sqliteDrivers;
  if (driver === undefined) throw new Error('this machine has no driver for SQLite');
  const file = driver.open(folder.path('place.db'));
  return {
    kind: 'sqlite',
    name: folder.path('place.db'),
    database: fromSqlite(file),
    run: async (text) => void file.exec(text),
    rows: async (text) =>
      lines(
        file
          .prepare(text)
          .all()
          .map((row) => Object.values(row as object)),
      ),
    addRole: () => Promise.reject(new Error('SQLite has no roles')),
    close: async () => {
      file.close();
      folder.remove();
    },
  };
}

export interface Streams {
  readonly warnings: readonly string[];
  /** Resolves once the tables are copied. A stream reads only when it is asked to catch up. */
  start(
    from: Pick<Place, 'database'>,
    to: Pick<Place, 'database'>,
    tables: SyncTablesOptions['tables'],
    options?: Partial<SyncTablesOptions>,
  ): Promise<TableSync>;
  /** Uninstalls all streams. */
  end(): Promise<void>;
  /** Only closes them, for a test that drops its databases. */
  close(): Promise<void>;
}

export function createStreams(): Streams {
  const syncs: TableSync[] = [];
  const warnings: string[] = [];
  const warn = (_: object, message: string) => void warnings.push(message);
  const logger = { debug() {}, info() {}, warn, error: warn };
  return {
    warnings,
    start: async (from, to, tables, options) => {
      const databases = { from: from.database, to: to.database };
      const sync = await syncTables({
        ...databases,
        tables,
        pollMs: 3_600_000,
        logger,
        ...options,
      });
      syncs.push(sync);
      await drained(sync, { timeoutMs: 50_000 });
      return sync;
    },
    close: async () => {
      await Promise.all(syncs.splice(0).map((sync) => sync.close()));
      warnings.length = 0;
    },
    end: async () => {
      for (const sync of syncs.splice(0).reverse()) await sync.uninstall();
      warnings.length = 0;
    },
  };
}

/**
 * Call it once in a test file. After each test, its streams are closed and its databases dropped.
 * `name` is unique among the files.
 */
export function usePlaces(name: string, connections = 1) {
  const streams = createStreams();
  const places: Place[] = [];
  afterEach(async () => {
    await streams.close();
    await Promise.all(places.splice(0).map((place) => place.close()));
  });
  const open = async (kind: Kind, statements = 'select 1'): Promise<Place> => {
    const place = await openPlace(kind, `${name}_${places.length}`, connections);
    places.push(place);
    await place.run(statements);
    return place;
  };
  return { open, streams };
}

/** The findings for which a dry run rejects. */
export function findingsOf(sync: TableSync): Promise<readonly { name: string; message: string }[]> {
  return sync.cutOver({ dryRun: true }).then(
    () => [],
    (error) => error.cause?.findings ?? Promise.reject(error),
  );
}

/** The values of the first key column of the rejected rows, sorted. */
export async function rejectedKeys(sync: TableSync): Promise<readonly string[]> {
  return (await sync.rejected()).map(({ key }) => String(Object.values(key)[0])).sort();
}

const INSTALLED: Readonly<Record<Kind, string>> = {
  postgres: `select tgname from pg_trigger where tgname ~ 'coxswain'
    union all select relname from pg_class where relnamespace = to_regnamespace('coxswain')
    union all select proname from pg_proc where pronamespace = to_regnamespace('coxswain')`,
  mysql: `select trigger_name from information_schema.triggers where trigger_schema = database()
    union all select table_name from information_schema.tables
    where table_schema = database() and table_name like 'coxswain%'`,
  sqlite: "select name from sqlite_schema where name like 'coxswain%'",
};

/** The number of the library's triggers, tables and functions in the catalog. */
export async function countInstalled(place: Place): Promise<number> {
  return (await place.rows(INSTALLED[place.kind])).length;
}
