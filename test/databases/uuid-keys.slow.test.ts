// Sixteen bytes become a `uuid` in PostgreSQL, also in a key.
import { describe, expect, test } from 'vitest';
import { lacks, useSides } from '../support/databases/two-sides.ts';

const open = useSides('uuid_keys');
const hex = (first: string) => `${first}112233445566778899aabbccddeeff`;
const uuid = (first: string) => `${first}112233-4455-6677-8899-aabbccddeeff`;
const SOURCES = {
  mariadb: { type: 'binary(16)', literal: (digits: string) => `x'${digits}'` },
  sqlite: { type: 'blob', literal: (digits: string) => `x'${digits}'` },
  postgres: { type: 'bytea', literal: (digits: string) => `'\\x${digits}'` },
};

for (const [source, { literal, type }] of Object.entries(SOURCES)) {
  describe.skipIf(lacks(source, 'postgres'))(`a ${type} key from ${source} in a uuid key`, () => {
    const id = (first: string) => literal(hex(first));

    async function copied() {
      const { from, sync: start, table, to } = open(source, 'postgres');
      await from.run(`create table ${table} (id ${type} primary key, other ${type});
        insert into ${table} values (${id('00')}, null), (${id('7f')}, null),
          (${id('ff')}, ${id('00')})`);
      await to.run(`create table ${table} (id uuid primary key, other uuid);
        insert into ${table} values ('${uuid('80')}', null)`);
      const sync = await start([table], {
        deletes: 'sweep',
        convert: { id: 'uuid', other: 'uuid' },
      });
      await sync.caughtUp();
      return { from, to, sync, table, rows: () => to.rows(`select * from ${table} order by id`) };
    }

    test('is copied, swept, changed, deleted and cut over', async () => {
      const { from, rows, sync, table } = await copied();
      expect(await rows()).toEqual([
        [uuid('00'), null],
        [uuid('7f'), null],
        [uuid('ff'), uuid('00')],
      ]);
      await from.run(`delete from ${table} where id = ${id('7f')};
        update ${table} set id = ${id('01')}, other = ${id('ff')} where id = ${id('00')}`);
      expect(await sync.cutOver({ quietMs: 0, strict: true })).toMatchObject({ rows: 2 });
      expect(await rows()).toEqual([
        [uuid('01'), uuid('ff')],
        [uuid('ff'), uuid('00')],
      ]);
    });

    test('is named by its bytes in verify, and repaired', async () => {
      const { sync, table, to } = await copied();
      await to.run(`update ${table} set id = '${uuid('01')}' where id = '${uuid('00')}';
        update ${table} set other = null`);
      const named = (first: string) => [{ table, key: { id: `\\x${hex(first)}` } }];
      expect(await sync.verify({ repair: true })).toMatchObject({
        missing: named('00'),
        extra: named('01'),
        mismatch: named('ff'),
        repaired: 3,
      });
      expect(await sync.verify()).toMatchObject({ equal: true, rows: 3 });
    });
  });
}

test.skipIf(lacks('mariadb', 'postgres'))(
  'swappedUuid undoes the swap of uuid_to_bin',
  async () => {
    const original = '3f06af63-a93c-11e4-9797-080027000001';
    const swapped = "x'11e4a93c3f06af639797080027000001'";
    const { from, sync: start, table, to } = open('mariadb', 'postgres');
    await from.run(`create table ${table} (id binary(16) primary key, other binary(16));
    insert into ${table} values (${swapped}, ${swapped})`);
    await to.run(`create table ${table} (id uuid primary key, other uuid)`);
    await expect(start([table])).rejects.toThrow(
      `for ${table}.id, ${table}.other, the target would`,
    );
    const wrong = await start([table], { convert: { id: 'uuid', other: 'uuid' } });
    await wrong.caughtUp();
    await wrong.close();
    // Another converter copies the table again, and sweeps the misread key.
    const sync = await start([table], { convert: { id: 'swappedUuid', other: 'swappedUuid' } });
    expect(await sync.verify()).toMatchObject({ equal: true, rows: 1 });
    expect(await to.rows(`select * from ${table}`)).toEqual([[original, original]]);
    await from.run(`delete from ${table}`);
    await sync.caughtUp();
    expect(await to.rows(`select * from ${table}`)).toEqual([]);
  },
);

test.skipIf(lacks('mariadb', 'postgres'))('a key of another type takes no UUID', async () => {
  const { from, sync: start, table, to } = open('mariadb', 'postgres');
  await from.run(`create table ${table} (id binary(16) primary key)`);
  await to.run(`create table ${table} (id bytea primary key)`);
  await expect(start([table], { convert: { id: 'uuid' } })).rejects.toThrow('a key takes a UUID');
});

test.skipIf(lacks('mariadb', 'postgres'))('bytes of another length are no uuid', async () => {
  const { from, sync: start, table, to } = open('mariadb', 'postgres');
  await from.run(`create table ${table} (id varbinary(32) primary key);
    insert into ${table} values (x'00'), (x'${hex('00')}'), (x'${hex('00')}00')`);
  await to.run(`create table ${table} (id uuid primary key)`);
  const sync = await start([table], { convert: { id: 'uuid' } });
  expect(await sync.verify()).toMatchObject({ equal: false, rejected: 2 });
  await from.run(`delete from ${table} where length(id) <> 16`);
  expect(await sync.verify()).toMatchObject({ equal: true, rows: 1 });
});

test.skipIf(lacks('mariadb', 'postgres'))(
  'two rows can swap the bytes of a unique uuid',
  async () => {
    const { from, sync: start, table, to } = open('mariadb', 'postgres');
    await from.run(`create table ${table} (id int primary key, v binary(16) not null);
    insert into ${table} values (1, x'${hex('01')}'), (2, x'${hex('02')}')`);
    await to.run(`create table ${table} (id int primary key, v uuid not null unique, own text)`);
    const sync = await start([table], { convert: { v: 'uuid' } });
    await sync.caughtUp();
    await to.run(`update ${table} set own = 'kept'`);
    await from.run(`update ${table} set v = if(id = 1, x'${hex('02')}', x'${hex('01')}')`);
    await sync.caughtUp();
    expect(await to.rows(`select v, own from ${table} order by id`)).toEqual([
      [uuid('02'), 'kept'],
      [uuid('01'), 'kept'],
    ]);
  },
);
