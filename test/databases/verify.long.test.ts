// `verify` names exactly the rows that differ, for every pair of dialects.
import { describe, expect, test } from 'vitest';
import { lacks, numberedRows, useSides } from '../support/databases/two-sides.ts';

const open = useSides('verify');
const DIALECTS = ['postgres', 'mariadb', 'sqlite'];
const ids = (rows) => rows.map(({ key }) => Number(key.id)).sort((a, b) => a - b);
const named = ({ missing, mismatch, extra }) => [missing, mismatch, extra].map(ids);

/** Counts the rows that the queries of a database return. */
function counting(database) {
  const seen = { rows: 0 };
  const connect = async () => {
    const connection = await database.connect();
    const query = async (...all) => {
      const result = await connection.query(...all);
      seen.rows += result.rows.length;
      return result;
    };
    return { query, release: (error) => connection.release(error) };
  };
  return { seen, database: { ...database, connect } };
}

for (const [source, target] of DIALECTS.flatMap((one) => DIALECTS.map((other) => [one, other]))) {
  describe.skipIf(lacks(source, target))(`verify from ${source} to ${target}`, () => {
    test('names and repairs damage at the ends of the table and of its ranges', async () => {
      const { both, from, sync: start, table, to } = open(source, target);
      await both(`create table ${table} (id integer primary key, v varchar(20))`);
      await from.run(`insert into ${table} values ${numberedRows(1, 2500)}`);
      await from.run(`update ${table} set v = '' where id = 9`);
      const sync = await start([table]);
      expect(await sync.verify()).toMatchObject({ equal: true, rows: 2500 });
      await to.run(`delete from ${table} where id in (1, 1000, 2500);
        update ${table} set v = 'V7' where id = 7; update ${table} set v = 'v8 ' where id = 8;
        update ${table} set v = null where id = 9;
        update ${table} set v = 'v1002' where id = 1001;
        update ${table} set v = 'v1001' where id = 1002;
        insert into ${table} values (-1, 'x'), (9999, 'x')`);
      const damage = [
        [1, 1000, 2500],
        [7, 8, 9, 1001, 1002],
        [-1, 9999],
      ];
      const report = await sync.verify();
      expect([named(report), report.equal, report.repaired]).toEqual([damage, false, 0]);
      const repaired = await sync.verify({ repair: true });
      expect([named(repaired), repaired.repaired]).toEqual([damage, 10]);
      const all = `select id, v from ${table} order by id`;
      expect(await to.rows(all)).toEqual(await from.rows(all));
    });

    test('names no row that keeps changing back and forth, but the damaged one', async () => {
      const { both, from, sync: start, table, to } = open(source, target);
      await both(`create table ${table} (id integer primary key, v varchar(20))`);
      await from.run(`insert into ${table} values ${numberedRows(1, 20)}`);
      const sync = await start([table]);
      await sync.caughtUp();
      await to.run(`update ${table} set v = 'damaged' where id = 20`);
      let isOver = false;
      const write = async () => {
        for (let turn = 0; !isOver; turn++) {
          await from.run(`update ${table} set v = '${turn % 2}' where id < 5`);
          const row = turn % 2 ? `insert into ${table} values (5, 'v5')` : '';
          await from.run(row || `delete from ${table} where id = 5`);
          await new Promise(setImmediate);
        }
      };
      const writing = write();
      const reports = [];
      for (let round = 0; round < 4; round++) reports.push(named(await sync.verify()));
      isOver = true;
      await writing;
      expect(reports).toEqual(reports.map(() => [[], [20], []]));
    });
  });
}

for (const dialect of ['postgres', 'mariadb']) {
  describe.skipIf(lacks(dialect))(`checksums in ${dialect}`, () => {
    test('leave equal rows on their servers, with a composite key and a condition', async () => {
      const { both, from, sync: start, table, to } = open(dialect, dialect);
      await both(`create table ${table} (id int, v varchar(20), n float, primary key (v, id))`);
      await from.run(`insert into ${table} (id, v) values ${numberedRows(1, 20_000)};
        update ${table} set v = 'same', n = 1.0000001 where id % 3 > 0`);
      const { database, seen } = counting(from.database);
      const sync = await start([{ from: table, where: 'id > 100' }], { from: database });
      await sync.caughtUp();
      seen.rows = 0;
      expect(await sync.verify()).toMatchObject({ equal: true, rows: 19_900 });
      expect(seen.rows).toBeLessThan(1000);
      await to.run(`insert into ${table} values (50, 'same', 1.0000001);
        update ${table} set n = 1.0000002 where id = 15001`);
      expect(named(await sync.verify())).toEqual([[], [15_001], [50]]);
      expect(seen.rows).toBeLessThan(8000);
    });
  });
}

test.skipIf(lacks('mariadb'))('a zero date in a key is not taken for a missing row', async () => {
  const { both, from, sync: start, table, to } = open('mariadb', 'mariadb');
  await both(`create table ${table} (day date primary key, v int)`);
  await from.run(`set @mode = @@sql_mode, sql_mode = '';
    insert into ${table} values ('0000-00-00', 1), ('2024-03-01', 2); set sql_mode = @mode`);
  const sync = await start([table]);
  await sync.caughtUp();
  await to.run(`update ${table} set v = 3 where v = 2`);
  const { mismatch, missing } = await sync.verify();
  expect([missing, mismatch]).toEqual([[], [{ table, key: { day: '2024-03-01' } }]]);
});
