// Values arrive as their database shows them, also if a cast to text gives something else.
import { expect, test } from 'vitest';
import { lacks, useSides } from '../support/databases/two-sides.ts';

const sides = useSides('usual_text');

for (const [target, type] of [
  ['postgres', 'text'],
  ['postgres', 'inet'],
  ['mariadb', 'varchar(50)'],
  ['sqlite', 'text'],
] as const) {
  test.skipIf(lacks('postgres', target))(`inet arrives in ${target} ${type} as shown`, async () => {
    const { from, sync, table, to } = sides('postgres', target);
    await from.run(`create table ${table} (k inet primary key, v inet); insert into ${table}
      values ('10.0.0.1', '::1'), ('10.0.0.2', null), ('10.1.0.0/16', '2001:db8::/32')`);
    await to.run(`create table ${table} (k ${type} primary key, v ${type})`);
    const stream = await sync([table]);
    const expectSame = async () => {
      await stream.caughtUp();
      const text = `select k, v from ${table}`;
      expect((await to.rows(text)).sort()).toEqual((await from.rows(text)).sort());
      expect(await stream.verify()).toMatchObject({ equal: true });
    };
    await expectSame();
    await from.run(`delete from ${table} where k = '10.0.0.2';
      update ${table} set k = '::2' where k = '10.0.0.1';
      insert into ${table} values ('10.0.0.3', '10.0.0.4')`);
    await expectSame();
    await stream.copy();
    await expectSame();
    if (type === 'inet') return;
    // This is what earlier releases have written.
    await to.run(`update ${table} set v = '::1/128' where k = '::2';
      update ${table} set k = '10.0.0.3/32' where k = '10.0.0.3'`);
    expect(await stream.verify({ repair: true })).toMatchObject({ equal: false });
    await expectSame();
  });
}

test.skipIf(lacks('postgres'))('a key of the type inet stays in a cidr column', async () => {
  const { from, sync, table, to } = sides('postgres', 'postgres');
  await from.run(`create table ${table} (k inet primary key); insert into ${table} values ('::1')`);
  await to.run(`create table ${table} (k cidr primary key)`);
  const stream = await sync([table]);
  await stream.caughtUp();
  await stream.copy();
  expect(await stream.verify({ repair: true })).toMatchObject({ equal: true });
  expect(await to.rows(`select k from ${table}`)).toEqual([['::1/128']]);
});

test.skipIf(lacks('postgres'))("a user's own cast to text changes no value", async () => {
  const { from, sync, table, to } = sides('postgres', 'postgres');
  await from.run(`create type mood as enum ('sad'); create domain host as inet;
    create function label(mood) returns text language sql as $$select 'a label'$$;
    create cast (mood as text) with function label(mood);
    create table ${table} (id int primary key, m mood, h host);
    insert into ${table} values (1, 'sad', '10.0.0.1'), (2, null, null)`);
  await to.run(`create table ${table} (id int primary key, m text, h text)`);
  await (await sync([table])).caughtUp();
  expect(await to.rows(`select m, h from ${table} order by id`)).toEqual([
    ['sad', '10.0.0.1'],
    [null, null],
  ]);
});

for (const [target, type] of [
  ['postgres', 'bytea'],
  ['mariadb', 'varbinary(8)'],
] as const) {
  test.skipIf(lacks('mariadb', target))(`bit arrives in ${type} as its bytes`, async () => {
    const { from, sync, table, to } = sides('mariadb', target);
    await from.run(`create table ${table} (k bit(12) primary key, v bit(64), a inet6);
      insert into ${table} values (10, 0xff0000000000000a, '::1'), (11, 0, null)`);
    await to.run(`create table ${table} (k ${type} primary key, v ${type}, a text)`);
    const stream = await sync([table]);
    await stream.caughtUp();
    await from.run(`delete from ${table} where k = 11`);
    await stream.caughtUp();
    const rows = [[Buffer.of(0, 10), Buffer.from('ff0000000000000a', 'hex'), '::1']];
    expect(await to.rows(`select * from ${table}`)).toEqual(rows);
    expect(await stream.verify()).toMatchObject({ equal: true });
    // Earlier releases have written the digits.
    await to.run(`update ${table} set v = '10'; insert into ${table} (k) values ('5'), ('10')`);
    expect(await stream.verify({ repair: true })).toMatchObject({ equal: false });
    expect(await to.rows(`select * from ${table}`)).toEqual(rows);
  });
}
