// MariaDB and MySQL with settings that restrict what a statement may write.
import { fromMysql2, syncTables } from 'coxswain/databases';
import mysql from 'mysql2/promise';
import { expect, onTestFinished, test } from 'vitest';
import {
  findMysqlProgram,
  type MysqlKind,
  startMysql,
} from '../support/databases/mysql-process.ts';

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
    shop,
    copy,
    options: { from: fromMysql2(shop), to: fromMysql2(copy), tables: ['t'], createTables: true },
  };
}

test.skipIf(!programs.mysql)('with GTIDs, a MyISAM table gets no triggers', async () => {
  const { options, shop } = await start('mysql', [
    '--gtid-mode=ON',
    '--enforce-gtid-consistency=ON',
  ]);
  await shop.query('create table t (id int primary key) engine = MyISAM');
  await expect(syncTables(options)).rejects.toThrow('alter table `t` engine = InnoDB');
  expect((await shop.query('show triggers'))[0]).toEqual([]);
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
