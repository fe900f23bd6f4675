// In every target, each row is equal or rejected, and no row holds up the others.
import type { Change } from 'coxswain/databases';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { createSink } from '../../src/databases/create-sink.ts';
import { readTableOptions } from '../../src/databases/shared/table-options.ts';
import { systemClock as clock, silentLogger as logger } from '../../src/host/index.ts';
import { drained } from '../support/databases/drained.ts';
import {
  createStreams,
  has,
  KINDS,
  type Kind,
  openPlace,
  type Place,
  rejectedKeys,
} from '../support/databases/places.ts';

/** The type in the source, the type in the target, a value that fits, and others that do not. */
const NARROW: Readonly<Record<Kind, readonly (readonly string[])[]>> = {
  postgres: [
    ['numeric', 'numeric(10, 2)', '1.500', '1.005'],
    ['numeric[]', 'numeric(4, 1)[]', '{1.50,NULL}', '{1.55}'],
    ['numeric', 'double precision', '0.1', '0.12345678901234567890123'],
    ['numeric', 'money', '1.5', '1.555'],
    ['money', 'numeric(9, 1)', '-1234.5', '0.05'],
    ['float8', 'real', '0.1', '0.123456789012', '1e300'],
    ['float8', 'numeric(10, 2)', 'NaN', '0.001', 'Infinity'],
    ['timestamptz', 'timestamp(0)', '2024-01-01 10:00:00', '2024-01-01 10:00:00.5'],
    ['timestamp', 'date', '2024-01-01', '2024-01-01 10:00:00'],
    ['text', 'timestamp', '2024-01-01T10:00:00Z', '2024-01-01T10:00:00+02:00'],
    ['interval', 'interval day', '3 days', '3 days 1 hour'],
    ['text', 'varchar(3)', 'ab ', 'abc  '],
    ['text', 'char(3)', 'ab', 'a '],
    ['text', 'name', 'short', 'x'.repeat(64)],
  ],
  mysql: [
    ['numeric', 'decimal(10, 2)', '1.500', '1.005', 'NaN', '1e20'],
    ['numeric', 'int', '-7.0', '7.5', '3000000000'],
    ['numeric', 'bigint unsigned', '18446744073709551615', '-1'],
    ['int', 'year', '2024', '24'],
    ['money', 'decimal(9, 1)', '-1234.5', '0.05'],
    ['bit(9)', 'tinyint', '001111111', '010000000'],
    ['float8', 'float', '0.1', '0.123456789012', '1e300', 'Infinity', 'NaN'],
    ['timestamptz', 'datetime', '2024-01-01 10:00:00', '2024-01-01 10:00:00.5', 'infinity'],
    ['timestamp', 'date', '2024-01-01', '2024-01-01 10:00:00'],
    ['time', 'time(1)', '10:00:00.5', '10:00:00.55'],
    ['text', 'varchar(3)', 'ab ', 'abc  ', 'abcd'],
    ['text', 'char(3)', 'ab', 'a '],
    ['text', 'tinytext', 'a ', `${'x'.repeat(255)} `],
    ['text', 'varchar(9) character set latin1', 'été', '夏'],
    ['text', "enum('a', 'b')", 'b', 'A', '1'],
    ['text', 'blob', 'plain text', 'x'.repeat(70_000)],
    ['bytea', 'binary(2)', '\\x0102', '\\x01'],
  ],
  sqlite: [
    ['numeric', 'decimal', '1.5', '0.12345678901234567890123'],
    ['float8', 'real', 'Infinity', '-0'],
    ['text', 'integer', '7', '007'],
    ['bigint', 'real', '7', '9007199254740993'],
  ],
};

/** Triggers that skip the row 2, and refuse the row 3. */
const TRIGGERS: Readonly<Record<Kind, string>> = {
  postgres: `create function guard() returns trigger language plpgsql as $$ begin
      if new.id = 3 then perform from nowhere; end if;
      return case when new.id <> 2 then new end; end $$;
    create trigger guard before insert on guarded for each row execute function guard()`,
  mysql: `create trigger guard before insert on guarded for each row begin
      if new.id = 2 then set new.n = 0; end if;
      if new.id = 3 then signal sqlstate '45000'; end if; end;
    create trigger keep before update on guarded for each row set new.n = old.n`,
  sqlite: `create trigger guard before insert on guarded begin
      select raise(ignore) where new.id = 2; select raise(rollback, 'no') where new.id = 3; end`,
};

describe.each(KINDS.filter((kind) => has('postgres', kind)))('a target in %s', (kind) => {
  let from: Place;
  let to: Place;
  const streams = createStreams();
  beforeAll(async () => {
    [from, to] = await Promise.all([openPlace('postgres', 'exact_a'), openPlace(kind, 'exact_b')]);
  });
  afterEach(() => streams.end());
  afterAll(() => Promise.all([from.close(), to.close()]));

  test('rejects each value that it would change, in a copy and in a change', async () => {
    const cases = NARROW[kind];
    const columns = (side: number) => cases.map((each, at) => `c${at} ${each[side]}`).join();
    await from.run(
      `set timezone = 'UTC'; create table narrow (id text primary key, ${columns(0)})`,
    );
    const key = kind === 'mysql' ? 'varchar(9) collate utf8mb4_bin' : 'text';
    await to.run(`create table narrow (id ${key} primary key, ${columns(1)})`);
    const rows = cases.flatMap(([, , ...values], at) =>
      values.map((value, n) => ({ id: `${at}.${n}`, at, value, fits: n === 0 })),
    );
    const fill = rows.map(
      ({ at, id, value }) => `insert into narrow (id, c${at}) values ('${id}', '${value}')`,
    );
    const ids = (fits: boolean) =>
      rows
        .filter((row) => row.fits === fits)
        .map(({ id }) => id)
        .sort();
    await from.run(fill.join(';'));
    const sync = await streams.start(from, to, ['narrow']);
    for (const next of [`delete from narrow; ${fill.join(';')}`, 'delete from narrow']) {
      expect(await rejectedKeys(sync)).toEqual(ids(false));
      expect(await to.rows('select id from narrow')).toEqual(ids(true));
      await to.run('delete from narrow');
      await from.run(next);
      await drained(sync);
    }
    expect(sync.status()).toMatchObject({ rejected: 0, errorCount: 0 });
  });

  test('lists any number of refused rows, and writes the others', async () => {
    await from.run(`create table many (id int primary key, n int);
      insert into many select g, g % 4 from generate_series(1, 400) g`);
    await to.run('create table many (id int primary key, n int check (n = 0))');
    const sync = await streams.start(from, to, ['many']);
    expect(sync.status()).toMatchObject({ state: 'incomplete', rejected: 300, errorCount: 0 });
    await from.run('update many set n = 0 where n = 1; delete from many where n = 2');
    await drained(sync);
    expect([sync.status().rejected, (await sync.rejected()).length]).toEqual([100, 100]);
    expect(await to.rows('select count(*) from many')).toEqual(['200']);
  });

  test('lists rows that a trigger of its own has skipped, changed or refused', async () => {
    await from.run('create table guarded (id int primary key, n int)');
    await to.run('create table guarded (id int primary key, n int)');
    await to.run(TRIGGERS[kind]);
    await from.run('insert into guarded select g, 5 from generate_series(1, 4) g');
    const sync = await streams.start(from, to, ['guarded']);
    expect(await rejectedKeys(sync)).toEqual(['2', '3']);
    expect(await to.rows('select id from guarded where n = 5')).toEqual(['1', '4']);
  });

  test('notices a column that has become narrower or wider', async () => {
    const alter = (type: string) =>
      to.run(`alter table moving drop column n; alter table moving add column n ${type}`);
    await from.run('create table moving (id int primary key, n numeric)');
    await to.run('create table moving (id int primary key, n text)');
    const sync = await streams.start(from, to, ['moving']);
    await alter('decimal(5, 1)');
    await from.run('insert into moving values (1, 0.12345678901234567891)');
    await drained(sync);
    expect(await rejectedKeys(sync)).toEqual(['1']);
    await alter('text');
    expect(await sync.retry()).toBe(0);
    expect(await to.rows('select n from moving')).toEqual(['0.12345678901234567891']);
  });

  test.skipIf(kind === 'sqlite')('never merges two keys of the source', async () => {
    await from.run(
      `create table loose (k text primary key, n int); insert into loose values ('tea', 1)`,
    );
    const type = kind === 'mysql' ? 'varchar(9) collate utf8mb4_bin' : 'citext';
    if (kind === 'postgres') await to.run('create extension citext');
    await to.run(`create table loose (k ${type} primary key, n int)`);
    const sync = await streams.start(from, to, ['loose']);
    const twin = kind === 'mysql' ? 'tea ' : 'Tea';
    await from.run(`insert into loose values ('${twin}', 2)`);
    await drained(sync);
    expect(await rejectedKeys(sync)).toEqual([twin]);
    await from.run('delete from loose where n = 2');
    await drained(sync);
    expect(await to.rows('select * from loose')).toEqual(['tea|1']);
    expect(await sync.rejected()).toEqual([]);
  });

  test('takes a table of 1,000 columns, whatever their names', async () => {
    const names = Array.from({ length: 997 }, (_, at) => `c${at} smallint default ${at}`);
    await from.run(`create table "wi""de? $1" ("a\`?""" int primary key, "__proto__" int, n int,
      ${names});
      insert into "wi""de? $1" ("a\`?""") select generate_series(1, 20)`);
    const sync = await streams.start(from, to, [{ from: 'wi"de? $1', to: 'wide' }], {
      createTables: true,
    });
    await from.run('update "wi""de? $1" set c996 = 1');
    await sync.caughtUp();
    expect(await to.rows('select sum(c995) as a, sum(c996) as b from wide')).toEqual(['19900|20']);
  });

  test.runIf(kind === 'mysql')('takes values that need more than one packet', async () => {
    const [limit] = await to.rows('select @@max_allowed_packet');
    await from.run(`create table files (id int primary key, body bytea, note text);
      insert into files values (1, decode(repeat('ab', ${limit} / 2 + 9), 'hex'), repeat('é',
        2000)),
        (2, null, repeat('x', ${limit} + 1)), (3, 'short', null)`);
    const sync = await streams.start(from, to, ['files'], { createTables: true });
    const query = 'select id, md5(body), md5(note) from files where id <> 2';
    expect(await to.rows(query)).toEqual(await from.rows(query));
    expect(await sync.rejected()).toMatchObject([
      { key: { id: '2' }, message: expect.stringContaining('max_allowed_packet') },
    ]);
    expect(await to.rows('select @coxswain_value_1')).toEqual(['null']);
  });

  test('compares rows, lists long keys, and ignores unprepared tables', async () => {
    const text = kind === 'mysql' ? 'varchar(20) collate utf8mb4_general_ci' : 'text';
    await to.run(`create table compared (id int primary key, ok boolean, t ${text}, d decimal(5,
      2));
      insert into compared values (1, true, 'a', 1.5), (2, true, 'a', 1.5), (3, true, 'a', 1.5),
        (4, true, 'a', 1.5), (5, true, null, 1.5), (6, true, 'a', 1.5), (7, true, 'a', 1.5)`);
    const source = { from: {} as never, to: to.database, tables: [], deletes: 'sweep' };
    const tables = readTableOptions(['compared', 'absent']);
    const sink = createSink(source, tables, { clock, install: true, logger });
    const { signal } = new AbortController();
    const types = { id: 'text', ok: 'boolean', t: 'text', d: 'numeric' };
    const columns = Object.entries(types).map(([name, type]) => ({ name, type, isNullable: true }));
    const shape = (name: string) => ({ name, fullName: name, key: ['id'], columns });
    await sink.prepare({ database: 'd', tables: [shape('compared')] }, signal);
    const both = { database: 'd', tables: [shape('compared'), shape('absent')] };
    await expect(sink.prepare(both, signal)).rejects.toMatchObject({ code: 'ERR_SCHEMA' });
    const table = 'compared';
    const put = (id: string, row: object = {}): Change => ({
      type: 'put',
      table,
      key: { id },
      row: { id, ok: '1', t: 'a', d: '1.500', ...row },
    });
    const changes: readonly Change[] = [
      put('1'),
      put('2', { t: 'A' }),
      put('3', { t: 'a ' }),
      put('4', { d: '1.501' }),
      put('5', { t: 'a\0' }),
      put('6', { d: 'many' }),
      put('8'),
      ...['7', '9', 'x'].map((id): Change => ({ type: 'delete', table, key: { id } })),
      { ...put('1'), table: 'absent' },
    ];
    const different = (await sink.findDifferent?.(changes, signal)) ?? [];
    expect(different.map(({ key }) => key['id']).sort()).toEqual([...'2345678']);
    const stream = Array.from({ length: 900 }, (_, at) => (at ** 3).toString(36)).join();
    expect(await sink.hasCursor?.(stream, signal)).toBe(false);
    await sink.open(stream, undefined, signal);
    const refused = [{ table, key: { id: stream }, code: 'ERR_CONVERT', message: 'a\nb' }];
    const batch = { from: undefined, to: 'a', progress: '[]', changes: changes.slice(-1), refused };
    expect(await sink.apply(batch, signal)).toBe(1);
    expect(await sink.readRejected(stream, signal)).toMatchObject(refused);
    const gone: Change = { type: 'delete', table, key: { id: stream } };
    expect(await sink.apply({ from: 'a', to: 'b', progress: '[]', changes: [gone] }, signal)).toBe(
      0,
    );
    expect(await sink.hasCursor?.(stream, signal)).toBe(true);
    expect(await sink.forget(stream, signal)).toBe('b');
  });
});
