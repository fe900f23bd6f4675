// A `timestamp` of MariaDB or MySQL is an instant for its server, and a local time for a driver.
import { fromMysql2, fromPg, syncTables } from 'coxswain/databases';
import mysql from 'mysql2/promise';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { findMysqlProgram, startMysql } from '../support/databases/mysql-process.ts';
import { openPair, server } from '../support/databases/pair.ts';

const program = findMysqlProgram('mysql') ?? findMysqlProgram('mariadb');
const TIME = new Date('2026-07-01T10:00:00Z');
const BERLIN = { zone: 'Europe/Berlin' };

describe.skipIf(!server || !program)('a timestamp that moves to PostgreSQL', () => {
  let [own, pair, count] = [undefined, undefined, 0];
  beforeAll(async () => {
    // The tests change the server's zone. Its zone `SYSTEM` is known only as JST.
    vi.stubEnv('TZ', 'JST-9');
    own = await startMysql(findMysqlProgram('mysql') ? 'mysql' : 'mariadb', program);
    vi.unstubAllEnvs();
    pair = await openPair();
  }, 120_000);
  afterAll(() => Promise.all([own?.stop(), pair?.close()]));

  /** Without a `type`, the stream creates the table. `driver` is mysql2's option `timezone`. */
  async function store(serverZone: string, processZone: string, type?: string, driver = 'local') {
    const table = `t${count++}`;
    const address = { host: '127.0.0.1', port: own.port, user: 'root' };
    const admin = await mysql.createConnection({ ...address, multipleStatements: true });
    await admin.query(`set global time_zone = '${serverZone}'; create database ${table};
      create table ${table}.${table} (id int primary key, v timestamp null)`);
    await admin.end();
    vi.stubEnv('TZ', processZone);
    const pool = mysql.createPool({ ...address, database: table, timezone: driver });
    let sync: Awaited<ReturnType<typeof syncTables>>;
    onTestFinished(async () => {
      await sync?.close();
      await pool.end();
      vi.unstubAllEnvs();
    });
    await pool.query(`insert into ${table} values (1, ?)`, [TIME]);
    if (type) await pair.to.query(`create table ${table} (id int primary key, v ${type})`);
    const move = async (v?: object | string) => {
      await sync?.close();
      const ends = { from: fromMysql2(pool), to: fromPg(pair.to), tables: [table] };
      sync = await syncTables({ ...ends, createTables: !type, ...(v && { convert: { v } }) });
      expect(await sync.verify()).toMatchObject({ equal: true });
      return (await pair.to.query(`select v from ${table}`)).rows[0].v;
    };
    return { move, pool, table };
  }

  test.each([
    ['+00:00', 'Europe/Berlin', undefined, 'local', BERLIN],
    ['+00:00', 'Europe/Berlin', 'timestamptz', 'local', BERLIN],
    ['+00:00', 'Europe/Berlin', 'timestamptz', 'Z', 'asIs'],
    ['+00:00', 'Europe/Berlin', 'timestamp', 'local', 'asIs'],
    ['+00:00', 'Europe/Berlin', 'timestamp', 'Z', BERLIN],
    ['+05:00', 'Europe/Berlin', 'timestamptz', 'local', BERLIN],
    ['+05:00', 'Europe/Berlin', 'timestamp', 'local', { zone: '+05:00' }],
    ['+05:00', 'UTC', 'timestamptz', 'local', { zone: 'UTC' }],
    ['+09:00', 'Asia/Tokyo', 'timestamptz', 'Z', { zone: 'UTC' }],
    ['SYSTEM', 'Asia/Tokyo', 'timestamptz', 'local', 'asIs'],
  ])(
    'from a server in %s, for a process in %s, into %s, with a driver in %s, needs %j',
    async (serverZone, processZone, type, driver, converter) => {
      const { move } = await store(serverZone, processZone, type, driver);
      await expect(move()).rejects.toThrow('the option convert');
      expect(await move(converter)).toEqual(TIME);
    },
  );

  test.each([undefined, 'timestamp'])('needs nothing in UTC, into %s', async (type) => {
    expect(await (await store('+00:00', 'UTC', type)).move()).toEqual(TIME);
  });

  test('stays an instant in a table that is created with a zone', async () => {
    const { move, table } = await store('+00:00', 'Europe/Berlin');
    expect(await move(BERLIN)).toEqual(TIME);
    const { rows } = await pair.to.query(`select pg_typeof(v)::text as type from ${table}`);
    expect(rows).toEqual([{ type: 'timestamp with time zone' }]);
  });

  test('is right with asIs if the server has filled it, as the error says', async () => {
    const { move, pool, table } = await store('+00:00', 'Europe/Berlin');
    await pool.query(`update ${table} set v = from_unixtime(?)`, [TIME.getTime() / 1000]);
    await expect(move()).rejects.toThrow("'asIs' if the server fills the column");
    expect(await move('asIs')).toEqual(TIME);
  });

  test('is offered asIs for a target that keeps the text that the driver reads', async () => {
    const { move } = await store('+00:00', 'Europe/Berlin', 'timestamp');
    await expect(move()).rejects.toThrow("'asIs' if the application's old and new drivers");
  });

  test('is not shifted by an unchanged zone after its column has become timestamptz', async () => {
    const { move, table } = await store('+00:00', 'Europe/Berlin', 'timestamp', 'Z');
    expect(await move(BERLIN)).toEqual(TIME);
    await pair.to.query(`alter table ${table} alter v type timestamptz
      using v at time zone 'Europe/Berlin'`);
    for (const _ of ['first start', 'next start']) {
      await expect(move(BERLIN)).rejects.toThrow('type has gained a zone');
    }
    expect(await move('asIs')).toEqual(TIME);
  });

  test('takes no zone if that of the server is only an abbreviation', async () => {
    const { move } = await store('SYSTEM', 'UTC', 'timestamptz');
    await expect(move()).rejects.toThrow('a function');
    await expect(move({ zone: 'UTC' })).rejects.toThrow('JST names no zone exactly');
  });

  test('stops a stream that has run with the step of the upgrade, and is corrected', async () => {
    const { move } = await store('+00:00', 'Europe/Berlin');
    await expect(move()).rejects.not.toThrow('upgrading.md');
    expect(await move('asIs')).not.toEqual(TIME);
    await expect(move()).rejects.toThrow('docs/upgrading.md#code-for-tables');
    expect(await move(BERLIN)).toEqual(TIME);
  });
});
