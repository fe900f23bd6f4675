// Tables that two databases write: both end with the same rows, and only conflicts lose writes.
import { readFile } from 'node:fs/promises';
import { fromMysql2, fromPg, syncTables, syncTwoWay, type TwoWaySync } from 'coxswain/databases';
import pg from 'pg';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { drained } from '../support/databases/drained.ts';
import { openPair, type Pair, server } from '../support/databases/pair.ts';

const patiently = { timeout: 30_000, interval: 5 };
const REPLICA_RIGHT = 'set on parameter session_replication_role';
const LOCK_WAITS = `select from pg_stat_activity
  where datname = current_database() and wait_event_type = 'Lock'`;

describe.skipIf(server === undefined)('two-way tables', () => {
  let pair: Pair;
  let [primary, secondary]: pg.Pool[] = [];
  let [count, table] = [0, ''];
  const syncs: TwoWaySync[] = [];
  beforeAll(async () => {
    pair = await openPair('two_way');
    [primary, secondary] = [pair.from, pair.to];
  });
  afterEach(async () => {
    await Promise.all(syncs.splice(0).map((sync) => sync.close()));
  });
  afterAll(() => pair.close());

  const create = (columns = 'id int primary key, v text') => {
    table = `t${count++}`;
    return pair.both(`create table ${table} (${columns})`);
  };
  const start = async (options = {}) => {
    const databases = { primary: fromPg(primary), secondary: fromPg(secondary) };
    const all = { ...databases, tables: [table], conflicts: 'newerWins', pollMs: 5, ...options };
    const sync = await syncTwoWay(all);
    syncs.push(sync);
    await drained(sync);
    return sync;
  };
  /** `@` stands for the table. */
  const run = (pool, text: string) => pool.query(text.replaceAll('@', table));
  const rows = async () => (await pair.same(`select * from ${table} order by 1`)).join(' ');
  const batchIsWaiting = () =>
    expect.poll(async () => (await run(secondary, LOCK_WAITS)).rowCount, patiently).toBe(1);
  /** Runs statements while neither database hears of the other one. */
  const apart = async (sync: TwoWaySync, ...writes: (readonly [pg.Pool, string])[]) => {
    await Promise.all([sync.toPrimary.pause(), sync.toSecondary.pause()]);
    for (const [pool, text] of writes) await run(pool, text);
    for (const stream of [sync.toPrimary, sync.toSecondary]) stream.resume();
    await drained(sync);
  };

  const inEach = async () => {
    const read = (pool) => run(pool, "select string_agg(t::text, ' ' order by t) as rows from @ t");
    return (await Promise.all([primary, secondary].map(read))).map(({ rows }) => rows[0].rows);
  };
  const codes = async (sync: TwoWaySync) => (await sync.rejected()).map(({ code }) => code);
  const COLLISIONS = ['ERR_KEY_COLLISION', 'ERR_KEY_COLLISION'];

  test('begin with the rows of both databases, and prefer the primary if told to', async () => {
    await create();
    await run(primary, "insert into @ values (1, 'p'), (2, 'p'), (4, 'same')");
    await run(secondary, "insert into @ values (2, 's'), (3, 's'), (4, 'same')");
    const sync = await start();
    await expect(sync.caughtUp()).rejects.toMatchObject({ code: 'ERR_INCOMPLETE' });
    expect(await inEach()).toEqual(['(1,p) (2,p) (3,s) (4,same)', '(1,p) (2,s) (3,s) (4,same)']);
    // The rows that were found equal or copied have ordinary conflicts.
    const update = (v: string) => `update @ set v = '${v}' where id <> 2`;
    await apart(sync, [primary, update('early')], [secondary, update('late')]);
    expect(await codes(sync)).toEqual(COLLISIONS);
    await sync.close();
    await (await start({ collisions: 'resolve' })).caughtUp();
    expect(await rows()).toBe('(1,late) (2,p) (3,late) (4,late)');
  });

  describe.each(['newerWins', 'primaryWins'])('with %s', (conflicts) => {
    test.each([
      ['before the start', 'update @ set id = 2', '(1,s) (2,p)'],
      ['later', 'update @ set id = 2', '(1,s) (2,p)'],
      ['before the start', 'delete from @', '(1,s)'],
      ['later', "update @ set v = 's'", '(1,s)'],
    ])('keep two rows that got one key %s, until: %s', async (when, remedy, expected) => {
      await create();
      const inserts = [
        [primary, "insert into @ values (1, 'first')"],
        [secondary, "insert into @ values (1, 's')"],
      ] as const;
      if (when !== 'later') for (const [pool, text] of inserts) await run(pool, text);
      const sync = await start({ conflicts });
      if (when === 'later') await apart(sync, ...inserts);
      await apart(sync, [primary, "update @ set v = 'p'"]);
      expect([await inEach(), await codes(sync)]).toEqual([['(1,p)', '(1,s)'], COLLISIONS]);
      await run(primary, remedy);
      await sync.caughtUp();
      expect(await rows()).toBe(expected);
      await apart(sync, [primary, 'delete from @']);
      expect(await rows()).toBe('');
    });

    test.each([
      ['while the column is missing', false],
      ['before the streams see the migration', true],
    ])('keep the value of a new column against a write %s', async (_, isApart) => {
      await create();
      await run(primary, "insert into @ values (1, 'old')");
      const sync = await start({ conflicts });
      const writes = [
        [secondary, 'alter table @ add n int; update @ set n = 7'],
        [primary, "update @ set v = 'p'"],
      ] as const;
      if (!isApart) {
        for (const [pool, text] of writes) await run(pool, text);
        await sync.toSecondary.caughtUp();
      }
      await apart(sync, ...(isApart ? writes : []), [primary, 'alter table @ add n int']);
      await sync.caughtUp();
      expect(await rows()).toBe('(1,p,7)');
      await apart(sync, [primary, 'update @ set n = null']);
      expect(await rows()).toBe('(1,p,)');
    });

    test.each(['before the start', 'later'])(
      'keep the value of a new column that has not been copied, in a row from %s',
      async (when) => {
        await create();
        const insert = "insert into @ values (1, 'old'), (2, 'old')";
        if (when !== 'later') await Promise.all([run(primary, insert), run(secondary, insert)]);
        const sync = await start({ conflicts });
        if (when === 'later') await apart(sync, [primary, insert]);
        await apart(
          sync,
          [secondary, 'alter table @ add n int, add doc json; update @ set n = 7'],
          [primary, 'alter table @ add n int, add doc json'],
          [primary, "update @ set v = 'first'; update @ set v = 'p'"],
          [primary, 'update @ set n = 8 where id = 2'],
        );
        await sync.caughtUp();
        expect(await rows()).toBe('(1,p,7,) (2,p,8,)');
        // Once the column has been copied, the whole row wins again.
        await apart(sync, [secondary, "update @ set doc = '1'"], [primary, "update @ set v = 'q'"]);
        expect(await rows()).toBe('(1,q,7,) (2,q,8,)');
      },
    );

    test.each([
      ['a delete', 'delete from @ where id = 1', (v: string) => `insert into @ values (1, '${v}')`],
      ['a truncate', 'truncate @', (v: string) => `insert into @ values (1, '${v}')`],
      [
        'another key',
        'update @ set id = 2',
        (v: string) => `update @ set id = 1, v = '${v}' where id = 2`,
      ],
    ])('keep two rows that got a key again after %s', async (_, removal, insert) => {
      await create();
      await run(primary, "insert into @ values (1, 'old')");
      const sync = await start({ conflicts });
      await apart(sync, [secondary, removal]);
      await apart(sync, [primary, insert('p')], [secondary, insert('s')]);
      expect([await inEach(), await codes(sync)]).toEqual([['(1,p)', '(1,s)'], COLLISIONS]);
      await run(primary, 'delete from @');
      await sync.caughtUp();
      expect(await rows()).toBe('(1,s)');
    });

    test('replace a row by a later one with its key, and never the later one', async () => {
      await create();
      await run(primary, "insert into @ values (1, 'old')");
      const sync = await start({ conflicts });
      const replace = (v: string) => `delete from @; insert into @ values (1, '${v}')`;
      await apart(sync, [primary, replace('a')], [primary, replace('b')]);
      await apart(sync, [secondary, replace('c')]);
      expect(await rows()).toBe('(1,c)');
      await apart(sync, [secondary, replace('d')], [primary, 'delete from @']);
      expect(await rows()).toBe('(1,d)');
      await apart(sync, [secondary, replace('e')], [primary, "update @ set v = 'p'"]);
      expect([await inEach(), await codes(sync)]).toEqual([['(1,p)', '(1,e)'], COLLISIONS]);
      await apart(sync, [secondary, 'delete from @']);
      expect(await rows()).toBe('(1,p)');
    });
  });

  test.each([
    ['drops a column', 'drop old', ['id', 'v'], '(1,s,500,A) (2,p,600,B) (4,new,10,NEW)'],
    [
      'renames a column',
      'rename v to w',
      ['id', 'w'],
      '(1,s,500,0,A) (2,p,600,0,B) (4,new,10,0,NEW)',
    ],
    [
      'renames the key',
      'rename id to k',
      ['k', 'v'],
      '(1,s,500,0,A) (2,p,600,0,B) (4,new,10,0,NEW)',
    ],
  ])('lose no write to a migration that adds a column and %s', async (_, change, [id, v], end) => {
    await create('id int primary key, v text, n int, old int not null');
    await run(primary, "insert into @ values (1, 'a', 10, 0), (2, 'b', 10, 0), (3, 'c', 10, 0)");
    const sync = await start();
    const fill = "(array['A', 'B', 'C', 'NEW'])[id]";
    const migration = `alter table @ add up text; update @ set up = ${fill};
      alter table @ alter up set not null; alter table @ ${change}`;
    await run(secondary, migration);
    const waiting = sync.caughtUp();
    const arrives = (pool, text: string) =>
      expect.poll(async () => (await run(pool, text)).rowCount, patiently).toBe(1);
    await run(secondary, `update @ set ${v} = 's' where ${id} = 1; delete from @ where ${id} = 3`);
    await arrives(primary, "select from @ where v = 's' and (select count(*) from @) = 2");
    await run(primary, "update @ set n = 500 where id = 1; update @ set v = 'p' where id = 2");
    await arrives(secondary, `select from @ where ${v} = 'p'`);
    await run(secondary, `update @ set n = 600 where ${id} = 2`);
    await arrives(primary, 'select from @ where n = 600');
    await run(primary, "insert into @ values (4, 'new', 10, 0)");
    await run(primary, migration);
    await waiting;
    await sync.caughtUp();
    expect(await rows()).toBe(end);
  });

  test.each([
    ['delete from @ where id = 1', '(1,Ann,) (10,of Ann,1) (11,item,10)'],
    [
      'update @ set id = 2 where id = 1',
      '(1,Ann,) (2,Bob,) (10,of Ann,1) (11,item,10) (20,of Bob,2)',
    ],
    ["update @ set v = 'Ann' where id = 1", '(1,Ann,) (10,of Ann,1) (11,item,10) (20,of Bob,1)'],
  ])('hold back the children of rows that collide, until: %s', async (remedy, expected) => {
    for (const isLater of [false, true]) {
      const reference = `references t${count} on update cascade on delete cascade`;
      await create(`id int primary key, v text, parent int ${reference}`);
      const inserts = [
        [primary, "insert into @ values (1, 'Ann', null), (10, 'of Ann', 1), (11, 'item', 10)"],
        [secondary, "insert into @ values (1, 'Bob', null), (20, 'of Bob', 1)"],
      ] as const;
      if (!isLater) for (const [pool, text] of inserts) await run(pool, text);
      const sync = await start();
      if (isLater) await apart(sync, ...inserts);
      const own = ['(1,Ann,) (10,"of Ann",1) (11,item,10)', '(1,Bob,) (20,"of Bob",1)'];
      expect(await inEach()).toEqual(own);
      expect((await codes(sync)).sort()).toEqual(['23503', '23503', '23503', ...COLLISIONS]);
      await run(secondary, remedy);
      await sync.caughtUp();
      expect((await rows()).replaceAll('"', '')).toBe(expected);
      await sync.close();
    }
  });

  test('hold back a child whose parent has only its unique value in common', async () => {
    await create(`id int primary key, v text unique, parent text references t${count} (v)`);
    const sync = await start();
    await apart(
      sync,
      [primary, "insert into @ values (1, 'x', null), (10, null, 'x')"],
      [secondary, "insert into @ values (2, 'x', null)"],
    );
    expect(await inEach()).toEqual(['(1,x,) (10,,x)', '(2,x,)']);
    await run(secondary, "update @ set v = 'y'");
    await sync.caughtUp();
    expect(await rows()).toBe('(1,x,) (2,y,) (10,,x)');
  });

  test.each([
    ['newerWins', 'primary', 'update @ set up = upper(v)'],
    ['primaryWins', 'secondary', 'update @ set up = upper(v)'],
    ['newerWins', 'secondary', ''],
  ])('lose no write to a migration (%s) that the %s has first: %s', async (conflicts, at, fill) => {
    await create('id int primary key, v text, n int');
    const [first, second] = at === 'primary' ? [primary, secondary] : [secondary, primary];
    await run(first, "insert into @ values (1, 'a', 10), (2, 'b', 10)");
    const sync = await start({ conflicts });
    await run(first, 'alter table @ add up text; update @ set up = upper(v)');
    const stream = at === 'primary' ? sync.toSecondary : sync.toPrimary;
    const waiting = stream.caughtUp();
    const reason = () => stream.status().suspended[0]?.reason;
    await expect.poll(reason, patiently).toContain('lacks the column up');
    await run(first, 'update @ set n = 500 where id = 1; delete from @ where id = 2');
    const read = async () => (await run(second, 'select id, n from @')).rows;
    await expect.poll(read, patiently).toEqual([{ id: 1, n: 500 }]);
    await run(second, `alter table @ add up text; ${fill}`);
    await waiting;
    await sync.caughtUp();
    expect(await rows()).toBe('(1,a,500,A)');
  });

  test('keep a row whose key a restored database has used again', async () => {
    await create();
    const sync = await start();
    await apart(sync, [primary, "insert into @ values (1, 'tea')"]);
    const forget = `delete from @; delete from coxswain.change where tab ~ '"@"';
      delete from coxswain.row_version where tab ~ '"@"'`;
    await apart(sync, [primary, forget], [primary, "insert into @ values (1, 'coffee')"]);
    expect(await inEach()).toEqual(['(1,coffee)', '(1,tea)']);
    expect(await codes(sync)).toContain('ERR_KEY_COLLISION');
  });

  test.each([
    ['id', 'delete from @ where id = 1', 'delete from @ where id = 3', '(2,2,)'],
    [
      'id',
      'delete from @ where id = 1',
      'update @ set code = 1 where id = 1',
      '(1,1,) (2,2,) (3,3,1)',
    ],
    ['code', 'update @ set code = 9 where id = 1', 'delete from @ where id = 3', '(1,9,) (2,2,)'],
  ])(
    'reject what breaks a foreign key to %s: %s, until: %s',
    async (column, write, remedy, end) => {
      await create('id int primary key, code int unique, parent int');
      await pair.both(
        `alter table ${table} add foreign key (parent) references ${table} (${column})`,
      );
      await run(primary, 'insert into @ values (1, 1), (2, 2)');
      const sync = await start();
      await apart(sync, [primary, write], [secondary, 'insert into @ values (3, 3, 1)']);
      expect(await codes(sync)).toEqual(['23503', '23503']);
      const orphans = `select from @ where parent not in (select ${column} from @)`;
      for (const pool of [primary, secondary]) expect((await run(pool, orphans)).rowCount).toBe(0);
      await run(secondary, remedy);
      await sync.caughtUp();
      expect(await rows()).toBe(end);
    },
  );

  test.each([300, 25_000])('copy a ring of %i rows that refer to each other', async (count) => {
    await create('id int primary key, parent int');
    await pair.both(`alter table ${table} add foreign key (parent) references ${table}`);
    await run(
      primary,
      `insert into @ select n, n % ${count} + 1 from generate_series(1, ${count}) n`,
    );
    const sync = await start();
    expect(await sync.toSecondary.verify()).toMatchObject({ equal: true, rows: count });
  });

  test.each([
    ['newerWins', '(1,s) (2,p) (3,s) (5,s) (6,s)'],
    ['primaryWins', '(1,p) (2,p) (4,p) (5,s) (6,p)'],
  ])('resolve conflicting updates, deletes and inserts by %s', async (conflicts, expected) => {
    await create();
    await run(primary, "insert into @ select generate_series(1, 5), 'old'");
    const sync = await start({ conflicts, collisions: 'resolve' });
    await apart(
      sync,
      [secondary, "update @ set v = 's' where id = 2"],
      [primary, "update @ set v = 'p' where id in (1, 2, 4); delete from @ where id = 3"],
      [primary, "insert into @ values (6, 'p')"],
      [secondary, "update @ set v = 's' where id in (1, 3, 5); delete from @ where id = 4"],
      [secondary, "insert into @ values (6, 's')"],
    );
    expect(await rows()).toBe(expected);
    // A write that follows the conflict has no rival.
    await run(secondary, "update @ set v = 'last' where id = 1; delete from @ where id > 1");
    await sync.caughtUp();
    expect(await rows()).toBe('(1,last)');
  });

  test('let a write win against an earlier one from a clock that is ahead', async () => {
    await create();
    const sync = await start();
    const ahead = `update coxswain.row_version set major = major + 3600e6 where tab ~ '"@"'`;
    await run(primary, `insert into @ values (1, 'ahead'); ${ahead}`);
    await sync.caughtUp();
    await run(secondary, "update @ set v = 'later'");
    await sync.caughtUp();
    expect(await rows()).toBe('(1,later)');
  });

  test.each(['newerWins', 'primaryWins'])(
    'lose no increment and revive no row while each side writes its own rows (%s)',
    async (conflicts) => {
      await create('id int primary key, n int');
      await run(primary, 'insert into @ values (1, 0), (2, 0)');
      const sync = await start({ conflicts, pollMs: 1 });
      const write = async (pool: pg.Pool, id: number) => {
        for (let at = 0; at < 100; at++) {
          await run(pool, `update @ set n = n + 1 where id = ${id}`);
          await run(pool, `insert into @ values (${id * 1000 + at + 1}, 0)`);
          await run(pool, `delete from @ where id = ${id * 1000 + at}`);
        }
      };
      await Promise.all([write(primary, 1), write(secondary, 2)]);
      await sync.caughtUp();
      expect(await rows()).toBe('(1,100) (2,100) (1100,0) (2100,0)');
      const sent = async () => {
        await sync.caughtUp();
        return sync.toPrimary.status().recordsSynced + sync.toSecondary.status().recordsSynced;
      };
      // The last echoes take a few rounds, and then nothing travels any more.
      for (let round = 0; round < 3; round++) await sent();
      expect(await sent()).toBe(await sent());
    },
  );

  test.each([
    ['an update', "update @ set v = 'open' where id = 1"],
    ['an insert', "insert into @ values (2, 'open')"],
  ])('give way to %s that is not committed, and keep it if it is newer', async (_, statement) => {
    await create();
    await run(primary, "insert into @ values (1, 'old')");
    const sync = await start({ collisions: 'resolve' });
    // The opposite stream waits, or it could save the write before the batch overwrites it.
    await Promise.all([sync.toPrimary.pause(), sync.toSecondary.pause()]);
    await run(primary, "update @ set v = 'p'; insert into @ values (2, 'p'), (3, 'p')");
    const client = await secondary.connect();
    onTestFinished(() => client.release(true));
    await run(client, `begin; ${statement}`);
    sync.toSecondary.resume();
    await batchIsWaiting();
    await run(client, 'commit');
    await sync.toSecondary.caughtUp();
    sync.toPrimary.resume();
    await sync.caughtUp();
    const isUpdate = statement.startsWith('update');
    expect(await rows()).toBe(isUpdate ? '(1,open) (2,p) (3,p)' : '(1,p) (2,open) (3,p)');
  });

  test('do not abort a transaction that locks the rows of a batch in another order', async () => {
    await create();
    await run(primary, "insert into @ values (1, 'old'), (2, 'old')");
    const sync = await start();
    await sync.toSecondary.pause();
    await run(primary, "update @ set v = 'p' where id = 1; update @ set v = 'p' where id = 2");
    const client = await secondary.connect();
    onTestFinished(() => client.release(true));
    await run(client, "begin; update @ set v = 's' where id = 2");
    sync.toSecondary.resume();
    // Without a limit of its own, the batch would be aborted as a deadlock, or abort the client.
    await batchIsWaiting();
    await run(client, "update @ set v = 's' where id = 1; commit");
    await sync.caughtUp();
    expect(await rows()).toBe('(1,s) (2,s)');
    expect(sync.toSecondary.status().errorCount).toBe(0);
  });

  test('pass on a truncate and a changed key, and keep a row that was written later', async () => {
    await create('at timestamptz, ok boolean, v text, primary key (at, ok)');
    await run(primary, "insert into @ values ('2026-01-01Z', true), ('2026-01-02Z', true)");
    const sync = await start();
    await apart(
      sync,
      [secondary, "set local timezone = 'Asia/Tokyo'; set local datestyle = German; truncate @"],
      [primary, "update @ set ok = false, v = 'kept' where at = '2026-01-02Z'"],
    );
    expect(await pair.same(`select ok, v from ${table}`)).toEqual(['(f,kept)']);
  });

  test('pass on deletes by a copy after the change records were lost', async () => {
    await create();
    await run(primary, "insert into @ values (1, 'a'), (2, 'b'), (3, 'c')");
    await (await start()).close();
    await run(secondary, 'delete from @ where id = 1');
    await run(primary, 'delete from @ where id = 2');
    await pair.both('delete from coxswain.change; delete from coxswain.reader');
    await start();
    expect(await rows()).toBe('(3,c)');
  });

  test('refill a table that the primary has created again, and delete nothing', async () => {
    await create();
    const sync = await start();
    await run(primary, "insert into @ values (1, 'a')");
    await sync.caughtUp();
    await apart(sync, [primary, 'drop table @; create table @ (id int primary key, v text)']);
    expect(await rows()).toBe('(1,a)');
    await run(primary, 'truncate @');
    await sync.caughtUp();
    expect(await rows()).toBe('');
  });

  test.each(['newerWins', 'primaryWins'])(
    'keep a value in a column that the secondary had first (%s)',
    async (conflicts) => {
      await create();
      const sync = await start({ conflicts });
      await run(secondary, "insert into @ values (1, 's')");
      await sync.caughtUp();
      await apart(
        sync,
        [secondary, 'alter table @ add n int default 7'],
        [primary, 'alter table @ add n int'],
      );
      expect(await rows()).toBe('(1,s,7)');
    },
  );

  test('list rows that got the same unique value, until one of them changes', async () => {
    await create('id int primary key, v text unique');
    const sync = await start();
    await apart(
      sync,
      [primary, "insert into @ values (1, 'taken')"],
      [secondary, "insert into @ values (2, 'taken')"],
    );
    expect(await sync.rejected()).toMatchObject([
      { key: { id: '2' }, rejectedBy: 'primary', code: '23505' },
      { key: { id: '1' }, rejectedBy: 'secondary', code: '23505' },
    ]);
    await run(secondary, "update @ set v = 'other'");
    await sync.caughtUp();
    expect([await rows(), await sync.rejected()]).toEqual(['(1,taken) (2,other)', []]);
    expect(await sync.toPrimary.verify()).toMatchObject({ equal: true });
  });

  test('install their triggers again, and let writes pass after a migration', async () => {
    await create();
    const sync = await start();
    await run(secondary, 'drop table coxswain.row_version; insert into @ values (1)');
    await sync.caughtUp();
    await run(secondary, "update @ set v = 's'");
    await sync.caughtUp();
    expect(await rows()).toBe('(1,s)');
    await sync.close();
    await run(primary, 'alter table @ rename id to k; insert into @ values (2); truncate @');
  });

  test('run under a fencing token, and stop together when a later leader has them', async () => {
    await create();
    const databases = { primary: fromPg(primary), secondary: fromPg(secondary) };
    const options = { ...databases, tables: [table], conflicts: 'newerWins', start: false };
    const [next, old] = [await syncTwoWay(options), await syncTwoWay(options)];
    syncs.push(next, old);
    const { signal } = new AbortController();
    const running = next.run({ signal, fencingToken: 9 });
    await run(secondary, "insert into @ values (1, 's')");
    await next.caughtUp();
    expect(await rows()).toBe('(1,s)');
    const stopped = new AbortController();
    const fenced = old.run({ signal: stopped.signal, fencingToken: 8 });
    await expect(old.caughtUp()).rejects.toMatchObject({ code: 'ERR_FENCED' });
    stopped.abort();
    await Promise.all([fenced, next.close(), running]);
  });

  test('refuse sequences that would collide, with statements that separate them', async () => {
    await create('id int primary key generated by default as identity, v text');
    await run(primary, "insert into @ (v) values ('a'), ('b')");
    const { code, message } = await start().catch((error) => error);
    expect(code).toBe('ERR_SCHEMA');
    const [first, second] = message.match(/alter sequence [^;]+/g);
    await Promise.all([primary.query(first), secondary.query(second)]);
    const sync = await start();
    const insert = (v: string) => `insert into @ (v) values ('${v}'), ('${v}')`;
    await apart(sync, [primary, insert('p')], [secondary, insert('s')]);
    expect(await rows()).toBe('(1,a) (2,b) (3,p) (4,s) (5,p) (6,s)');
  });

  test.each(['int', 'numeric(20)'])(
    'refuse colliding sequences that are only named in the default of a key of the type %s',
    async (type) => {
      await create(`id ${type} primary key`);
      await pair.both(`create sequence ${table}_ids;
        alter table ${table} alter id set default nextval('${table}_ids')`);
      await run(primary, 'insert into @ values (default), (7)');
      await expect(start()).rejects.toThrow(`${table}_ids increment by 2 start with 8 restart`);
    },
  );

  const separate = async (error: Error) => {
    const [first, second] = error.message.match(/alter sequence [^;]+/g) ?? [];
    await Promise.all([primary.query(first), secondary.query(second)]);
  };

  test.each([
    ['start at the same value', 'increment 2 restart 1', 'increment 2 restart 2', false],
    ['start in the same range', 'maxvalue 99', 'restart 100', false],
    ['cycle to the same value', 'increment 2 cycle', 'increment 2 start 2 restart cycle', true],
    ['descend', 'increment -1 minvalue -9', 'increment -1 minvalue -9', true],
  ])('lose no row after a restart of sequences that %s', async (_, first, second, isRefused) => {
    await create('id serial primary key, v text');
    await run(primary, `alter sequence @_id_seq ${first}`);
    await run(secondary, `alter sequence @_id_seq ${second}`);
    if (isRefused) await separate(await start().catch((error) => error));
    const sync = await start();
    await run(secondary, 'truncate @ restart identity');
    const insert = (v: string) => `insert into @ (v) values ('${v}')`;
    await apart(sync, [primary, insert('p')], [secondary, insert('s')]);
    expect(await pair.same(`select v from ${table} order by v`)).toEqual(['(p)', '(s)']);
  });

  test('refuse a sequence that could cycle, also if they have run before', async () => {
    await create('id serial primary key');
    await separate(await start().catch((error) => error));
    await (await start()).close();
    await run(primary, 'alter sequence @_id_seq cycle');
    await expect(start()).rejects.toThrow('no cycle');
  });

  test.each([
    ["nextval('@_ids'::text)", 'the same key'],
    ["nextval('@_ids')::int", 'the same key'],
    ["nextval('@_gone'::text)", 'cannot be found'],
    ["nextval(lower('@_ids'))", 'cannot be found'],
  ])('refuse a key with the default %s', async (expression, reason) => {
    await create('id int primary key');
    const text = `create sequence @_ids; alter table @ alter id set default ${expression}`;
    await pair.both(text.replaceAll('@', table));
    await expect(start()).rejects.toThrow(reason);
  });

  test.each(['unique (v) deferrable initially deferred', 'exclude (v with =) deferrable'])(
    'refuse the constraint %s, with a statement that makes it immediate',
    async (constraint) => {
      await create();
      await run(secondary, `alter table @ add ${constraint}`);
      const { message } = await start().catch((error) => error);
      await secondary.query(/alter table .*/.exec(message)?.[0] ?? '');
      const sync = await start();
      const insert = (id: number) => `insert into @ values (${id}, 'same')`;
      await apart(sync, [primary, insert(1)], [secondary, insert(2)]);
      expect(await sync.rejected()).toMatchObject([{ rejectedBy: 'secondary', key: { id: '1' } }]);
    },
  );

  test.each(['repeatable read', 'serializable'])('refuse a truncate under %s', async (level) => {
    await create();
    await run(primary, "insert into @ values (1, 'kept')");
    await start();
    const text = `set transaction isolation level ${level}; truncate @`;
    await expect(run(primary, text)).rejects.toThrow('can only be truncated in read committed');
    expect(await rows()).toBe('(1,kept)');
  });

  test('refuse other databases, unfit keys, and a one-way stream beside them', async () => {
    await create('id numeric primary key');
    const mysql = fromMysql2({ getConnection: () => Promise.reject(new Error('unused')) });
    await expect(start({ secondary: mysql })).rejects.toThrow('only PostgreSQL');
    await expect(start({ primary })).rejects.toThrow('accepted: fromPg(pool)');
    await expect(start({ conflicts: undefined })).rejects.toThrow('newerWins');
    await expect(start()).rejects.toThrow('its key column id has the type numeric');
    await run(primary, 'alter table @ alter id type int');
    await run(secondary, 'alter table @ alter id type bigint');
    await expect(start()).rejects.toThrow('give it the same key in both');
    await create();
    await expect(start({ secondary: fromPg(primary) })).rejects.toThrow('is itself a source');
    const oneWay = await pair.sync([table]);
    await expect(start()).rejects.toThrow('would close a loop');
    await oneWay.uninstall();
    await start();
    await expect(pair.sync([table])).rejects.toThrow('would close a loop');
    const back = { from: fromPg(secondary), to: fromPg(primary), tables: [table] };
    await expect(syncTables(back)).rejects.toThrow('would close a loop');
  });

  test('honour the versions that 0.2 has stored', async () => {
    await pair.both('drop schema if exists coxswain cascade');
    await secondary.query(await readFile('test/released/two-way-0.2.sql', 'utf8'));
    await primary.query(`create table stored (id int, name text, v text, primary key (id, name));
      insert into stored values (1, 'ä', 'old'), (2, 'b c', 'old')`);
    await start({ tables: ['stored'] });
    expect(await pair.same('select id, v from stored')).toEqual(['(2,updated)']);
  });

  test('take the rows of an earlier release for equal, unless they were written', async () => {
    await create();
    await run(primary, "insert into @ values (1, 'old')");
    await (await start()).close();
    await pair.both(`delete from coxswain.row_version;
      alter table coxswain.row_version drop origin, drop width, drop undecided,
        drop reused_in_primary, drop reused_in_secondary, drop pairs`);
    const sync = await start();
    await apart(sync, [secondary, "update @ set v = 's'"]);
    expect(await rows()).toBe('(1,s)');
  });

  test('keep two rows that got a key which 0.2 has deleted', async () => {
    await pair.both('drop schema if exists coxswain cascade; drop table if exists stored');
    await pair.both(await readFile('test/released/two-way-0.2.sql', 'utf8'));
    table = 'stored';
    const sync = await start();
    const insert = (v: string) => `insert into @ values (1, 'ä', '${v}')`;
    await apart(sync, [primary, insert('p')], [secondary, insert('s')]);
    expect(await codes(sync)).toEqual(COLLISIONS);
  });

  test('honour the origins and widths that 0.9 has stored', async () => {
    await pair.both('drop schema if exists coxswain cascade; drop table if exists stored');
    await secondary.query(await readFile('test/released/two-way-0.9.sql', 'utf8'));
    await primary.query(`create table stored (id int primary key, v text, n int);
      insert into stored values (1, 'another', 1), (2, 'old', 2), (3, 'old', 3)`);
    const sync = await start({ tables: ['stored'] });
    expect(await sync.rejected()).toMatchObject([{ key: { id: '1' } }, { key: { id: '1' } }]);
    const shared = await pair.same('select * from stored where id > 1 order by id');
    expect(shared).toEqual(['(2,new,2)', '(3,new,3)', '(4,reused,4)']);
    const reuse = 'select from coxswain.row_version where reused_in_secondary = 1790000000000003';
    expect((await primary.query(reuse)).rowCount).toBe(1);
  });

  test('need only the rights that their errors name, and leave nothing behind', async () => {
    await pair.both('drop schema if exists coxswain cascade');
    await create();
    const user = `${server?.prefix}_two_way`;
    await primary.query(`create role ${user} login`);
    const pools = [primary, secondary].map(({ options }) => new pg.Pool({ ...options, user }));
    onTestFinished(() => Promise.all(pools.map((pool) => pool.end())));
    await pair.both(`create schema coxswain authorization ${user};
      grant select, insert, update, delete, trigger on ${table} to ${user}`);
    const plain = { primary: fromPg(pools[0]), secondary: fromPg(pools[1]) };
    await expect(start(plain)).rejects.toThrow('written as a replica');
    await primary.query(`grant ${REPLICA_RIGHT} to ${user}`);
    onTestFinished(() => primary.query(`revoke ${REPLICA_RIGHT} from ${user}`));
    await pair.both(`create sequence ${table}_ids increment 2 owned by ${table}.id;
      grant select on ${table}_ids to ${user}`);
    await run(secondary, 'alter sequence @_ids restart 2');
    await separate(await start(plain).catch((error) => error));
    const sync = await start(plain);
    await apart(sync, [primary, 'insert into @ values (1)'], [secondary, 'truncate @']);
    expect(await rows()).toBe('(1,)');
    await sync.uninstall();
    const left = `select relname from pg_class where relnamespace = 'coxswain'::regnamespace
      union select proname from pg_proc where pronamespace = 'coxswain'::regnamespace`;
    expect(await pair.same(left)).toEqual([]);
  });
});
