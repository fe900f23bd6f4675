// Rows that the target refuses: the others go on, and nothing is forgotten.
import { fromPg } from 'coxswain/databases';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { drained } from '../support/databases/drained.ts';
import { openPair, type Pair, server } from '../support/databases/pair.ts';

describe.skipIf(server === undefined)('a row that the target refuses', () => {
  let pair: Pair;
  beforeAll(async () => {
    pair = await openPair();
  });
  afterAll(() => pair.close());

  test('is kept with its reason, and written once it is corrected on either side', async () => {
    await pair.from.query('create table people (id int primary key, name text, age bigint)');
    await pair.to.query(`create table people (
      id int primary key, name varchar(5), age int check (age >= 0))`);
    await pair.from.query(`insert into people select g, 'n', g from generate_series(1, 1000) g;
      update people set name = 'too long' where id = 617;
      update people set age = 3000000000 where id = 618;
      update people set age = -1 where id = 619`);
    const sync = await pair.sync(['people']);
    await drained(sync);
    expect((await pair.to.query('select from people')).rowCount).toBe(997);
    expect(sync.status()).toMatchObject({ state: 'incomplete', errorCount: 0, rejected: 3 });
    expect(await sync.rejected()).toMatchObject([
      { table: 'people', key: { id: '617' }, code: '22001' },
      { table: 'people', key: { id: '618' }, code: '22003' },
      { table: 'people', key: { id: '619' }, code: '23514' },
    ]);
    expect((await sync.rejected())[0]?.message).toContain('too long for type character varying(5)');
    // One is corrected in the source, one is deleted there, and one fits into the altered target.
    await pair.from.query("update people set name = 'short' where id = 617");
    await pair.from.query('delete from people where id = 618');
    await drained(sync);
    expect(sync.status().rejected).toBe(1);
    await pair.to.query('alter table people drop constraint people_age_check');
    expect(await sync.retry()).toBe(0);
    expect(await pair.same('select id, age, name::text from people order by id')).toHaveLength(999);
  });

  test('is not cut to the length of a domain', async () => {
    await pair.from.query('create table codes (id int primary key, code text)');
    await pair.to.query(`create domain short as varchar(3); create domain code as short;
      create table codes (id int primary key, code code)`);
    const sync = await pair.sync(['codes']);
    await drained(sync);
    await pair.from.query("insert into codes values (1, 'abc'), (2, 'abcdef')");
    await drained(sync);
    expect((await pair.to.query('select code from codes')).rows).toEqual([{ code: 'abc' }]);
    expect(await sync.rejected()).toMatchObject([{ key: { id: '2' }, code: '22001' }]);
  });

  test('may have letters that the encoding of the target lacks', async () => {
    const database = `${server?.prefix}_latin`;
    await pair.to.query(
      `create database ${database} encoding latin1 locale 'C' template template0`,
    );
    const latin = new pg.Pool({ ...server, database });
    const create = 'create table words (id int primary key, word text)';
    await Promise.all([pair.from.query(create), latin.query(create)]);
    await pair.from.query("insert into words values (1, 'été'), (2, '夏'), (3, 'summer')");
    const sync = await pair.sync(['words'], { to: fromPg(latin) });
    await drained(sync, { timeoutMs: 20_000 });
    const { rows } = await latin.query('select word, length(word) from words order by id');
    expect(await sync.rejected()).toMatchObject([{ key: { id: '2' }, code: '22P05' }]);
    await sync.close();
    await latin.end();
    expect(rows).toEqual([
      { word: 'été', length: 3 },
      { word: 'summer', length: 6 },
    ]);
  });

  test('holds up no other row, however many of them there are', async () => {
    await pair.from.query('create table many (id int primary key, name text)');
    await pair.to.query('create table many (id int primary key, name int)');
    await pair.from.query("insert into many select g, 'n' || g from generate_series(1, 500) g");
    const sync = await pair.sync(['many']);
    await pair.from.query("insert into many values (501, '7')");
    await drained(sync);
    expect(sync.status()).toMatchObject({ state: 'incomplete', errorCount: 0, rejected: 500 });
    expect((await pair.to.query('select * from many')).rows).toEqual([{ id: 501, name: 7 }]);
    await pair.to.query('alter table many alter column name type text');
    expect(await sync.retry()).toBe(0);
    expect(await pair.same('select * from many order by id')).toHaveLength(501);
  });

  test('may only have come before its parent, or before its value was free', async () => {
    await pair.both(`
      create table child (id int primary key, parent int);
      create table parent (id int primary key, boss int references parent, code text unique);
      alter table child add foreign key (parent) references parent`);
    await pair.from.query(`
      insert into parent select g, null, 'c' || g from generate_series(1, 2000) g;
      update parent set boss = 2001 - id where id % 10 = 0;
      insert into child select g, g from generate_series(1, 2000) g`);
    const sync = await pair.sync(['child', 'parent']);
    await sync.caughtUp();
    await sync.retry();
    const both = async () => {
      await pair.same('select * from child order by id');
      await pair.same('select * from parent order by id');
      expect(sync.status()).toMatchObject({ errorCount: 0, rejected: 0 });
    };
    await both();
    await pair.from.query(`begin;
      update child set parent = 7 where parent = 8;
      update parent set boss = null where boss = 8;
      delete from parent where id = 8;
      update parent set code = 'c8' where id = 9;
      insert into parent values (3000, 3000, 'c9');
      insert into child values (3000, 3000); commit`);
    await sync.caughtUp();
    await both();
  });

  test('may exchange its unique value with another row', async () => {
    await pair.both('create table seats (id int primary key, seat text unique, note text)');
    await pair.from.query("insert into seats values (1, 'a'), (2, 'b'), (3, 'c')");
    const sync = await pair.sync(['seats'], { pollMs: 3_600_000 });
    await sync.caughtUp();
    await pair.from.query(`begin; update seats set seat = 'x' where id = 1;
      update seats set seat = 'a' where id = 2; update seats set seat = 'b' where id = 3;
      update seats set seat = 'c' where id = 1; commit`);
    await sync.caughtUp();
    expect(await pair.same('select * from seats order by id')).toEqual([
      '(1,c,)',
      '(2,a,)',
      '(3,b,)',
    ]);
    expect(sync.status().rejected).toBe(0);
  });
});
