// MariaDB and MySQL with settings that restrict what a statement may write.
import { fromMysql2, sourceReaders, syncTables } from 'coxswain/databases';
import mysql from 'mysql2/promise';
import { expect, onTestFinished, test } from 'vitest';
import {
  findMysqlProgram,
  type MysqlKind,
  startMysql,
} from '../support/databases/mysql-process.ts';
import { recordingLogger } from '../support/open-cluster/members.ts';

const programs = { mariadb: findMysqlProgram('mariadb'), mysql: findMysqlProgram('mysql') };
for (const [kind, program] of Object.entries(programs)) {
  if (program === undefined)
    console.warn(`A test of settings is skipped: ${kind} is not installed.`);
}

async function start(kind: MysqlKind, flags: readonly string[]) {
  const server = await startMysql(kind, programs[kind] ?? '', ['--log-bin=log', ...flags]);
  const address = { host: '127.0.0.1', port: server.port, user: 'root', multipleStatements: true };
  const admin = mysql.createPool(address);
  const shop = mysql.createPool({ ...address, database: 'shop' });
  const copy = mysql.createPool({ ...address, database: 'copy' });
  onTestFinished(async () => {
    await Promise.all([admin, shop, copy].map((pool) => pool.end()));
    await server.stop();
  });
  await admin.query('create database shop; create database copy');
  return {
    address,
    shop,
    copy,
    options: {
      capture: 'triggers',
      from: fromMysql2(shop),
      to: fromMysql2(copy),
      tables: ['t'],
      createTables: true,
    },
  };
}

test.skipIf(!programs.mysql)('with GTIDs, a MyISAM table is copied without triggers', async () => {
  const { copy, options: usual, shop } = await start('mysql', []);
  const options = { ...usual, copyEveryMs: 86_400_000 };
  const { logger } = recordingLogger();
  const enforce = (value) => shop.query(`set global enforce_gtid_consistency = ${value}`);
  const triggers = async () => (await shop.query('show triggers'))[0].length;
  const copied = async () => (await copy.query('select id from t'))[0].map(({ id }) => id);
  await shop.query('create table t (id int primary key) engine = MyISAM; insert into t values (1)');
  // This leaves the triggers that 0.4.0 has created despite the setting.
  const earlier = await syncTables({ ...options, logger });
  await earlier.caughtUp();
  await earlier.close();
  expect(await triggers()).toBe(3);
  await shop.query('insert into t values (2)');
  await enforce('ON');

  const sync = await syncTables({ ...options, logger });
  onTestFinished(() => sync.close());
  await sync.caughtUp();
  expect([await triggers(), await copied()]).toEqual([0, [1, 2]]);
  const reason = expect.stringContaining('caughtUp excludes its later changes');
  expect(sync.status().blindSpots).toEqual([{ table: 't', reason }]);

  await shop.query('insert into t values (3)');
  await expect(sync.cutOver({ quietMs: 0 })).rejects.toThrow('the target differs in 1');
  await sync.verify({ repair: true });
  expect(await sync.cutOver({ quietMs: 0, dryRun: true })).toMatchObject({ rows: 3 });
  const onProgress = ({ tablesDone }) => tablesDone && shop.query('replace into t values (4)');
  await expect(sync.cutOver({ quietMs: 0, onProgress })).rejects.toThrow('the target differs in 1');

  for (const [value, count] of Object.entries({ OFF: 3, ON: 0 })) {
    await enforce(value);
    await sync.caughtUp();
    expect(await triggers()).toBe(count);
  }
  await shop.query('insert into t values (5); alter table t engine = InnoDB');
  await sync.caughtUp();
  expect([await triggers(), await copied()]).toEqual([3, [1, 2, 3, 4, 5]]);
  expect(sync.status().blindSpots).toBeUndefined();
});

test.skipIf(!programs.mariadb)(
  'a server that logs statements and prefers MyISAM works',
  async () => {
    const { copy, options, shop } = await start('mariadb', [
      '--binlog-format=STATEMENT',
      '--default-storage-engine=MyISAM',
    ]);
    await shop.query('create table t (id int primary key) engine = InnoDB');
    const sync = await syncTables(options);
    for (const id of [1, 2]) {
      await shop.query(`insert into t values (${id})`);
      await sync.caughtUp();
    }
    expect(sync.status().errorCount).toBe(0);
    await sync.uninstall();
    expect((await copy.query('select id from t'))[0]).toEqual([{ id: 1 }, { id: 2 }]);
  },
);

test.skipIf(!programs.mysql)(
  "a role that cannot see MySQL's metadata locks changes no trigger",
  async () => {
    const { address, options, shop } = await start('mysql', [
      '--log-bin-trust-function-creators=1',
    ]);
    await shop.query(`create table t (id int primary key); create user stream;
      grant select, trigger, create, drop, insert, update, delete on shop.* to stream;
      grant process on *.* to stream`);
    const pool = mysql.createPool({ ...address, user: 'stream', database: 'shop' });
    onTestFinished(() => pool.end());
    const from = fromMysql2(pool);
    const open = () => syncTables({ ...options, from });
    const grant = 'grant select on performance_schema.metadata_locks to `stream`@`%`';

    await expect(open()).rejects.toThrow(grant);
    expect((await shop.query('show triggers'))[0]).toEqual([]);
    await shop.query(grant);
    await (await open()).close();

    await shop.query('revoke select on performance_schema.metadata_locks from stream');
    await expect(open()).rejects.toThrow(grant);
    await expect(sourceReaders(from, { remove: 'all' })).rejects.toThrow(grant);
    await shop.query(grant);
    await (await open()).uninstall();

    await shop.query(`update performance_schema.setup_instruments set enabled = 'NO'
      where name = 'wait/lock/metadata/sql/mdl'`);
    await expect(open()).rejects.toThrow('turn on performance_schema');
  },
);
