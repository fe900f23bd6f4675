// The binary log as the source of changes: its rules, its refusals, and the move from triggers.
import { CoxswainError } from 'coxswain';
import { fromMysql2, type SqlDatabase, syncTables } from 'coxswain/databases';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { SqlResult } from '../../src/databases/shared/sql-database.ts';
import { createMemoryTarget } from '../support/databases/followed.ts';
import { type LoggedDatabase, openLogged } from '../support/databases/logged.ts';
import { mariadb } from '../support/databases/mariadb.ts';

const ITEMS = 'create table items (id int primary key, n int); insert into items values (1, 0)';
const FAMILY = `create table a (id int primary key);
  create table b (id int primary key, a int,
    foreign key (a) references a (id) on delete cascade on update cascade);
  create table c (id int primary key, b int, foreign key (b) references b (id) on delete set null);
  insert into a values (1), (2); insert into b values (1, 1), (2, 2);
  insert into c values (1, 1), (2, 2)`;
const TAGS = `create table tag (name varchar(9) primary key);
  create table post_tag (tag varchar(9), post int, primary key (tag, post),
    foreign key (tag) references tag (name) on update cascade on delete cascade);
  insert into tag values ('a'), ('z'); insert into post_tag values ('a', 1), ('z', 1)`;
const DOWN = new CoxswainError('ERR_DATABASE', 'the target is down', { retryable: true });
const INSTALLED = `select trigger_name from information_schema.triggers
  where trigger_schema = database() union select table_name from information_schema.tables
  where table_schema = database() and table_name like 'coxswain%'`;

describe.skipIf(mariadb === undefined)('the binary log', () => {
  let db: LoggedDatabase;
  beforeEach(async () => {
    db = await openLogged(mariadb);
  });
  afterEach(() => db.close());

  /** The database, with `around` wrapped around each statement of the stream. */
  function intercept(
    around: (text: string, query: () => Promise<SqlResult>) => Promise<SqlResult>,
  ): SqlDatabase {
    const plain = fromMysql2(db.openPool({}));
    return {
      ...plain,
      connect: async () => {
        const connection = await plain.connect();
        return {
          query: (text, values) => around(text, () => connection.query(text, values)),
          release: (error) => connection.release(error),
        };
      },
    };
  }

  test('shows cascades through tables that are not replicated, without a copy', async () => {
    await db.run(FAMILY);
    const { copied, rows, sync } = await db.start(['c']);
    await db.run('update b set a = 1 where id = 2; delete from a where id = 1');
    await sync.caughtUp();
    expect([rows('c'), copied(), await db.select(INSTALLED)]).toEqual([['1,', '2,'], [], []]);
  });

  test('copies the children after a cascade that no snapshot has seen', async () => {
    await db.run(FAMILY);
    const target = await db.start(['a', 'b', 'c']);
    await target.sync.close();
    await db.run('delete from a where id = 1');
    const { copied, rows, sync } = await db.start(['a', 'b', 'c'], { target });
    expect([rows('b'), rows('c'), copied()]).toEqual([['2,2'], ['1,', '2,2'], ['b', 'c']]);
    await db.run('update a set id = 3');
    await sync.caughtUp();
    expect([rows('a'), rows('b'), copied()]).toEqual([['3'], ['2,3'], []]);
  });

  describe.each([
    ['renamed again', "update tag set name = 'c' where name = 'b'", ['c,1', 'z,1']],
    ['deleted', "delete from tag where name = 'b'", ['z,1']],
  ])('removes the key that a child had until its renamed parent was %s', (_, second, expected) => {
    const first = "update tag set name = 'b' where name = 'a'";

    test('if a round has read it', async () => {
      await db.run(TAGS);
      // The rename commits between the two snapshots of a round.
      let [snapshots, read] = [Number.NEGATIVE_INFINITY, ''];
      const from = intercept(async (text, query) => {
        if (text.startsWith('start transaction') && ++snapshots === 2) await db.run(first);
        const result = await query();
        if (snapshots >= 2 && read === '' && /left join .*`post_tag`/s.test(text)) {
          read = JSON.stringify(result.rows);
          await db.run(second);
        }
        return result;
      });
      const { copied, rows, sync } = await db.start(['post_tag'], { from });
      snapshots = 0;
      await db.run("insert into tag values ('y')");
      await sync.caughtUp();
      await sync.caughtUp();
      expect(read).toContain('"b","1"');
      expect([rows('post_tag'), copied()]).toEqual([expected, []]);
    });

    test('if a copy has read it', async () => {
      await db.run(TAGS);
      let hasRenamed = false;
      const from = intercept(async (text, query) => {
        if (hasRenamed || !/`post`.*`post_tag`.* where .* limit \d\d/s.test(text)) return query();
        hasRenamed = true;
        await db.run(first);
        return query().finally(() => db.run(second));
      });
      const { rows } = await db.start(['post_tag'], { from });
      expect([hasRenamed, rows('post_tag')]).toEqual([true, expected]);
    });
  });

  /** While `isHeld`, the server reports the same place as visible, as under constant commits. */
  function standStill(isHeld: () => boolean): SqlDatabase {
    let visible: SqlResult | undefined;
    return intercept(async (text, query) => {
      if (isHeld() && text.includes('Ongoing_anonymous'))
        return { ...(await query()), rows: [['1']] };
      if (!text.includes('binlog\\_snapshot')) return query();
      if (!isHeld() || visible === undefined) visible = await query();
      return visible;
    });
  }

  test('leaves no child that another process wrote while the cursor stood still', async () => {
    await db.run(`${TAGS}; ${ITEMS}`);
    let [isHeld, isDown] = [false, false];
    const memory = createMemoryTarget();
    const from = standStill(() => isHeld);
    const tables = ['post_tag', 'items'];
    const checkPosition = async () => {
      if (!isDown) return;
      isDown = false;
      const other = await db.start(tables, { from, target: memory });
      isHeld = true;
      await db.run("update tag set name = 'b' where name = 'a'");
      await other.sync.caughtUp();
      await other.sync.close();
      expect(memory.rows('post_tag')).toEqual(['b,1', 'z,1']);
      await db.run("update tag set name = 'c' where name = 'b'");
      isHeld = false;
      throw DOWN;
    };
    const target = { ...memory, sink: { ...memory.sink, checkPosition } };
    const { rows, sync } = await db.start(tables, { from, target });
    // Both processes find the cursor at the end of the log.
    await db.run('update items set n = 1');
    await sync.caughtUp();
    isDown = true;
    await sync.caughtUp();
    expect([isDown, rows('post_tag')]).toEqual([false, ['c,1', 'z,1']]);
  });

  test('repeats a cascade that the target has refused while the cursor stood still', async () => {
    await db.run(FAMILY);
    let [isHeld, isDown] = [false, false];
    const from = standStill(() => isHeld);
    const memory = createMemoryTarget();
    const apply: typeof memory.sink.apply = (batch, signal) => {
      if (!isDown) return memory.sink.apply(batch, signal);
      [isHeld, isDown] = [false, false];
      return Promise.reject(DOWN);
    };
    const target = { ...memory, sink: { ...memory.sink, apply } };
    const { rows, sync } = await db.start(['b'], { from, target });
    await db.run('insert into b values (3, 2)');
    await sync.caughtUp();
    [isHeld, isDown] = [true, true];
    await db.run('delete from a where id = 1');
    await sync.caughtUp();
    expect([isDown, rows('b')]).toEqual([false, ['2,2', '3,2']]);
  });

  test('does not trust its snapshot after another process has continued the stream', async () => {
    await db.run(FAMILY);
    const memory = createMemoryTarget();
    let isDown = false;
    const apply: typeof memory.sink.apply = async (batch, signal) => {
      if (!isDown) return memory.sink.apply(batch, signal);
      isDown = false;
      await db.run('insert into b values (4, 1)');
      await (await db.start(['b'], { target: memory })).sync.close();
      await db.run('delete from a where id = 1');
      throw DOWN;
    };
    const target = { ...memory, sink: { ...memory.sink, apply } };
    const { rows, sync } = await db.start(['b'], { target });
    isDown = true;
    await db.run('insert into b values (3, 2)');
    await sync.caughtUp();
    expect([isDown, rows('b')]).toEqual([false, ['2,2', '3,2']]);
  });

  test('delivers transactions whole, whenever they commit', async () => {
    await db.run(`create table money (id int primary key, n int);
      insert into money values ${Array.from({ length: 200 }, (_, id) => `(${id}, 0)`)}`);
    // Before each statement of the stream, money moves from the first account to a fresh one.
    let [moves, isMoving] = [0, false];
    const from = intercept(async (_, query) => {
      const move = `update money set n = n + if(id, 1, -1) where id in (0, ${moves + 1})`;
      if (isMoving && ++moves < 200) await db.run(move);
      return query();
    });
    const { rows, sync } = await db.start(['money'], { from });
    isMoving = true;
    for (let round = 0; round < 3; round++) {
      await sync.caughtUp();
      const amounts = rows('money').map((row) => Number(row.split(',')[1]));
      expect([amounts.reduce((sum, n) => sum + n), amounts.includes(1)]).toEqual([0, true]);
    }
  });

  test.each([
    ["enum('z', 'it''s x', 'a,b', '1')", "'z'", "'it''s x'", "'a,b'", "'1'"],
    ['bigint unsigned', '0', '9223372036854775808', '18446744073709551615'],
    ['bigint', '-9223372036854775808', '-9007199254740993', '9007199254740993'],
    ['int unsigned', '2147483648', '4294967295'],
    ['mediumint', '-8388608', '8388607'],
    ['int(6) zerofill', '42'],
    ['bit(64)', '0', '18446744073709551615'],
    ['decimal(60, 2)', '0', '-0.5', '1000000000.01', `${'9'.repeat(57)}1`],
    ['decimal(10, 0)', '0', '-7', '1000000000'],
    ['timestamp(3)', "'2024-03-01 10:00:00'", "'2024-03-01 10:00:00.012'"],
    ['datetime(5)', "'0001-01-01 00:00:00'", "'9999-12-31 23:59:59.00001'"],
    ['date', "'0001-01-01'", "'2024-02-29'"],
    ['year', '0', '1901', '2155'],
    ['binary(4)', "''", "x'0100'", "x'ff'"],
    ['varbinary(4)', "''", "x'00'", "x'ff'"],
    ['char(100) charset utf8mb4', "''", "'a '", "'😀'", "x'efbfbd62'"],
    ['varchar(4) charset latin1 collate latin1_bin', "'é'", "x'80'", "x'81'", "x'9d9f'"],
  ])('deletes by a key of the type %s', async (type, ...values) => {
    await db.run(`create table typed (n int, k ${type} not null primary key);
      insert into typed values ${values.map((value) => `(1, ${value})`)}`);
    const { copied, rows, sync } = await db.start(['typed']);
    await db.run('update typed set n = 2');
    await sync.caughtUp();
    expect(rows('typed').map((row) => row[0])).toEqual(values.map(() => '2'));
    await db.run('delete from typed');
    await sync.caughtUp();
    expect([rows('typed'), copied()]).toEqual([[], []]);
  });

  test.each(['time(3)', 'float', "set('a')", 'varchar(4) charset sjis'])(
    'refuses a key of the type %s, which it would misread',
    async (type) => {
      await db.run(`create table typed (k ${type} primary key)`);
      await expect(db.start('all')).rejects.toThrow(/a key without the type .*capture: 'triggers'/);
    },
  );

  test.each([
    ['truncate items', []],
    ['/* why */ alter table items modify n int first; update items set n = 7', ['7,1']],
    ['create table fresh like items; rename table items to old, fresh to items', []],
    ["set binlog_format = 'STATEMENT'; update items set n = 5", ['1,5']],
  ])('copies only after what it does not understand: %s', async (statement, expected) => {
    await db.run(ITEMS);
    const { copied, rows, sync } = await db.start(['items']);
    await db.run('create table items_2 (id int); drop table items_2; analyze table items');
    await sync.caughtUp();
    expect(copied()).toEqual([]);
    await (await db.session()).query(statement);
    await sync.caughtUp();
    expect([rows('items'), copied()]).toEqual([expected, ['items']]);
  });

  test('reads rows that were logged before a migration, and copies only that table', async () => {
    await db.run(`${ITEMS}; create table other (id int primary key)`);
    const target = await db.start(['items', 'other']);
    await target.sync.close();
    await db.run(`update items set n = 1; alter table items drop n; insert into other values (1)`);
    const { copied, rows } = await db.start(['items', 'other'], { target });
    expect([rows('items'), rows('other'), copied()]).toEqual([['1'], ['1'], ['items']]);
  });

  test('follows minimal images, hidden columns, and XA transactions', async () => {
    const isMariadb = /MariaDB/.test(String(await db.select('select version()')));
    const hidden = isMariadb ? 'unique (t)' : 'index ((length(t)))';
    await db.run(`create table odd (t text, ${hidden}); alter table odd add id int primary key`);
    const { copied, rows, sync } = await db.start(['odd']);
    const session = await db.session();
    await session.query(`set binlog_row_image = 'MINIMAL'; insert into odd values ('a', 1);
      xa start '${db.name}'; update odd set id = 2; xa end '${db.name}'; xa prepare '${db.name}'`);
    await sync.caughtUp();
    const before = rows('odd');
    await session.query(`xa commit '${db.name}'`);
    await sync.caughtUp();
    expect([before, rows('odd'), copied()]).toEqual([['a,1'], ['a,2'], []]);
  });

  test.each([
    ['drop table items; create table items (id int primary key, n int)', 'dropped and created'],
    ['set sql_log_bin = 0; drop table items; create table items (id int primary key)', 'replaced'],
  ])('stops, and keeps the target, after: %s', async (statement, reason) => {
    await db.run(ITEMS);
    const target = await db.start(['items']);
    await (await db.session()).query(statement);
    await expect(target.sync.caughtUp()).rejects.toThrow(reason);
    await expect(db.start(['items'], { target })).rejects.toMatchObject({ code: 'ERR_COMPACTED' });
    expect(target.rows('items')).toEqual(['1,0']);
    expect((await db.start(['items'], { target, onLost: 'resync' })).rows('items')).toEqual([]);
  });

  test.each([
    ['for deleted rows', /left join/s],
    ['for its rows', / limit \d\d/s],
  ])('keeps the target if a table is replaced while a copy asks %s', async (_, asking) => {
    await db.run(ITEMS);
    let isArmed = false;
    const from = intercept(async (text, query) => {
      if (!isArmed || !asking.test(text)) return query();
      isArmed = false;
      const row = asking.source.includes('limit') ? '(1, 7)' : '(2, 7)';
      await db.run(`drop table items; create table items (id int primary key, n int);
        insert into items values ${row}`);
      return query();
    });
    const { rows, sync } = await db.start(['items'], { from });
    isArmed = true;
    await expect(sync.copy().then(() => sync.caughtUp())).rejects.toThrow('dropped and created');
    expect(rows('items')).toEqual(['1,0']);
  });

  test('remembers a dropped table while the others continue', async () => {
    await db.run(`${ITEMS}; create table other (id int primary key)`);
    const { rows, sync } = await db.start(['items', 'other'], { pollMs: 10 });
    await db.run('drop table items; insert into other values (1)');
    await expect.poll(() => rows('other')).toEqual(['1']);
    await db.run('create table items (id int primary key, n int)');
    await expect.poll(() => sync.status().state).toBe('stopped');
    expect(rows('items')).toEqual(['1,0']);
  });

  test('stops at another database on the same server', async () => {
    const other = await openLogged(mariadb);
    await Promise.all([db.run(ITEMS), other.run('create table items (id int primary key, n int)')]);
    const target = await db.start(['items']);
    await target.sync.close();
    const starting = other.start(['items'], { target }).finally(() => other.close());
    await expect(starting).rejects.toThrow('this is another database');
  });

  test('names all missing grants at once, and works with those alone', async () => {
    const account = `${db.name.slice(-20)}@'127.0.0.1'`;
    await db.run(`${FAMILY}; create user ${account}; grant select on ${db.name}.* to ${account}`);
    const start = (connectionLimit: number) => {
      const pool = db.openPool({ user: db.name.slice(-20), connectionLimit });
      return db.start(['b'], { from: fromMysql2(pool) });
    };
    try {
      const message = await start(3).then(String, (error) => error.message);
      expect(message).toMatch(/last_insert_id.*replication slave, replication client, process on/);
      await db.run(message.split('run this: ')[1]);
      await expect(start(2)).rejects.toThrow('connectionLimit of at least 3');
      const { rows, sync } = await start(3);
      await db.run('delete from a where id = 1');
      await sync.caughtUp();
      expect(rows('b')).toEqual(['2,2']);
      await db.run(`revoke select on ${db.name}.* from ${account};
        grant select on ${db.name}.a to ${account};
        grant select (id) on ${db.name}.b to ${account}`);
      await expect(start(3)).rejects.toThrow(/grant select on .*`b`/);
    } finally {
      await db.run(`drop user ${account}`);
    }
  });

  test('refuses the triggers of a target while it cannot see those of the source', async () => {
    const [target, user] = [await openLogged(mariadb), db.name.slice(-20)];
    const account = `${user}@'127.0.0.1'`;
    const schema = `create table items (id int primary key, n int);
      create trigger doubling before insert on items for each row set new.n = 2 * new.n`;
    await target.run(schema);
    await db.run(`${schema}; create user ${account}; grant select on ${db.name}.* to ${account};
      grant replication slave, replication client, process on *.* to ${account}`);
    const start = async () => {
      const ends = { from: fromMysql2(db.openPool({ user })), to: fromMysql2(target.pool) };
      await (await syncTables({ ...ends, tables: ['items'] })).close();
    };
    try {
      await expect(start()).rejects.toThrow(/trigger doubling .* may repeat work/);
      await db.run(`grant update (n), trigger on items to ${account}`);
      await expect(start()).rejects.toThrow(/trigger doubling .* would repeat work/);
      await db.run('drop trigger doubling');
      await start();
    } finally {
      await db.run(`drop user ${account}`).finally(() => target.close());
    }
  });

  test('lets other tables pass a locked one, whose changes survive a restart', async () => {
    await db.run(`${ITEMS}; create table other (id int primary key)`);
    const target = await db.start(['items', 'other']);
    const session = await db.session();
    await session.query('lock tables items write; update items set n = 1');
    await db.run('insert into other values (1)');
    const waiting = target.sync.caughtUp().then(String, () => 'closed');
    await expect.poll(() => target.rows('other')).toEqual(['1']);
    await target.sync.close();
    await session.query('unlock tables');
    const { copied, rows } = await db.start(['items', 'other'], { target });
    expect([await waiting, rows('items'), copied()]).toEqual(['closed', ['1,1'], []]);
  });

  test('lets cutOver see a transaction from a session in another database', async () => {
    const other = await openLogged(mariadb);
    await db.run(FAMILY);
    await other.run('create table b (id int primary key, a int)');
    const [from, to] = [fromMysql2(db.pool), fromMysql2(other.pool)];
    const sync = await syncTables({ from, to, tables: ['b'], capture: 'binlog' });
    const session = await other.session();
    try {
      await session.query(`begin; delete from ${db.name}.a`);
      await expect(sync.cutOver({ quietMs: 0 })).rejects.toThrow(/transaction.* is open/);
    } finally {
      await sync.close();
      await other.close();
    }
  });

  test('takes over from triggers without a copy, and removes them', async () => {
    await db.run(FAMILY);
    const target = createMemoryTarget();
    await (await db.start(['b'], { target, capture: 'triggers' })).sync.close();
    target.copied();
    await db.run('delete from a where id = 1; insert into b values (3, 2)');
    const { copied, rows, sync } = await db.start(['b'], { target });
    expect([rows('b'), await db.select(INSTALLED)]).toEqual([['2,2', '3,2'], []]);
    await db.run('update a set id = 4');
    await sync.caughtUp();
    expect([rows('b'), copied()]).toEqual([['2,4', '3,4'], []]);
  });

  test('warns of the triggers that another stream has left', async () => {
    await db.run(ITEMS);
    await (await db.start(['items'], { capture: 'triggers' })).sync.close();
    await db.run("update coxswain_reader set seen_at = seen_at - interval '2' minute");
    const { later, warnings } = await db.start(['items']);
    await later();
    expect(warnings).toEqual([expect.stringContaining('is not running')]);
  });

  test('moves from triggers while a transaction is writing', async () => {
    await db.run(ITEMS);
    const target = await db.start(['items'], { capture: 'triggers' });
    await target.sync.close();
    const session = await db.session();
    await session.query('begin; insert into items values (2, 0)');
    const { later, rows } = await db.start(['items'], { target });
    await db.run('update items set n = 1 where id = 1');
    await later();
    expect(rows('items')).toEqual(['1,1']);
    await session.query('commit');
    await later();
    expect([rows('items'), await db.select(INSTALLED)]).toEqual([['1,1', '2,0'], []]);
  });

  test('leaves the triggers of a table that is in use, until it is free', async () => {
    await db.run(ITEMS);
    const target = await db.start(['items'], { capture: 'triggers' });
    await target.sync.close();
    const session = await db.session();
    await session.query('begin; select * from items');
    const { later, rows, warnings } = await db.start(['items'], { target });
    await session.query('update items set n = 1; commit');
    await later();
    expect(String(warnings)).toContain('cannot be dropped yet');
    expect([rows('items'), await db.select(INSTALLED)]).toEqual([['1,1'], []]);
  });
});
