// What people do to a source that runs no trigger, and changes its rows all the same.
import { fromMysql2, type SyncTablesOptions } from 'coxswain/databases';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { systemClock } from '../../src/host/index.ts';
import { mariadb, openMariadb } from '../support/databases/mariadb.ts';
import { openPair, type Pair, server } from '../support/databases/pair.ts';

describe.skipIf(server === undefined)('a table is copied again', () => {
  let pair: Pair;
  beforeAll(async () => {
    pair = await openPair();
  });
  afterAll(() => pair.close());

  /** `later` lets the time pass after which the replication looks at the tables. */
  const follow = async (table: string, options: Partial<SyncTablesOptions> = {}) => {
    let skippedMs = 0;
    const clock = { ...systemClock, now: () => systemClock.now() + skippedMs };
    const sync = await pair.sync([table], { ...options, clock, pollMs: 3_600_000 });
    await sync.caughtUp();
    const later = () => {
      skippedMs += 11_000;
      return sync.caughtUp();
    };
    return { sync, later };
  };
  const create = async (table: string) => {
    await pair.both(`create table ${table} (
      id int primary key, price numeric, updated_at timestamptz not null default '2020-01-01')`);
    await pair.from.query(`insert into ${table} values (1, 250)`);
  };

  test('when its triggers were off for a moment', async () => {
    await create('loaded');
    const { later } = await follow('loaded');
    await pair.from.query(`alter table loaded disable trigger all;
      insert into loaded values (2, 5); alter table loaded enable trigger all`);
    await later();
    expect(await pair.same('select * from loaded order by id')).toHaveLength(2);
  });

  test.each(['triggers', 'timestamps'] as const)(
    'when a column was given new values by alter table, with %s',
    async (capture) => {
      await create(`by_${capture}`);
      const { later } = await follow(`by_${capture}`, {
        capture,
        ...(capture === 'timestamps' && { sweepMs: 3_600_000 }),
      });
      await pair.from.query(`alter table by_${capture} alter price type numeric using price * 2`);
      await later();
      expect(await pair.same(`select price from by_${capture}`)).toEqual(['(500)']);
    },
  );

  test('but not after maintenance, or a change to a column that is left out', async () => {
    await create('kept');
    const options = { tables: [{ from: 'kept', columns: ['price'] }] };
    const { later, sync } = await follow('kept', options);
    await pair.from.query('vacuum full freeze kept');
    await pair.from.query('create index on kept (price); analyze kept');
    await pair.from.query('alter table kept alter updated_at type date');
    await later();
    expect(sync.status().recordsSynced).toBe(1);
  });

  test.skipIf(mariadb === undefined)('when MariaDB has swapped it for a new one', async () => {
    const { drop, pool } = await openMariadb('migrations');
    await pair.to.query('create table swapped (id int primary key)');
    await pool.query('create table swapped (id int primary key); insert into swapped values (1)');
    const { later, sync } = await follow('swapped', { from: fromMysql2(pool) });
    await pool.query(`create table fresh like swapped; insert into fresh values (2);
      rename table swapped to old, fresh to swapped`);
    await later();
    await pool.query('insert into swapped values (3)');
    await sync.caughtUp();
    await sync.close();
    await drop();
    const { rows } = await pair.to.query('select id from swapped order by id');
    expect(rows).toEqual([{ id: 2 }, { id: 3 }]);
  });

  test.skipIf(mariadb === undefined)('when MariaDB was restored between two polls', async () => {
    const { drop, pool } = await openMariadb('migrations');
    await pair.to.query('create table restored (id int primary key)');
    await pool.query('create table restored (id int primary key)');
    const { sync } = await follow('restored', {
      from: fromMysql2(pool),
      capture: 'triggers',
      onLost: 'resync',
    });
    for (const id of [1, 2, 3]) {
      await pool.query('insert into restored values (?)', [id]);
      await sync.caughtUp();
    }
    await pool.query(`delete from restored; delete from coxswain_change;
      update coxswain_reader set done = 0`);
    await sync.caughtUp();
    await sync.close();
    await drop();
    expect((await pair.to.query('select from restored')).rowCount).toBe(0);
  });
});
