// A database of MariaDB or MySQL that many runs use, one after another.

import mysql from 'mysql2/promise';
import { type Address, type Database, fieldOf, type Session } from './database.ts';
import { dumpMysql } from './dumps.ts';
import { Line } from './line.ts';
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
): Promise<Database> {
  const connections: mysql.Connection[] = [];
  const connect = async (zone: string): Promise<Session> => {
    const connection = await mysql.createConnection({
      ...address,
      multipleStatements: true,
      trace: false,
    });
    connections.push(connection);
    await connection.query(`create database if not exists ${name}; use ${name};
      set time_zone = '${zone}', lock_wait_timeout = 20,
        sql_mode = 'STRICT_ALL_TABLES,NO_AUTO_VALUE_ON_ZERO'`);
    return sessionOf(connection);
  };
  const admin = await connect('+00:00');
  const plain = `'${name}'@'${address.host}'`;
  await admin.run(`create user ${plain}; grant ${RIGHTS} on ${name}.* to ${plain}`);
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
    grant: async () => undefined,
    forLibrary: (library, { hasOldCharset, isPlain }) => {
      const user = isPlain && logged?.[0] === '0' ? name : address.user;
      const pool = openPool(user, hasOldCharset ? 'utf8' : 'utf8mb4');
      return library.fromMysql2(pool);
    },
    isViolation: (error) => VIOLATIONS.includes(fieldOf(error, 'errno')),
    findInstalled: async () => (await admin.select(INSTALLED)).flat().map(String),
    close: async () => {
      await Promise.allSettled([...pools.values()].map((pool) => pool.end()));
      await admin.run(`drop database ${name}; drop user ${plain}`);
      await Promise.all(connections.map((connection) => connection.end()));
    },
  };
}

function sessionOf(connection: mysql.Connection): Session {
  return {
    run: async (sql) => void (await connection.query(sql)),
    select: async (sql) => {
      const query = { sql, rowsAsArray: true, typeCast: false };
      const [rows, fields] = await connection.query<mysql.RowDataPacket[][]>(query);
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
