// A database of MariaDB or MySQL that many runs use, one after another.

import mysql from 'mysql2/promise';
import { type Address, type Database, fieldOf, type Session } from './database.ts';
import { dumpMysql } from './dumps.ts';
import { Line } from './line.ts';
import type { MysqlPair } from './mysql-pair.ts';
import type { Value } from './sql.ts';

const INSTALLED = `
  select trigger_name from information_schema.triggers
  where trigger_schema = database() and trigger_name like '%coxswain%'
  union select table_name from information_schema.tables
  where table_schema = database() and table_name like '%coxswain%'`;
const RIGHTS = 'select, trigger, create, drop, insert, update, delete';
/** Duplicates, null, foreign keys, and cascades that go too deep. */
const VIOLATIONS: readonly unknown[] = [1048, 1062, 1296, 1451, 1452, 1701, 1761, 1762, 3008];
const BINARY_CHARSET = 63;
const { BIT, BLOB, GEOMETRY, STRING, VAR_STRING } = mysql.Types;

export async function openMysql(
  kind: 'mariadb' | 'mysql',
  address: Address,
  name: string,
  pair?: MysqlPair,
): Promise<Database> {
  const sessions: { readonly zone: string; connection: mysql.Connection }[] = [];
  const open = (zone: string) => openConnection(address, name, zone);
  const connect = async (zone: string): Promise<Session> => {
    const session = { zone, connection: await open(zone) };
    sessions.push(session);
    return sessionOf(session);
  };
  const endSessions = () => Promise.all(sessions.map(({ connection }) => connection.end()));
  const admin = await connect('+00:00');
  const plain = `'${name}'@'${address.host}'`;
  await admin.run(`create user ${plain}; grant ${RIGHTS} on ${name}.* to ${plain}`);
  const reader = `'${name}_log'@'${address.host}'`;
  await admin.run(`create user ${reader}; grant select, references on ${name}.* to ${reader};
    grant replication slave, replication client, process on *.* to ${reader}`);
  if (kind === 'mysql')
    await admin.run(`grant select on performance_schema.metadata_locks to ${plain}`);
  // With a binary log, only a privileged role may create triggers, unless the server trusts all.
  const [logged] = await admin.select('select @@log_bin and not @@log_bin_trust_function_creators');
  const line = new Line();
  const pools = new Map<string, mysql.Pool>();
  const openPool = (user: string, charset: string) => {
    const stream = () => line.createSocket().connect(address.port, address.host);
    const key = `${user} ${charset}`;
    const pool =
      pools.get(key) ??
      mysql.createPool({ ...address, database: name, user, charset, stream, trace: false });
    pools.set(key, pool);
    return pool;
  };
  return {
    kind,
    name,
    admin,
    line,
    application: [await connect('+05:30'), await connect('+00:00')],
    reset: () =>
      admin.run(
        `drop database ${name}; create database ${name} character set utf8mb4; use ${name}`,
      ),
    dump: () => dumpMysql(admin),
    disturb:
      pair &&
      (async (action) => {
        await endSessions();
        await pair.disturb(action);
        if (action !== 'purge log') line.cut();
        for (const session of sessions) session.connection = await open(session.zone);
      }),
    grant: async () => undefined,
    forLibrary: (library, { hasOldCharset, isPlain, readsLog }) => {
      const writer = logged?.[0] === '0' ? name : address.user;
      const user = isPlain ? (readsLog ? `${name}_log` : writer) : address.user;
      const pool = openPool(user, hasOldCharset ? 'utf8' : 'utf8mb4');
      return library.fromMysql2(pool);
    },
    isViolation: (error) => VIOLATIONS.includes(fieldOf(error, 'errno')),
    findInstalled: async () => (await admin.select(INSTALLED)).flat().map(String),
    close: async () => {
      await Promise.allSettled([...pools.values()].map((pool) => pool.end()));
      await admin.run(`drop database ${name}; drop user ${plain}, ${reader}`);
      await endSessions();
    },
  };
}

async function openConnection(
  address: Address,
  name: string,
  zone: string,
): Promise<mysql.Connection> {
  const options = { ...address, multipleStatements: true, trace: false };
  const connection = await mysql.createConnection(options);
  await connection.query(`create database if not exists ${name}; use ${name};
      set time_zone = '${zone}', lock_wait_timeout = 20,
        sql_mode = 'STRICT_ALL_TABLES,NO_AUTO_VALUE_ON_ZERO'`);
  return connection;
}

function sessionOf(session: { readonly connection: mysql.Connection }): Session {
  return {
    run: async (sql) => void (await session.connection.query(sql)),
    select: async (sql) => {
      const query = { sql, rowsAsArray: true, typeCast: false };
      const [rows, fields] = await session.connection.query<mysql.RowDataPacket[][]>(query);
      return rows.map((row) => fields.map((field, at) => textOf(field, row[at])));
    },
  };
}

function textOf({ characterSet, columnType }: mysql.FieldPacket, value: unknown): Value {
  if (!Buffer.isBuffer(value)) return null;
  if (columnType === BIT) return String(BigInt(`0x${value.toString('hex')}`));
  const isString = [BLOB, GEOMETRY, STRING, VAR_STRING].includes(columnType ?? 0);
  return isString && characterSet === BINARY_CHARSET ? `\\x${value.toString('hex')}` : `${value}`;
}
