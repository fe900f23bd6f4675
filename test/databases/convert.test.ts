// The option `convert`, and zero dates.
import { describe, expect, test } from 'vitest';
import { drained } from '../support/databases/drained.ts';
import { lacks, numberedRows, useSides } from '../support/databases/two-sides.ts';

const open = useSides('convert');

describe.skipIf(lacks('postgres'))('convert', () => {
  test('changes copied and changed rows, and lists a row for which it throws', async () => {
    const { both, from, sync: start, table, to } = open('postgres', 'postgres');
    await both(`create table ${table} (id int primary key, v text)`);
    await from.run(`insert into ${table} values ${numberedRows(1, 2)}, (3, null)`);
    const v = (value) => (value === 'forgotten' ? undefined : JSON.parse(value.slice(1)) * 10);
    const options = { convert: () => 'the table has its own', name: table };
    let sync = await start([{ from: table, convert: { v } }], options);
    await drained(sync);
    await from.run(`insert into ${table} values (4, 'v4'), (5, 'v{'), (6, 'forgotten')`);
    await drained(sync);
    const values = async () => (await to.rows(`select v from ${table} order by id`)).flat();
    expect(await values()).toEqual(['10', '20', null, '40']);
    await sync.close();
    sync = await start([{ from: table, convert: { v } }], options);
    const messages = (await sync.rejected()).map(({ key, message }) => `${key.id} ${message}`);
    expect(messages.sort()).toEqual([
      expect.stringContaining(`5 convert failed for ${table}.v`),
      expect.stringMatching(/^6 .*returned nothing/),
    ]);
    await from.run(`update ${table} set v = 'v5' where id = 5; delete from ${table} where id = 6`);
    expect(await sync.verify()).toMatchObject({ equal: true, rows: 5 });
    await to.run(`update ${table} set v = 'v1' where id = 1`);
    expect((await sync.verify()).mismatch).toEqual([{ table, key: { id: '1' } }]);
  });

  test('refuses a misspelt column, a column of the key, and an unknown converter', async () => {
    const { both, sync, table } = open('postgres', 'postgres');
    await both(`create table ${table} (id int primary key, v text)`);
    for (const convert of [{ w: 'unixMs' }, { id: 'unixMs' }, { v: 'toString' }, 'unixMs']) {
      await expect(sync([table], { convert })).rejects.toThrow(/convert is/);
      await expect(sync([{ from: table, convert }])).rejects.toThrow(/convert is/);
    }
  });
});

test.skipIf(lacks('postgres'))('numbers since 1970 arrive as times', async () => {
  const { from, sync, table, to } = open('sqlite', 'postgres');
  await from.run(`create table ${table} (id integer primary key, ms datetime, s datetime);
    insert into ${table} values (1, 1709287200123, -1), (2, '2024-03-01 10:00:00', 0.5)`);
  await to.run(`create table ${table} (id bigint primary key, ms timestamp, s timestamp)`);
  await (await sync([table], { convert: { ms: 'unixMs', s: 'unixSeconds' } })).caughtUp();
  expect(await to.rows(`select ms::text, s::text from ${table} order by id`)).toEqual([
    ['2024-03-01 10:00:00.123', '1969-12-31 23:59:59'],
    ['2024-03-01 10:00:00', '1970-01-01 00:00:00.5'],
  ]);
});

test.skipIf(lacks('mariadb', 'postgres'))('only zero dates become null in PostgreSQL', async () => {
  const { from, sync: start, table, to } = open('mariadb', 'postgres');
  await from.run(`create table ${table} (id int primary key, d date, t datetime not null, v text);
    set @mode = @@sql_mode, sql_mode = '';
    insert into ${table} values (1, '0000-00-00', '0000-00-00', '0000-00-00'),
      (2, '2024-00-00', '2024-03-01', '');
    set sql_mode = @mode`);
  const sync = await start([table], { createTables: true });
  await drained(sync);
  expect(await to.rows(`select * from ${table}`)).toEqual([[1, null, null, '0000-00-00']]);
  expect(await sync.rejected()).toMatchObject([{ key: { id: '2' } }]);
});
