// Every source and sink of `coxswain/databases` as the suites of the testkit need them.

import {
  type ChangeSource,
  fromMysql2,
  fromPg,
  fromSqlite,
  KvSink,
  KvSource,
  RedisEventSink,
  type SqlDatabase,
  tableMap,
} from 'coxswain/databases';
import { KvClient } from 'coxswain/kv';
import type { ChangeSinkUnderTest, ChangeSourceUnderTest } from 'coxswain/testkit';
import type { Redis } from 'ioredis';
import type mysql from 'mysql2/promise';
import type pg from 'pg';
import { BinlogSource } from '../../../src/databases/mysql/binlog/binlog-source.ts';
import { mysqlDialect } from '../../../src/databases/mysql/mysql-dialect.ts';
import { MysqlSource } from '../../../src/databases/mysql/mysql-source.ts';
import * as timestamps from '../../../src/databases/postgres/source/timestamp-source.ts';
import { PostgresTriggerSource } from '../../../src/databases/postgres/source/trigger-source.ts';
import { postgresDialect } from '../../../src/databases/postgres/target/postgres-dialect.ts';
import { readTableOptions } from '../../../src/databases/shared/table-options.ts';
import { SqlSink } from '../../../src/databases/sink/sql-sink.ts';
import { sqliteDialect } from '../../../src/databases/sqlite/sqlite-dialect.ts';
import { sqliteInspector } from '../../../src/databases/sqlite/sqlite-schema.ts';
import { SqliteSource } from '../../../src/databases/sqlite/sqlite-source.ts';
import { systemClock as clock, silentLogger as logger } from '../../../src/host/index.ts';
import { openKeys, readKeys } from './keys.ts';
import { createFolder, type SqliteUnderTest } from './sqlite.ts';

const tables = readTableOptions(['items']);
const install = true;
const sinkOptions = { deletes: 'sweep', tables, install, takeOver: false, logger };

/** `isTimed`: with `capture: 'timestamps'`. */
export async function postgresSource(
  pool: pg.Pool,
  isTimed: boolean,
): Promise<ChangeSourceUnderTest> {
  await pool.query(`drop table if exists items; create table items (id int primary key, name text,
    updated_at timestamptz not null default clock_timestamp())`);
  const database = fromPg(pool);
  const make = () =>
    isTimed
      ? new timestamps.PostgresTimestampSource({ database, tables, overlapMs: 60_000 })
      : new PostgresTriggerSource({
          database,
          tables,
          install,
          clock,
          logger,
          isPacked: false,
          notify: false,
        });
  const text = `insert into items values ($1, $2) on conflict (id) do update
    set name = excluded.name, updated_at = clock_timestamp()`;
  return {
    source: make(),
    reopen: async () => make(),
    reportsDeletes: !isTimed,
    put: async (key, value) => void (await pool.query(text, [key, value])),
    remove: async (key) => void (await pool.query('delete from items where id = $1', [key])),
    putSlowly: async (key, value) => {
      const client = await pool.connect();
      await client.query('begin');
      await client.query(text, [key, value]);
      return async () => {
        await client.query('commit');
        client.release();
      };
    },
    dispose: async () => void (await pool.query('drop table items')),
  };
}

export async function postgresSink(pool: pg.Pool): Promise<ChangeSinkUnderTest> {
  await pool.query(
    'drop table if exists items; create table items (id int primary key, name text)',
  );
  const make = () => new SqlSink(postgresDialect(fromPg(pool)), sinkOptions);
  const query = { text: 'select id::text, name from items', rowMode: 'array' } as const;
  return {
    sink: make(),
    reopen: async () => make(),
    rows: async () => new Map((await pool.query<[string, string | null]>(query)).rows),
    dispose: async () => {
      await make().forget('suite', new AbortController().signal);
      await pool.query('drop table items');
    },
  };
}

const MARIADB_ITEMS = `drop table if exists items; create table items (id int primary key,
  name longtext character set utf8mb4 collate utf8mb4_bin)`;

export async function mariadbSource(
  pool: mysql.Pool,
  capture: 'binlog' | 'triggers',
): Promise<ChangeSourceUnderTest> {
  await pool.query(MARIADB_ITEMS);
  const Source = capture === 'binlog' ? BinlogSource : MysqlSource;
  const sources: ChangeSource[] = [];
  const make = () => {
    const source = new Source({ database: fromMysql2(pool), tables, clock, logger });
    sources.push(source);
    return source;
  };
  const text = 'insert into items values (?, ?) on duplicate key update name = values(name)';
  return {
    source: make(),
    reopen: async () => make(),
    put: async (key, value) => void (await pool.query(text, [key, value])),
    remove: async (key) => void (await pool.query('delete from items where id = ?', [key])),
    putSlowly: async (key, value) => {
      const connection = await pool.getConnection();
      await connection.query('begin');
      await connection.query(text, [key, value]);
      return async () => {
        await connection.query('commit');
        connection.release();
      };
    },
    dispose: async () => {
      for (const source of sources) source.close?.();
      await pool.query('drop table items');
    },
  };
}

export async function mariadbSink(pool: mysql.Pool): Promise<ChangeSinkUnderTest> {
  await pool.query(MARIADB_ITEMS);
  const database: SqlDatabase = fromMysql2(pool);
  const make = () => new SqlSink(mysqlDialect(database), sinkOptions);
  const query = { sql: 'select cast(id as char), name from items', rowsAsArray: true };
  return {
    sink: make(),
    reopen: async () => make(),
    rows: async () => new Map((await pool.query(query))[0] as [string, string | null][]),
    dispose: async () => {
      await make().forget('suite', new AbortController().signal);
      await pool.query('drop table items');
    },
  };
}

const SQLITE_ITEMS = 'create table items (id integer primary key, name text)';

/** `isExact`: as if the other database were SQLite, too. */
export async function sqliteSource(
  { open }: SqliteUnderTest,
  isExact: boolean,
): Promise<ChangeSourceUnderTest> {
  const folder = createFolder();
  const file = open(folder.path('items.db'));
  file.exec(SQLITE_ITEMS);
  const make = () =>
    new SqliteSource({ database: fromSqlite(file), tables, install, clock, isExact });
  const put = file.prepare('insert or replace into items values (?, ?)');
  const remove = file.prepare('delete from items where id = ?');
  return {
    source: make(),
    reopen: async () => make(),
    put: async (key, value) => void put.run(key, value),
    remove: async (key) => void remove.run(key),
    dispose: async () => {
      file.close();
      folder.remove();
    },
  };
}

export async function sqliteSink(
  { open }: SqliteUnderTest,
  isExact: boolean,
): Promise<ChangeSinkUnderTest> {
  const folder = createFolder();
  const file = open(folder.path('items.db'));
  file.exec(SQLITE_ITEMS);
  const other = open(':memory:');
  const source = isExact ? sqliteInspector(fromSqlite(other), clock) : undefined;
  const make = () =>
    new SqlSink(sqliteDialect(fromSqlite(file), clock), { ...sinkOptions, source });
  return {
    sink: make(),
    reopen: async () => make(),
    rows: async () => {
      const rows = file.prepare('select cast(id as text) as id, name from items').all();
      return new Map(rows.map((row) => Object.values(row as object) as [string, string | null]));
    },
    dispose: async () => {
      other.close();
      file.close();
      folder.remove();
    },
  };
}

const map = tableMap({
  table: 'items',
  namespace: 'items',
  key: ['id'],
  columns: { id: 'bigint', name: 'text' },
});

export async function keySource(): Promise<ChangeSourceUnderTest> {
  const { close, machine, proposer } = await openKeys();
  const client = new KvClient<unknown>({ proposer, namespace: 'items' });
  // A source of keys that have never been written begins anew with the first one.
  await client.set('0', { name: 'first' });
  await client.delete('0');
  const make = () => new KvSource({ proposer, machine, tables: [map] });
  return {
    source: make(),
    reopen: async () => make(),
    put: async (key, name) => void (await client.set(String(key), { name })),
    remove: async (key) => void (await client.delete(String(key))),
    dispose: async () => void (await close()),
  };
}

export async function keySink(): Promise<ChangeSinkUnderTest> {
  const { close, machine, proposer } = await openKeys();
  const make = () => new KvSink({ proposer, tables: [map] });
  return {
    sink: make(),
    reopen: async () => make(),
    rows: async () => {
      const entries = readKeys(machine, map).map((each) => {
        const [key = ''] = each.split(' ', 1);
        return [key, JSON.parse(each.slice(key.length)).name] as const;
      });
      return new Map(entries);
    },
    dispose: async () => void (await close()),
  };
}

/** It has no rows, only events. */
export async function redisSink(redis: Redis): Promise<ChangeSinkUnderTest> {
  const stream = 'coxswain_test_suite';
  const make = () => new RedisEventSink({ redis, stream });
  const dispose = async () => void (await redis.del(stream, `{${stream}}:coxswain`));
  await dispose();
  return { sink: make(), reopen: async () => make(), dispose };
}
