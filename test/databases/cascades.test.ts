// Foreign keys with `on delete cascade` in the target. They delete rows that the source still has.
import { fromMysql2 } from 'coxswain/databases';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { drained } from '../support/databases/drained.ts';
import { mariadb, openMariadb } from '../support/databases/mariadb.ts';
import { openPair, type Pair, server } from '../support/databases/pair.ts';

const shop = (name: string) => `
  create table ${name}_customer (id int primary key, mail varchar(20) unique);
  create table ${name}_order (id int primary key, customer int, foreign key (customer)
    references ${name}_customer (id) on delete cascade on update cascade);
  create table ${name}_item (of_order int, line int, primary key (line, of_order),
    foreign key (of_order) references ${name}_order (id) on delete cascade)`;
const fill = (name: string) => `
  insert into ${name}_customer values (1, 'a'), (2, 'b'), (3, 'c');
  insert into ${name}_order values (10, 1), (11, 1), (20, 2), (30, 3);
  insert into ${name}_item select id, g from ${name}_order, generate_series(1, 2) g`;
const tablesOf = (name: string) => ['item', 'order', 'customer'].map((each) => `${name}_${each}`);
/** It only reads when it is asked to, so each test decides what is in a batch. */
const ASKED = { pollMs: 3_600_000 };

describe.skipIf(server === undefined)('a cascade in the target', () => {
  let pair: Pair;
  beforeAll(async () => {
    pair = await openPair();
  });
  afterAll(() => pair.close());

  test('does not take the rows below one that has moved to another parent', async () => {
    await pair.both(shop('moved'));
    await pair.from.query(fill('moved'));
    const sync = await pair.sync(tablesOf('moved'), ASKED);
    await sync.caughtUp();
    await pair.from.query(`update moved_order set customer = 2 where id = 10;
      delete from moved_customer where id = 1; update moved_customer set id = 4 where id = 3`);
    await sync.caughtUp();
    expect(await pair.same('select * from moved_order order by id')).toHaveLength(3);
    expect(await pair.same('select * from moved_item order by 1, 2')).toHaveLength(6);
    expect(sync.status()).toMatchObject({ errorCount: 0, rejected: 0 });
  });

  test.each(['cascade', 'set null'])(
    'does not %s the children of a unique value that has moved to another key',
    async (action) => {
      const name = action.replace(' ', '_');
      const named = (text: string) => text.replaceAll('@', `${name}_`);
      await pair.both(
        named(`create table @country (id int primary key, code text unique);
        create table @city (id int primary key,
          code text references @country (code) on update cascade on delete ${action});
        create table @street (id int primary key, city int references @city on delete cascade);
        create table @shop (id int primary key,
          country int references @country on update cascade)`),
      );
      await pair.from.query(
        named(`insert into @country values (1, 'de'), (3, 'fr');
        insert into @city values (1, 'de'), (2, 'fr'); insert into @street values (1, 1), (2, 2);
        insert into @shop values (1, 1)`),
      );
      const tables = ['@country', '@city', '@street', '@shop'].map(named);
      const sync = await pair.sync(tables, { ...ASKED, writeAs: 'origin' });
      await sync.caughtUp();
      // The shop delays the delete of the old key. By then, the second city refers to it too.
      await pair.from.query(
        named("update @country set id = 2 where id = 1; update @city set code = 'de' where id = 2"),
      );
      await sync.caughtUp();
      for (const table of tables) await pair.same(`select * from ${table} order by id`);
      expect(await pair.same(named('select * from @street order by id'))).toHaveLength(2);
    },
  );

  test.for(['postgres', 'mariadb'])(
    'does not take children along to the new unique value of a reused key, in %s',
    async (kind, { skip }) => {
      skip(kind === 'mariadb' && mariadb === undefined, 'MariaDB is not available');
      const schema = `create table ${kind}_team (id int primary key, name varchar(9) unique, n int);
        create table ${kind}_fan (id int primary key, team varchar(9),
          foreign key (team) references ${kind}_team (name) on update cascade)`;
      const other = kind === 'mariadb' ? await openMariadb('reused') : undefined;
      await Promise.all([pair.from.query(schema), (other?.pool ?? pair.to).query(schema)]);
      await pair.from.query(`insert into ${kind}_team values (1, 'old', 0);
        insert into ${kind}_fan values (1, 'old')`);
      const options = { ...ASKED, writeAs: 'origin', ...(other && { to: fromMysql2(other.pool) }) };
      const sync = await pair.sync([`${kind}_team`, `${kind}_fan`], options);
      await sync.caughtUp();
      await pair.from.query(`update ${kind}_team set id = 2;
        insert into ${kind}_team values (1, 'new', 0)`);
      await sync.caughtUp();
      const { equal } = await sync.verify();
      await sync.close();
      await other?.drop();
      expect(equal).toBe(true);
    },
  );

  test('does not take a branch that has moved, in a table that refers to itself', async () => {
    await pair.both(
      'create table tree (id int primary key, up int references tree on delete cascade)',
    );
    await pair.from.query(`insert into tree values (1, 1), (9, 9);
      insert into tree select g, g - 1 from generate_series(2, 6) g`);
    const sync = await pair.sync(['tree'], ASKED);
    await sync.caughtUp();
    await pair.from.query('update tree set up = 9 where id = 3; delete from tree where id = 1');
    await sync.caughtUp();
    expect(await pair.same('select * from tree order by id')).toHaveLength(5);
  });

  test('takes nothing when a copy sweeps the former parent', async () => {
    await pair.both(shop('swept'));
    await pair.from.query(fill('swept'));
    const sync = await pair.sync(tablesOf('swept'), ASKED);
    await sync.caughtUp();
    await pair.to.query(`insert into swept_customer values (7, 'x');
      update swept_order set customer = 7`);
    await sync.copy(['swept_customer']);
    await sync.caughtUp();
    expect(await pair.same('select * from swept_item order by 1, 2')).toHaveLength(8);
  });

  test('takes nothing when the source, which has no foreign key, is filled anew', async () => {
    await pair.from.query(`create table kind (id int primary key);
      create table thing (id int primary key, kind int);
      insert into kind values (1); insert into thing values (5, 1)`);
    await pair.to.query(`create table kind (id int primary key);
      create table thing (id int primary key, kind int references kind on delete cascade)`);
    const sync = await pair.sync(['kind', 'thing'], ASKED);
    await drained(sync);
    await pair.from.query('truncate kind; insert into kind values (1)');
    await drained(sync);
    expect(await pair.same('select * from thing')).toEqual(['(5,1)']);
    // A row whose parent is gone for a while is reported, and comes back with it.
    await pair.from.query('delete from kind');
    await drained(sync);
    expect(await sync.rejected()).toMatchObject([{ table: 'thing', key: { id: '5' } }]);
    await pair.from.query('insert into kind values (1)');
    await drained(sync);
    expect(await sync.retry()).toBe(0);
    expect(await pair.same('select * from thing')).toEqual(['(5,1)']);
  });

  test('is not held up by a deleted key that the target cannot store', async () => {
    await pair.both(shop('wide'));
    await pair.from.query(`${fill('wide')}; alter table wide_customer alter id type bigint`);
    const sync = await pair.sync(tablesOf('wide'), ASKED);
    await sync.caughtUp();
    await pair.from.query(`insert into wide_customer values (3000000000);
      update wide_order set customer = 2; delete from wide_customer where id <> 2`);
    await sync.caughtUp({ timeoutMs: 20_000 });
    expect(await pair.same('select * from wide_item order by 1, 2')).toHaveLength(8);
    expect(await sync.rejected()).toEqual([]);
  });

  test.skipIf(mariadb === undefined)('takes no moved rows in MariaDB either', async () => {
    const { drop, pool } = await openMariadb('cascades');
    await Promise.all([pool.query(shop('maria')), pair.from.query(shop('maria'))]);
    await pair.from.query(fill('maria'));
    const sync = await pair.sync(tablesOf('maria'), { ...ASKED, to: fromMysql2(pool) });
    await sync.caughtUp();
    await pair.from.query(`update maria_order set customer = 2 where id = 10;
      delete from maria_customer where id = 1`);
    await sync.caughtUp();
    const sql = 'select of_order from maria_item order by 1';
    const [rows] = await pool.query({ sql, rowsAsArray: true });
    await sync.close();
    await drop();
    expect(rows).toEqual([[10], [10], [20], [20], [30], [30]]);
  });
});
