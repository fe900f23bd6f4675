// Tables of MariaDB that go through replicated keys. It writes some values in its own way.
import { fromMysql2, KvSink, KvSource, syncTables, tableMap } from 'coxswain/databases';
import { expect, test } from 'vitest';
import { openKeys, readKeys } from '../support/databases/keys.ts';
import { mariadb, openMariadb } from '../support/databases/mariadb.ts';

const TABLES = `
  create table t (id int primary key, b tinyint(1), d datetime(6), x varbinary(10), f double,
    n decimal(30, 10), j longtext);
  create table u (at timestamp(6) not null, c varchar(10) collate utf8mb4_bin,
    primary key (at, c))`;

test.skipIf(mariadb === undefined)(
  'two tables of MariaDB fill keys, which fill two others',
  async () => {
    const [one, other] = [await openMariadb('keys_from'), await openMariadb('keys_to')];
    const { close, machine, proposer } = await openKeys();
    await one.pool.query(TABLES);
    await other.pool.query(TABLES);
    await one.pool.query(`
    insert into t values (2, null, null, null, null, null, null),
      (1, 1, '2024-01-01 10:00:00.120000', x'00ff', 0.1, 12345678901234567890.5, 'é');
    insert into u values ('2024-01-01 10:00:00.100000', 'a/b'), ('2024-01-01 10:00:00', '')`);
    const t = tableMap({
      table: 't',
      namespace: 't',
      key: ['id'],
      columns: {
        id: 'int(11)',
        b: 'tinyint(1)',
        d: 'datetime(6)',
        x: 'varbinary(10)',
        f: 'double',
        n: 'decimal(30,10)',
        j: 'longtext',
      },
    });
    const columns = { at: 'timestamptz', c: 'varchar(10)' };
    const u = tableMap({ table: 'u', namespace: 'u', key: ['at', 'c'], columns });
    const names = { tables: ['t', 'u'] };
    const to = new KvSink({ proposer, tables: [t, u] });
    const there = await syncTables({ from: fromMysql2(one.pool), to, ...names });
    await there.caughtUp();
    expect(readKeys(machine, u)).toEqual([
      '2024-01-01 10:00:00+00/ {}',
      '2024-01-01 10:00:00.1+00/a%2Fb {}',
    ]);
    const from = new KvSource({ proposer, machine, tables: [t, u] });
    const back = await syncTables({ from, to: fromMysql2(other.pool), ...names });
    const isSame = async (table: string, count: number) => {
      await there.caughtUp();
      await back.caughtUp();
      const [rows] = await one.pool.query(`select * from ${table} order by 1`);
      expect((await other.pool.query(`select * from ${table} order by 1`))[0]).toEqual(rows);
      expect(rows).toHaveLength(count);
    };
    await isSame('t', 2);
    await isSame('u', 2);
    await one.pool.query("delete from u where c = ''; update t set b = 0, j = null where id = 1");
    await isSame('u', 1);
    await isSame('t', 2);
    expect([...(await there.rejected()), ...(await back.rejected())]).toEqual([]);
    await there.uninstall();
    await back.uninstall();
    await close();
    await Promise.all([one.drop(), other.drop()]);
  },
);
