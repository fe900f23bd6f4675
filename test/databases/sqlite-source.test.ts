// The triggers of a source in SQLite stay out of the way of migrations.
import { fromSqlite } from 'coxswain/databases';
import { describe, expect, test } from 'vitest';
import { drained } from '../support/databases/drained.ts';
import { follow } from '../support/databases/followed.ts';
import { sqliteDrivers } from '../support/databases/sqlite.ts';

describe.each(sqliteDrivers)('a source in SQLite, with $name', ({ open }) => {
  test.each([
    ['a column', '(email)'],
    ['an expression', '(lower(email))'],
    ['some rows', '(n) where email is not null'],
  ])('a column in a unique index on %s can be dropped', async (_, index) => {
    const file = open(':memory:');
    file.exec(`create table users (id integer primary key, email text, n int);
      create unique index taken on users ${index};
      insert into users values (1, 'a', 1), (2, 'b', 2)`);
    const { rows, sync } = await follow({ from: fromSqlite(file), tables: ['users'] });
    file.exec("replace into users values (3, 'a', 1)");
    await sync.caughtUp();
    expect(rows('users')).toEqual(['2,b,2', '3,a,1']);
    file.exec("update or replace users set email = 'b', n = 2 where id = 3");
    await sync.caughtUp();
    expect(rows('users')).toEqual(['3,b,2']);
    file.exec(`drop index taken; alter table users drop column email;
      insert into users values (4, 4); update users set n = 5`);
    await sync.caughtUp();
    expect(rows('users')).toEqual(['3,5', '4,5']);
    await sync.close();
  });

  test('a unique column that serves as the key can be dropped', async () => {
    const file = open(':memory:');
    file.exec('create table tags (a int not null, n int); create unique index own on tags (a)');
    const { sync } = await follow({ from: fromSqlite(file), tables: ['tags'] });
    await sync.close();
    file.exec(`drop index own; alter table tags drop column a;
      insert into tags values (1), (2); update tags set n = n + 1; delete from tags where n = 2`);
    expect(file.prepare('select n from tags').all()).toMatchObject([{ n: 3 }]);
  });

  test('a row for which the condition fails is listed, and the others arrive', async () => {
    const file = open(':memory:');
    file.exec(`create table docs (id integer primary key, body text);
      insert into docs values (1, 'no JSON'), (2, '1')`);
    const tables = [{ from: 'docs', where: "json_extract(body, '$') = 1" }];
    const { rows, sync } = await follow({ from: fromSqlite(file), tables });
    expect([rows('docs'), await sync.rejected()]).toMatchObject([['2,1'], [{ key: { id: '1' } }]]);
    file.exec("update docs set body = '1'");
    await drained(sync);
    expect([rows('docs'), await sync.rejected()]).toEqual([['1,1', '2,1'], []]);
    await sync.close();
  });

  test('a row whose key is an empty blob arrives', async () => {
    const file = open(':memory:');
    file.exec('create table hashes (k blob primary key)');
    const { rows, sync } = await follow({ from: fromSqlite(file), tables: ['hashes'] });
    file.exec("insert into hashes values (x'')");
    await sync.caughtUp();
    expect(rows('hashes')).toEqual(['\\x']);
    await sync.close();
  });
});
